// An operator's way with an archive in a folder: start, see what is missing, stop, check, and remove a topic.
import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { ottla, whileServing } from '../processes.ts'

const root = mkdtempSync(join(tmpdir(), 'ottla-archive-'))
const [folder, keyFile] = [join(root, 'archive'), join(root, 'archive.key')]
const archive = (command: string, ...args: string[]) => ottla(['archive', command, folder, ...args, '--archive-key-file', keyFile])

afterAll(() => rmSync(root, { recursive: true, force: true }))

test('a node fills its archive, and the commands show, check and tidy it', { timeout: 240_000 }, async () => {
  writeFileSync(keyFile, 'a key of at least thirty-two characters\n')
  const options = ['--archive', folder, '--archive-key-file', keyFile, '-X', 'archive.interval.ms=200', '--http', '0']
  await whileServing<{ bootstrap: string; nodes: { http: string }[] }>(
    ['start', '--memory', '-p', '0', '--json', ...options],
    async ready => {
      const broker = ['-b', ready.bootstrap]
      for (const topic of ['orders', 'private']) await ottla(['produce', topic, ...broker], { stdin: 'a\nb\n' })
      const status = async () => (await ottla(['cluster', 'status', ...broker])).out
      // The line has no more words when no record is missing.
      await vi.waitFor(async () => expect(await status()).toMatch(/^Archive: .*, complete up to \d+ \w+ ago$/m), { timeout: 60_000 })
      expect(await (await fetch(`${ready.nodes[0]!.http}/metrics`)).text()).toContain('ottla_archive_missing_records 0')
      expect((await archive('remove-topic', 'private')).out).toContain('would no longer be backed up')
      expect((await archive('remove-topic', 'private', '--execute')).out).toContain('Removed the records of private')
    },
  )
  expect((await archive('status')).out).toMatch(/orders +1 +2 +\d+ B +whole\nprivate +1 +0 +0 B +removed\n/)
  expect(await archive('verify')).toMatchObject({ code: 0, out: expect.stringContaining('All checksums are right.') })
  expect(await ottla(['archive', 'verify', folder])).toMatchObject({ code: 1, err: expect.stringContaining('--archive-key-file') })
  const tails = readdirSync(join(folder, 'tails'))
  for (const tail of tails) truncateSync(join(folder, 'tails', tail), 50)
  expect(await archive('verify')).toMatchObject({ code: 1, out: expect.stringMatching(/tails\/node1-.* damaged/) })
})
