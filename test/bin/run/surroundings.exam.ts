// The things that `ottla run` gives its command beside the addresses: descriptors, files for TLS and logins, and a shared cluster.
import { existsSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { built } from '../../../build/root.ts'
import { freePort } from '../../free-ports.ts'
import { CLI } from '../../harness/broker.ts'
import { run } from '../../harness/process.ts'
import { ottla } from '../processes.ts'

const NODE = process.execPath
const bash = async (script: string) => String((await run('bash', ['-c', script], { env: { NODE, CLI }, timeoutMs: 60_000 })).stdout)

/** Runs code with a test of Node's fixtures under `ottla run`. */
function withFixtures(flags: readonly string[], options: object, code: string) {
  const module = pathToFileURL(built('src/products/testing/fixtures/with-kafka.js'))
  const program = `import { beginTest } from '${module}'; const { kafka, end } = await beginTest(${JSON.stringify(options)}, ''); ${code}`
  return ottla(['run', ...flags, '--', NODE, '--input-type=module', '-e', program])
}

test.runIf(process.platform === 'linux')("the command has its caller's descriptors, and no others (needs Linux)", async () => {
  const command = `sh -c 'cat <&7; echo out >&5; ls /proc/$$/fd; true' 7< <(echo in) 5>&1`
  expect(await bash(`"$NODE" "$CLI" run -- ${command}`)).toBe(await bash(command))
})

test('with TLS and a user, the files let a client in, and are gone afterwards', async () => {
  const script = `"${NODE}" "${CLI}" topic list --command-config "$OTTLA_TEST_CLIENT_PROPERTIES"; head -1 "$OTTLA_TEST_CA_FILE"; echo "$OTTLA_TEST_CA_FILE"`
  const { out, err } = await ottla(['run', '--tls', '--user', 'alice:a"ü\\b', '--topic', 'orders', '--', 'sh', '-c', script])
  expect(out, err).toMatch(/orders.*BEGIN CERTIFICATE/s)
  expect(existsSync(out.trim().split('\n').at(-1)!)).toBe(false)
})

test('a port beside an equal listener is taken, and beside another one refused', async () => {
  const port = await freePort()
  const beside = (other: number) => ottla(['run', `--port=${port}`, `-Xlisteners=PLAINTEXT://127.0.0.1:${other}`, '--', 'true'])
  expect(await beside(port)).toMatchObject({ code: 0 })
  expect(await beside(port + 1)).toMatchObject({ code: 2, err: expect.stringContaining('listeners has another port') })
})

test('with --share the fixtures use the cluster, and remove only the topics that they created', async () => {
  const code = `await kafka.createTopic(); await kafka.send('theirs', 'a'); await end()
    console.log((await beginTest({}, '')).kafka.view.topics().map(({ name }) => name).sort().join())`
  const { out, err } = await withFixtures(['--share', '--tls', '--user=a:b', '--topic=old'], { tls: true, topics: ['old', 'new'] }, code)
  expect(out, err).toBe('old,theirs\n')
})

test('a shared cluster that lacks what a test needs fails it', async () => {
  expect((await withFixtures(['--share'], { nodes: 3, tls: true }, '')).err).toContain('The test asks for 3 nodes and TLS')
})

test('without --share a failed wait names both clusters', async () => {
  const { err } = await withFixtures([], { timeoutMs: 0 }, `await kafka.next('orders')`)
  expect(err).toMatch(/two clusters: this test's at 127\S+, and that of `ottla run` at 127.*--share/)
})
