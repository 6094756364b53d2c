// `ottla run`, and `ottla start --for-tests`: clusters that end with their owner.
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { CLI } from '../../harness/broker.ts'
import { run } from '../../harness/process.ts'
import { ottla, whileServing } from '../processes.ts'

const NODE = process.execPath
const PATIENCE = { timeout: 20_000 }

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'ottla-run-'))
  onTestFinished(() => rmSync(path, { recursive: true, force: true }))
  return path
}

/** Starts a process in a process group of its own. */
function started(args: readonly string[], env: object = {}): { child: ChildProcessWithoutNullStreams; line(): Promise<string> } {
  const child = spawn(NODE, args, { detached: true, env: { ...process.env, ...env } })
  onTestFinished(() => void child.kill('SIGKILL'))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return { child, line: async () => (await lines.next()).value! }
}

function isListening(address: string): Promise<boolean> {
  const socket = connect(Number(address.split(':').at(-1)), '127.0.0.1')
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

describe('ottla run', () => {
  test('gives the command its variables and our streams, and ends with its exit code', async () => {
    const program = `console.log(JSON.stringify({ ...process.env, input: fs.readFileSync(0, 'utf8') })); console.error('said'); process.exitCode = 7`
    const { code, out, err } = await ottla(['run', '-n', '2', '--env', 'MINE', '--schema-registry', '0', '--', NODE, '-e', program], {
      stdin: 'typed',
      env: { KAFKA_NUM_PARTITIONS: 'for the client' },
    })
    expect({ code, err }).toEqual({ code: 7, err: expect.stringMatching(/^said\nottla: No client has connected/) })
    const seen = JSON.parse(out)
    const url = expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/)
    expect(seen).toMatchObject({ input: 'typed', OTTLA_CONTROL: url, SCHEMA_REGISTRY_URL: url, KAFKA_NUM_PARTITIONS: 'for the client' })
    expect(seen.KAFKA_BROKERS).toMatch(/^127\.0\.0\.1:\d+,127\.0\.0\.1:\d+$/)
    for (const name of ['KAFKA_BOOTSTRAP_SERVERS', 'SPRING_KAFKA_BOOTSTRAP_SERVERS', 'OTTLA_BOOTSTRAP_SERVER', 'MINE'])
      expect(seen[name]).toBe(seen.KAFKA_BROKERS)
  })

  test('says that no client has connected if its variables were removed, whatever it has done itself', async () => {
    const { code, err } = await ottla(['run', '--topic', 'orders', '--schema-registry', '0', '--', 'env', '-i', NODE, '-e', ''])
    expect({ code, err }).toEqual({ code: 0, err: expect.stringMatching(/^ottla: No client has connected.*passThroughEnv.*pass_env/s) })
  })

  test('other commands of Ottla find the cluster', async () => {
    const script = 'o() { "$0" "$CLI" "$@"; }; o node kill 1 && o topic list && o node start 1 && o node kill 9'
    const command = [CLI, 'run', '-n', '3', '--topic', 'orders:2', '--', 'sh', '-c', script, NODE]
    const { code, stdout, stderr } = await run(NODE, command, { env: { CLI }, expect: 'any', timeoutMs: 60_000 })
    expect(stdout.toString()).toMatch(/^Killed node 1\..*orders.*Node 1 is ready at 127\.0\.0\.1:\d+\.\n$/s)
    expect({ code, stderr }).toEqual({ code: 1, stderr: 'ottla: There is no node 9: the nodes are 1, 2, 3.\n' })
  }, 70_000)

  test.each<[string[], number, string]>([
    [['--', 'no-such-program'], 127, 'cannot run no-such-program: there is no such command in PATH'],
    [['--', 'go test'], 127, 'Give its words without quotes'],
    [['--', join(ROOT, 'README.md')], 126, 'it is not executable'],
    [['pytest', '-n', '4'], 2, 'put -- before the command'],
    [['pytest', '-x'], 2, 'put -- before the command'],
    [['--env', 'A,B', '--', 'true'], 2, 'repeat --env for more'],
    [[], 2, 'give the command after --'],
    [['--env', 'A=b', '--', 'true'], 2, "--env is 'A=b': expected only a name"],
    [['--data', 'here', '--', 'true'], 2, 'ottla run is for tests, and keeps all data in memory'],
    [['--topic', 'a:1:2', '--', 'true'], 2, '--topic: topic a:'],
    [['-X', 'num.partition=2', '--', 'true'], 2, 'did you mean num.partitions?'],
  ])('%j is refused with the reason', async (args, code, message) => {
    expect(await ottla(['run', ...args])).toEqual({ code, out: '', err: expect.stringContaining(message) })
  })

  test.each(['SIGTERM', 'SIGKILL', 'SIGPIPE'])('a command that dies by %s lets it die so too', async signal => {
    const { child } = started([CLI, 'run', '--', 'sh', '-c', `kill -${signal.slice(3)} $$`])
    expect(await once(child, 'exit')).toEqual([null, signal])
  })

  test('if it is killed, its command ends too', async () => {
    const { child, line } = started([CLI, 'run', '--', NODE, '-e', "console.log('ready'); setTimeout(() => {}, 100_000)"])
    expect(await line()).toBe('ready')
    child.kill('SIGKILL')
    // The pipe closes when the last process that has it ends.
    expect(await line()).toBeUndefined()
  })

  test.runIf(process.platform === 'linux')('on Linux, Ctrl-C also reaches a command that has left the process group', async () => {
    const { child, line } = started([CLI, 'run', '--', 'setsid', NODE, '-e', "console.log('ready'); setTimeout(() => {}, 100_000)"])
    expect(await line()).toBe('ready')
    process.kill(-child.pid!, 'SIGINT')
    expect(await once(child, 'exit')).toEqual([null, 'SIGINT'])
  })

  test('a signal arrives once, whether it is sent to ottla alone or, as Ctrl-C is, to the process group', async () => {
    const program = `for (const name of ['SIGINT', 'SIGHUP', 'SIGTERM']) process.on(name, () => console.log(name))
      process.stdin.resume(); console.log('ready')`
    const { child, line } = started([CLI, 'run', '--', NODE, '-e', program])
    expect(await line()).toBe('ready')
    child.kill('SIGINT')
    expect(await line()).toBe('SIGINT')
    child.kill('SIGHUP')
    expect(await line()).toBe('SIGHUP')
    process.kill(-child.pid!, 'SIGINT')
    expect(await line()).toBe('SIGINT')
    child.kill('SIGTERM')
    expect(await line()).toBe('SIGTERM')
    child.stdin.end()
    expect(await Promise.all([once(child, 'exit'), line()])).toEqual([[0, null], undefined])
  })

  test('a signal for ottla alone is not taken for another one that the group has got just before', async () => {
    const program = `for (const name of ['SIGINT', 'SIGHUP', 'SIGTERM']) process.on(name, () => console.log(name))
      process.stdin.resume(); console.log('ready')`
    const { child, line } = started([CLI, 'run', '--', NODE, '-e', program])
    expect(await line()).toBe('ready')
    child.kill('SIGHUP')
    expect(await line()).toBe('SIGHUP')
    // A stopped process gets its signals in the order of their numbers.
    child.kill('SIGSTOP')
    process.kill(-child.pid!, 'SIGTERM')
    expect(await line()).toBe('SIGTERM')
    child.kill('SIGINT')
    child.kill('SIGCONT')
    expect(await line()).toBe('SIGINT')
    child.stdin.end()
    expect(await Promise.all([once(child, 'exit'), line()])).toEqual([[0, null], undefined])
  })
})

