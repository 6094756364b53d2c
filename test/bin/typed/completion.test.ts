import { expect, test } from 'vitest'
import { candidates } from '../../../bin/commands/completion.ts'
import { program } from '../../../bin/commands/program.ts'

test('a command is followed by its subcommands, then by names of the cluster', () => {
  expect(candidates(program(), ['']).words).toContain('consume')
  expect(candidates(program(), ['']).words).not.toContain('complete')
  expect(candidates(program(), ['topic', '']).words).toContain('describe')
  expect(candidates(program(), ['topic', 'describe', '']).names).toBe('topic')
  expect(candidates(program(), ['consume', 'orders', '']).names).toBe('topic')
  expect(candidates(program(), ['group', 'describe', '']).names).toBe('group')
  expect(candidates(program(), ['consume', '-g', '']).names).toBe('group')
})

test('a new topic gets no existing name', () => {
  expect(candidates(program(), ['topic', 'create', ''])).toEqual({ words: [], names: undefined })
})

test('a dash is followed by the options of the command, and an option by its choices', () => {
  expect(candidates(program(), ['produce', 'orders', '--']).words).toContain('--compression')
  expect(candidates(program(), ['produce', 'orders', '-z', '']).words).toEqual(['none', 'gzip', 'snappy', 'lz4', 'zstd'])
})
