import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { BlockSizes } from '../../../../src/env/real/storage/block-sizes.ts'

const MIB = 1024 * 1024
/** A disk of 100 GiB, as a bind mount of Docker Desktop. */
const VIRTIOFS = { type: 0x65735546, bsize: MIB, blocks: 25 * MIB }

test.each([
  ['a bind mount counts blocks of `frsize`', { ...VIRTIOFS, frsize: 4096 }, 4096],
  ['large blocks stay large', { ...VIRTIOFS, frsize: MIB }, MIB],
  ['a file system that leaves `frsize` at 0 counts blocks of `bsize`', { ...VIRTIOFS, bsize: 4096, frsize: 0 }, 4096],
])('%s', async (_, stats, bytes) => {
  expect(await new BlockSizes().of('.', stats)).toBe(bytes)
})

describe.skipIf(process.platform !== 'linux')('with a Node that has no `frsize` (needs Linux, which has both sizes)', () => {
  let folder: string
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ottla-df-'))
    writeFileSync(join(folder, 'calls'), '')
    vi.stubEnv('PATH', folder)
  })
  afterEach(() => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })

  function dfPrints(line: string): void {
    const script = `#!/bin/sh\necho >>${folder}/calls\necho 'Filesystem 1024-blocks Used Available Capacity Mounted on'\necho '${line}'\n`
    writeFileSync(join(folder, 'df'), script, { mode: 0o755 })
  }

  test.each([
    ['a bind mount', 'virtiofs0 104857600 52428800 52428800 50% /data', 4096],
    ['names with spaces and digits', '/host/Disk 2 104857600 52428800 52428800 50% /my data 1', 4096],
    ['a size that has just changed', 'pool/data 104000000 52000000 52000000 50% /data', 4096],
    ['NFS with large blocks', 'nas:/data 26843545600 0 26843545600 0% /data', MIB],
    ['a size that fits no block', 'other 150000000 0 150000000 0% /data', MIB],
    ['no size', 'none 0 0 0 0% /data', MIB],
    ['no figures', 'df: /data: Permission denied', MIB],
  ])('`df` is read: %s', async (_, line, bytes) => {
    dfPrints(line)
    expect(await new BlockSizes().of('.', VIRTIOFS)).toBe(bytes)
  })

  test('without `df`, the size is `bsize`', async () => {
    expect(await new BlockSizes().of('.', VIRTIOFS)).toBe(MIB)
  })

  test('`df` runs once for a file system with large blocks, and never for a usual one', async () => {
    dfPrints('virtiofs0 104857600 52428800 52428800 50% /data')
    const sizes = new BlockSizes()
    await Promise.all([sizes.of('a', VIRTIOFS), sizes.of('b', VIRTIOFS), sizes.of('c', { type: 0xef53, bsize: 4096, blocks: 9 })])
    expect(readFileSync(join(folder, 'calls'), 'utf8')).toBe('\n')
  })
})