describe('ottla start --for-tests', () => {
  test('a killed owner leaves no process and no file', async () => {
    const temporary = folder()
    const owner = `child_process.spawn(process.execPath, ${JSON.stringify([CLI, 'start', '--for-tests', '-n', '3'])}, { stdio: ['pipe', 1, 2] })`
    const { child, line } = started(['-e', `process.chdir(process.env.TMPDIR); ${owner}`], { TMPDIR: temporary, HOME: temporary })
    const { control } = JSON.parse(await line())
    expect(await isListening(control)).toBe(true)
    child.kill('SIGKILL')
    // The pipe closes when the last process that has it ends.
    expect(await line()).toBeUndefined()
    await expect.poll(() => isListening(control), PATIENCE).toBe(false)
    expect(readdirSync(temporary)).toEqual([])
  })

  test("starts as a test for Spring's embedded Kafka expects, and takes no variable for a setting", async () => {
    const ignored = ['port=9092', 'log.dir=out/kafka', 'zookeeper.connect=localhost:2181', 'controlled.shutdown.enable=true', 'mine=1']
    const args = ['-n', '2', '--memory', '--node-id', '0', '--host', 'localhost', '--topic', 'a', ...ignored.flatMap(each => ['-X', each])]
    const { child, line } = started([CLI, 'start', '--for-tests', ...args], { KAFKA_NUM_PARTITIONS: '5', OTTLA_NUM_PARTITIONS: '6' })
    const { bootstrapServers, control, nodes } = JSON.parse(await line())
    expect(bootstrapServers).toMatch(/^localhost:\d+,localhost:\d+$/)
    expect(nodes).toMatchObject([{ id: 0 }, { id: 1 }])
    for (const path of ['/nodes/0/kill', '/reset']) expect((await fetch(`${control}${path}`, { method: 'POST' })).status).toBe(200)
    expect(await (await fetch(`${control}/topics`)).json()).toMatchObject([{ name: 'a', partitions: [{ partition: 0 }] }])
    expect(await (await fetch(`${control}/status`)).json()).toMatchObject({ bootstrapServers })
    child.stdin.end()
    expect(await once(child, 'exit')).toEqual([0, null])
  })

  test('a record of a million bytes can be sent and read', async () => {
    const { control } = JSON.parse(await started([CLI, 'start', '--for-tests']).line())
    const post = async (path: string, body: object) =>
      (
        await fetch(`${control}${path}`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) })
      ).json()
    const value = { base64: Buffer.alloc(1_000_000, 0xff).toString('base64') }
    await post('/scopes', {})
    expect(await post('/scopes/1/send', { topic: 'large', value })).toMatchObject({ offset: 0 })
    expect(await post('/scopes/1/next', { topic: 'large' })).toMatchObject({ value })
  })

  test('a listener counts more than port 0', async () => {
    const { line } = started([CLI, 'start', '--for-tests', '--port', '0', '-X', 'listeners=PLAINTEXT://localhost:0'])
    expect(JSON.parse(await line()).bootstrapServers).toMatch(/^localhost:\d+$/)
  })
})

