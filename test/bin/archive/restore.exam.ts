// An operator's way after a loss: look at the archive, restore a topic beside the old one, and start a whole cluster from it.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { restore } from '../../../src/index.ts'
import { ottla, whileServing } from '../processes.ts'

const root = mkdtempSync(join(tmpdir(), 'ottla-restore-'))
const [archive, keyFile, dataDirectory] = [join(root, 'archive'), join(root, 'archive.key'), join(root, 'again')]
const KEY = ['--archive-key-file', keyFile]

interface Ready {
  readonly bootstrap: string
}

afterAll(() => rmSync(root, { recursive: true, force: true }))

test('a topic comes back into its cluster, and the whole cluster into three nodes', { timeout: 240_000 }, async () => {
  writeFileSync(keyFile, 'a key of at least thirty-two characters\n')
  const first = ['start', '--memory', '-p', '0', '--json', '--archive', archive, ...KEY, '-X', 'archive.interval.ms=200']
  await whileServing<Ready>(first, async ({ bootstrap }) => {
    const broker = ['-b', bootstrap]
    await ottla(['produce', 'orders', ...broker], { stdin: 'a\nb\n' })
    await ottla(['user', 'add', 'alice:her secret', ...broker])
    const whole = { topics: [{ name: 'orders', partitions: [{ endOffset: 2 }] }], users: ['alice'] }
    await vi.waitFor(async () => expect(await restore({ archive, keyFile, dataDirectory })).toMatchObject(whole), { timeout: 60_000 })
    expect((await ottla(['restore', archive, ...KEY, ...broker, '--prefix', 'old.', '--execute'])).out).toMatch(/^old\.orders +1 +1 +2 /m)
    expect((await ottla(['consume', 'old.orders', '--from-beginning', '-e', ...broker])).out).toBe('a\nb\n')
  })

  const into = ['restore', archive, '--data', dataDirectory, '-n', '3', '-t', 'orders']
  expect(await ottla(into)).toMatchObject({ code: 1, err: expect.stringMatching(/is encrypted with the key \w+\. Pass the key file/) })
  expect((await ottla([...into, ...KEY])).out).toMatch(/^Would restore .*1 user: alice.*Nothing was changed/s)
  expect((await ottla([...into, ...KEY, '--execute'])).out).toContain('To start the new cluster: ottla start --data')
  await whileServing<Ready>(['start', '--data', dataDirectory, '-n', '3', '-p', '0', '--json'], async ({ bootstrap }) => {
    expect((await ottla(['consume', 'orders', '--from-beginning', '-e', '-b', bootstrap])).out).toBe('a\nb\n')
  })
})

test('a flipped bit in the key id of an encrypted object costs its offsets, and the command lists them', { timeout: 120_000 }, async () => {
  const [archive, dataDirectory] = [join(root, 'damaged'), join(root, 'rest')]
  writeFileSync(keyFile, 'a key of at least thirty-two characters\n')
  const start = ['start', '--memory', '-p', '0', '--json', '--archive', archive, ...KEY, '-X', 'archive.interval.ms=200']
  const archived = (endOffset: number) => {
    const whole = { topics: [{ partitions: [{ endOffset }] }] }
    return vi.waitFor(async () => expect(await restore({ archive, keyFile, dataDirectory })).toMatchObject(whole), { timeout: 60_000 })
  }
  let tail = ''
  await whileServing<Ready>(start, async ({ bootstrap }) => {
    await ottla(['produce', 'orders', '-b', bootstrap], { stdin: 'a\n' })
    await archived(1)
    tail = join(archive, 'tails', readdirSync(join(archive, 'tails'))[0]!)
    await ottla(['produce', 'orders', '-b', bootstrap], { stdin: 'b\n' })
    await archived(2)
  })
  const bytes = readFileSync(tail)
  bytes[5]! ^= 1
  writeFileSync(tail, bytes)
  const into = ['restore', archive, ...KEY, '--data', dataDirectory]
  expect(await ottla([...into, '--execute'])).toMatchObject({ code: 1, err: expect.stringContaining('--skip-damaged') })
  const { damagedPartitions } = JSON.parse((await ottla([...into, '--skip-damaged', '--json'])).out)
  expect(damagedPartitions).toMatchObject([{ topic: 'orders', partition: 0, missing: [{ firstOffset: 0, lastOffset: 0 }] }])
  const listed = expect.stringContaining('Missing offsets:\n  orders-0: 0\nCauses:\n  tails/')
  expect(await ottla([...into, '--skip-damaged', '--execute'])).toMatchObject({ code: 0, out: listed })
  await whileServing<Ready>(['start', '--data', dataDirectory, '-p', '0', '--json'], async ({ bootstrap }) => {
    expect((await ottla(['consume', 'orders', '--from-beginning', '-e', '-b', bootstrap])).out).toBe('b\n')
  })
})

test('an address without a backup has an exit code of its own', async () => {
  const nothing = ['restore', join(root, 'nothing'), '--data', join(root, 'never'), '--execute']
  expect(await ottla(nothing)).toMatchObject({ code: 4, err: expect.stringContaining('There is no archive') })
})

test.each([
  [[], 'specify where to restore'],
  [['--data', 'again', '-b', 'localhost:1'], 'give one of the two'],
  [['--data', 'again', '--at', '1700000000'], 'expected a time such as'],
])('restore %j is wrong usage', async (args, message) => {
  expect(await ottla(['restore', archive, ...args])).toMatchObject({ code: 2, err: expect.stringContaining(message) })
})

test.each([
  [{}, 'give either dataDirectory or cluster'],
  [{ cluster: { bootstrapServers: 'localhost:1' } }, 'cluster needs a prefix'],
  [{ dataDirectory: 'again', replicationFactor: 2 }, 'cannot be more than nodes'],
  [{ dataDirectory: 'again', topic: 'orders' }, /\btopic\b/],
])('the library refuses %j', async (options, message) => {
  await expect(restore({ archive, ...options })).rejects.toThrow(message)
})
