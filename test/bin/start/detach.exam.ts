// `ottla start --detach`, `ottla stop` and `ottla node add` with real processes. Needs `npm run build`, which `npm run exams` runs first.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { checkPort } from '../../../src/env/real/free-port.ts'
import { writeClusterFile } from '../../../src/products/local-cluster/cluster-file.ts'
import { isAlive } from '../../../src/products/local-cluster/freeze.ts'
import { choosePorts } from '../../../src/products/local-cluster/ports.ts'
import { ottla, Running } from '../processes.ts'

let folder: string
let data: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-detach-'))
  data = join(folder, 'data')
})
afterEach(async () => {
  await here('stop')
  rmSync(folder, { recursive: true, force: true })
})

const here = (...args: string[]) => ottla([...args, '--data', data])
const DETACH = ['start', '--detach', '--port', '0', '--console', 'off']

interface Ready {
  readonly bootstrap: string
  readonly pid: number
  readonly log: string
  readonly nodes: readonly { readonly id: number; readonly pid: number; readonly port: number }[]
}

async function jsonOf<T = Ready>(...args: string[]): Promise<T> {
  const { code, out, err } = await here(...args, '--json')
  expect(code, err).toBe(0)
  return JSON.parse(out)
}

test('a cluster runs in the background, gets a broker that stays after a restart, and leaves no node when it stops', async () => {
  const first = await jsonOf(...DETACH, '-n', '3')
  expect((await here(...DETACH, '-n', '3')).err).toContain(`Ottla is already running in ${data} (pid ${first.pid}).`)
  const added = await here('node', 'add')
  const [, advice] = /^Node 4 is ready at .*\nNew topics use it\..*:\n {2}ottla (.* --brokers 1,2,3,4 --execute)\n$/.exec(added.out)!
  await ottla(['topic', 'create', 'orders', '-p', '3', '-r', '1', '-b', first.bootstrap])
  expect((await ottla(advice!.replace('TOPIC', 'orders').split(' '))).code).toBe(0)
  await ottla(['partition', 'reassign', '-t', 'orders', '--brokers', '4', '--execute', '-b', first.bootstrap])
  await ottla(['produce', 'orders', '-b', first.bootstrap], { stdin: 'only on node 4\n' })
  await here('node', 'pause', '2')
  await here('node', 'hung-disk', '4')
  expect(await here('stop')).toEqual({ code: 0, out: `Stopped Ottla in ${data}.\n`, err: '' })
  expect(first.nodes.filter(({ pid }) => isAlive(pid))).toEqual([])
  expect(readFileSync(first.log, 'utf8')).toContain('stopped in order')

  const second = await jsonOf(...DETACH, '-n', '3', '-X', '4:broker.rack=b')
  expect(second.nodes.map(({ id }) => id)).toEqual([1, 2, 3, 4])
  expect((await ottla(['consume', 'orders', '--from-beginning', '-e', '-b', second.bootstrap])).out).toBe('only on node 4\n')
  await here('node', 'kill', '1', '2')
  expect((await here('node', 'add')).err).toContain('No broker can join while most voters are not running')
})

test.each([
  ['a node on disk', []],
  ['a node in memory', ['--memory']],
  ['a cluster for tests', ['--memory', '-n', '2']],
])('%s has its topics when --detach returns, and frees its port when it stops', async (_, args) => {
  const { code, out } = await ottla([...DETACH, ...args, '--data', data], { env: { KAFKA_CREATE_TOPICS: 'orders:3:1' } })
  const [, port, log] = /^Ottla is ready at 127.0.0.1:(\d+).*\)\.\nIt runs .* its log is (.*)\. To stop it: ottla stop --data .*\n$/.exec(
    out,
  )!
  expect([code, existsSync(log!)]).toEqual([0, true])
  expect((await ottla(['topic', 'list', '-b', `127.0.0.1:${port}`])).out).toMatch(/^orders +3 /m)
  expect(await jsonOf('stop')).toMatchObject({ event: 'stopped' })
  await checkPort({ port: Number(port) })
  expect(await here('stop')).toMatchObject({ code: 1, err: expect.stringContaining('nothing that was started with --detach or -n') })
})

test('a start that fails has its message and its exit code, and leaves nothing behind', async () => {
  expect(await here(...DETACH, '-X', 'foo=1')).toEqual({ code: 2, out: '', err: 'ottla: foo is not a known key\n' })
  expect(existsSync(data)).toBe(false)
  mkdirSync(data)
  writeFileSync(join(data, 'letter.txt'), '')
  expect(await here(...DETACH)).toMatchObject({ code: 1, err: expect.stringContaining("holds files that are not Ottla's") })
  expect(readdirSync(data)).toEqual(['letter.txt'])
  expect((await ottla([...DETACH, '--data', join(data, 'letter.txt')])).err).toContain('is a file, not a directory')
})

test('settings from a pipe are refused, because the process in the background would not get them', async () => {
  const pipe = join(folder, 'settings')
  execFileSync('mkfifo', [pipe])
  for (const path of [pipe, '/dev/stdin'])
    expect(await here(...DETACH, '--config', path)).toMatchObject({ code: 2, err: expect.stringContaining('can be read only once') })
  expect(existsSync(data)).toBe(false)
})

test('a node that does not serve yet ends with the command that has started it', async () => {
  const [own, other] = await choosePorts({ nodeCount: 2, port: 0, before: [] })
  const voters = `1@127.0.0.1:${own!.internalPort},2@127.0.0.1:${other!.internalPort}`
  const silent = createServer(socket => socket.on('error', () => {})).listen(other!.internalPort, '127.0.0.1')
  const args = ['--node-id', '1', '--controller-quorum-voters', voters, '-X', 'cluster.secret=all-of-them-know-this']
  const starter = new Running([...DETACH, ...args, '--data', data])
  const [socket] = await once(silent, 'connection')
  starter.child.kill('SIGKILL')
  await expect.poll(() => readFileSync(join(data, '.ottla.log'), 'utf8')).toContain('stopped in order')
  socket.destroy()
  silent.close()
})

test('`ottla stop` also ends a cluster that runs in a terminal', async () => {
  const running = new Running(['start', '-n', '2', '--port', '0', '--console', 'off', '--data', data])
  await running.prints('\n')
  expect((await here('stop')).code).toBe(0)
  expect(await running.exit).toBe(0)
})

test('a process that has got the id of an earlier run gets no signal, and does not prevent a start', async () => {
  const other = spawn(process.execPath, ['-e', 'process.stdin.resume()'])
  const [free] = await choosePorts({ nodeCount: 1, port: 0, before: [] })
  const running = { pid: other.pid!, controlPort: free!.port, token: 'earlier' }
  mkdirSync(data)
  writeFileSync(join(data, '.running.json'), JSON.stringify(running))
  writeClusterFile(data, {
    format: 1,
    clusterId: 'kHnQ',
    formed: true,
    nodes: [{ id: 1, ...free!, state: 'running', pid: other.pid }],
    running,
  })
  expect((await here('stop')).code).toBe(1)
  rmSync(join(data, 'cluster.json'))
  await jsonOf(...DETACH, '--memory')
  other.stdin.end()
  expect(await once(other, 'exit')).toEqual([0, null])
})
