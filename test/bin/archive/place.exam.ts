// The address of an archive at the start of a node, and the stop of a node whose archive hangs. Needs `npm run build`.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startNode } from '../../../src/index.ts'
import { ottla, Running } from '../processes.ts'

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-place-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

async function stop(running: Running): Promise<Running> {
  running.child.kill('SIGTERM')
  await running.exit
  return running
}

const startIn = (folder: string, ...args: string[]) => ['start', '--port', '0', '--console', 'off', '--data', join(folder, 'data'), ...args]

test('a mistaken address is refused before anything is written, wherever it is given', { timeout: 120_000 }, async () => {
  const folder = newFolder()
  const file = join(newFolder(), 'server.properties')
  writeFileSync(file, 'archive.address="s3://backups/shop"\n')
  const refusals: [string[], string, Record<string, string>?][] = [
    [startIn(folder, '--archive', 'nas:/export'), 'another machine'],
    [startIn(folder, '-X', 'archive.address=~/backups'), 'only a shell'],
    [startIn(folder, '--config', file), 'line 1: '],
    [startIn(folder), 'OTTLA_ARCHIVE_ADDRESS: ', { OTTLA_ARCHIVE_ADDRESS: '"s3://backups/shop"' }],
    [startIn(folder, '--archive', join(folder, 'data/backups')), 'inside the data directory'],
    [startIn(folder, '-n', '3', '--archive', join(folder, 'data/backups')), 'inside the data directory'],
    [['archive', 'status', '~/backups'], 'only a shell'],
    [['restore', 'nas:/export', '--data', join(folder, 'data'), '--execute'], 'another machine'],
  ]
  for (const [args, cause, env = {}] of refusals) {
    const { code, err } = await ottla(args, { env })
    expect([code === 0, err]).toEqual([false, expect.stringContaining(cause)])
  }
  const dataDirectory = join(folder, 'data')
  await expect(startNode({ dataDirectory, config: { 'archive.address': dataDirectory } })).rejects.toThrow('inside the data directory')
  expect(readdirSync(folder)).toEqual([])
})

test.each([[[]], [['-n', '3']]])(
  'an archive that is in the data directory already is named and warned of: %j',
  { timeout: 120_000 },
  async args => {
    const folder = newFolder()
    const first = new Running(startIn(folder, ...args, '--json', '--archive', join(folder, 'data-backups')))
    await first.prints('\n')
    expect([JSON.parse(first.out).archive, (await stop(first)).err]).toEqual([
      join(folder, 'data-backups'),
      expect.not.stringContaining('data directory'),
    ])
    mkdirSync(join(folder, 'data/backups/writers'), { recursive: true })
    const second = new Running(startIn(folder, ...args, '--archive', join(folder, 'data/backups')))
    await second.prints(`archive in ${join(folder, 'data/backups')}`)
    expect((await stop(second)).err).toContain('found the archive in the data directory')
  },
)

test.skipIf(process.platform === 'win32').each([1, 2])(
  'a node whose archive hangs ends after %i signals (not on Windows, which has no FIFO)',
  { timeout: 120_000 },
  async signalCount => {
    const folder = newFolder()
    const writerEpoch = join(folder, 'archive/writers/9999999998')
    mkdirSync(join(writerEpoch, '..'), { recursive: true })
    execFileSync('mkfifo', [writerEpoch])
    const running = new Running(startIn(folder, '--archive', join(folder, 'archive')))
    // It opens when the node does, whose read then waits for ever.
    const writer = await open(writerEpoch, 'w')
    onTestFinished(() => writer.close())
    await running.prints('ready')
    const ended = stop(running)
    if (signalCount === 2) {
      await expect.poll(() => running.err, { timeout: 60_000 }).toContain('began to stop')
      void stop(running)
    }
    expect((await ended).err.includes('stopped in order')).toBe(signalCount === 1)
  },
)
