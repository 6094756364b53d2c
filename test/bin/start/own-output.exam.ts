// A broker that cannot write its own output. Needs `npm run build`, which `npm test` runs first.
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePort } from '../../free-ports.ts'
import { CLI } from '../../harness/broker.ts'
import { ottla } from '../processes.ts'

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-output-'))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

async function createsTopic(bootstrap: string, name: string): Promise<string> {
  expect(await ottla(['topic', 'create', name, '-b', bootstrap])).toMatchObject({ code: 0 })
  return (await ottla(['topic', 'list', '-b', bootstrap])).out
}

async function serves(start: (port: number) => ChildProcess): Promise<void> {
  const port = await freePort()
  const child = start(port)
  const exit = new Promise(resolve => child.on('close', resolve))
  // The broker's output cannot say that it is ready.
  await expect.poll(async () => (await ottla(['topic', 'list', '-b', `127.0.0.1:${port}`])).code).toBe(0)
  // Each new topic causes a log line.
  for (const name of ['first', 'second']) expect(await createsTopic(`127.0.0.1:${port}`, name)).toContain(name)
  expect(child.exitCode).toBeNull()
  child.kill('SIGTERM')
  expect(await exit).toBe(0)
}

const argumentsFor = (port: number, directory: string) => [
  CLI,
  'start',
  '--port',
  `${port}`,
  '--data',
  join(folder, directory),
  '--log-level',
  'debug',
]

test('a broker whose output goes to a full disk starts, serves and stops in order', () =>
  serves(port => {
    const full = openSync('/dev/full', 'w')
    const child = spawn(process.execPath, argumentsFor(port, 'full'), { stdio: ['ignore', full, full] })
    closeSync(full)
    return child
  }))

test('a broker whose output nobody reads starts, serves and stops in order', () =>
  serves(port => {
    const child = spawn(process.execPath, argumentsFor(port, 'unread'), { stdio: ['ignore', 'pipe', 'pipe'] })
    child.stdout.destroy()
    child.stderr.destroy()
    return child
  }))

test.each(['1', '3'])('a data directory that cannot be created is refused (-n %s)', async nodeCount => {
  const { code, err } = await ottla(['start', '--port', '0', '--data', '/proc/ottla', '-n', nodeCount])
  expect(err).toMatch(/\/proc\/ottla cannot be (made|created)/)
  expect(code).not.toBe(0)
})