test('ottla start runs several nodes in memory', async () => {
  await whileServing<{ nodes: unknown[] }>(['start', '-n', '2', '--memory', '--port', '0', '--json'], async ({ nodes }) => {
    expect(nodes).toHaveLength(2)
  })
})

const hasGo = spawnSync('go', ['version']).status === 0
test.skipIf(!hasGo)(
  `the code of the page for other languages passes${hasGo ? '' : ' (needs Go)'}`,
  async () => {
    const page = readFileSync(join(ROOT, 'docs/develop/other-languages.md'), 'utf8')
    const project = folder()
    const imports = ['bytes', 'encoding/json', 'fmt', 'log', 'net/http', 'os', 'os/exec', 'testing'].map(name => `import "${name}"`)
    const code = [...page.matchAll(/```go\n(.*?)```/gs)].map(([, block]) => block)
    writeFileSync(join(project, 'go.mod'), 'module shop\n\ngo 1.21\n')
    writeFileSync(join(project, 'main_test.go'), ['package shop', ...imports, ...code].join('\n'))
    writeFileSync(join(project, 'ottla'), `#!/bin/sh\nexec "${NODE}" "${CLI}" "$@"\n`, { mode: 0o755 })
    const env = { PATH: `${project}:${process.env['PATH']}` }
    const { stdout } = await run('go', ['test', '-C', project, '-v'], { env, timeoutMs: 200_000 })
    expect(stdout.toString()).toContain('--- PASS: TestFailover')
    // Go caches the results of named packages. This value is no address, so a run with it fails at once.
    for (const chosen of [[], ['-run', 'TestFailover']]) {
      const again = (kafka: string) =>
        run('go', ['test', '-C', project, ...chosen, '.'], { env: { ...env, OTTLA_TEST_KAFKA: kafka }, expect: 'any', timeoutMs: 100_000 })
      expect([(await again('')).code, (await again('127.0.0.1:none')).code]).toEqual([0, 1])
    }
  },
  210_000,
)
