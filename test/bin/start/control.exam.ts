// `ottla start --control` in a process of its own, used by programs in other languages.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { run } from '../../harness/process.ts'
import { ottla, whileServing } from '../processes.ts'

interface Ready {
  readonly bootstrap: string
  readonly control: string
  readonly nodes: readonly { readonly id: number }[]
}

function withCluster(args: readonly string[], body: (ready: Ready) => Promise<void>): Promise<void> {
  return whileServing(['start', '--control', '0', '--port', '0', '--json', ...args], body)
}

test('a node is killed and started over HTTP, while client commands use the cluster', async () => {
  await withCluster(['-n', '3'], async ({ bootstrap, control, nodes }) => {
    expect(control).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
    expect(nodes.map(({ id }) => id)).toEqual([1, 2, 3])
    const post = async (path: string) => (await fetch(`${control}${path}`, { method: 'POST' })).json()
    expect(await post('/nodes/1/kill')).toMatchObject({ state: 'killed' })
    const produced = await ottla(['produce', 'greetings', '-b', bootstrap], { stdin: 'hello\n' })
    expect(produced.code, produced.err).toBe(0)
    expect(await post('/nodes/1/restart')).toMatchObject({ state: 'running' })
    const requests = await (await fetch(`${control}/requests?api=Produce`)).json()
    expect(requests).toMatchObject([{ topics: ['greetings'] }])
  })
})

test('a cluster begins with the snapshot of another one', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-control-'))
  const file = join(folder, 'seed')
  try {
    await withCluster(['-n', '2'], async ({ bootstrap, control }) => {
      expect((await ottla(['produce', 'greetings', '-b', bootstrap], { stdin: 'hello\n' })).code).toBe(0)
      writeFileSync(file, await (await fetch(`${control}/snapshot`)).text())
    })
    await withCluster(['--from', file], async ({ bootstrap, nodes }) => {
      expect(nodes).toHaveLength(2)
      const consumed = await ottla(['consume', 'greetings', '-b', bootstrap, '--from-beginning', '--count', '1'])
      expect(consumed.out, consumed.err).toBe('hello\n')
    })
    writeFileSync(file, 'hello')
    const { code, err } = await ottla(['start', '--control', '0', '--from', file])
    expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining(`--from: ${file} is not an Ottla snapshot`) })
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test('a body that is too large is refused', async () => {
  await withCluster([], async ({ control }) => {
    const body = JSON.stringify({ api: 'a'.repeat(8 * 1024 * 1024) })
    const { status } = await fetch(`${control}/faults`, { method: 'POST', body, headers: { 'content-type': 'application/json' } })
    expect(status).toBe(413)
  })
})

test.each([
  [['--control', '0', '--http', '0'], '--control serves no metrics: leave out --http'],
  [['--control', '0', '--data', '/nowhere'], '--control is for tests, and keeps all data in memory: leave out --data'],
  [['--control', 'x:y'], "--control is 'x:y': expected a port, or HOST:PORT"],
  [['--from', 'seed'], '--from requires --control'],
  [['--control', '0', '--join', 'a:1'], '--join is for a cluster of several processes'],
])('%j is refused with the reason', async (args, message) => {
  const { code, err } = await ottla(['start', ...args])
  expect(err).toContain(message)
  expect(code).toBe(2)
})

const hasClient = spawnSync('python3', ['-c', 'import confluent_kafka']).status === 0
test.skipIf(!hasClient)(`the example in Python passes${hasClient ? '' : ' (needs python3 with the package confluent_kafka)'}`, async () => {
  await withCluster(['-n', '3'], async ({ control }) => {
    const { stdout } = await run('python3', [join(ROOT, 'examples/faults.py'), control], { timeoutMs: 25_000 })
    expect(stdout.toString()).toBe('All orders are there, each of them once.\n')
  })
})
