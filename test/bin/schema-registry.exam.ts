// `ottla schema-registry`, and `ottla start --schema-registry` beside one node and three.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ottla, Running } from './processes.ts'

const TYPE = { 'content-type': 'application/vnd.schemaregistry.v1+json' }

interface Ready {
  readonly bootstrap: string
  readonly schemaRegistry: string
}

/** Runs a command until `use` is over, and returns its exit code. */
async function withCommand(args: readonly string[], use: (ready: Ready) => Promise<void>): Promise<number> {
  const running = new Running([...args, '--json'])
  try {
    await running.prints('"ready"', 25_000)
    await use(JSON.parse(running.out.split('\n').find(line => line.includes('"ready"'))!))
  } finally {
    running.child.kill('SIGTERM')
  }
  return running.exit
}

async function register(url: string, subject: string): Promise<unknown> {
  const answer = await fetch(`${url}/subjects/${subject}/versions`, { method: 'POST', headers: TYPE, body: '{"schema":"\\"string\\""}' })
  return answer.json()
}

test('a registry of its own, and one beside the broker, have the same schemas', async () => {
  const code = await withCommand(['start', '--memory', '--port', '0', '--schema-registry', '0'], async ({ bootstrap, schemaRegistry }) => {
    expect(await register(schemaRegistry, 'names')).toEqual({ id: 1 })
    const ended = await withCommand(['schema-registry', '-b', bootstrap, '--port', '0'], async other => {
      expect(other.bootstrap).toBe(bootstrap)
      expect(await (await fetch(`${other.schemaRegistry}/subjects`)).json()).toEqual(['names'])
      expect(await register(other.schemaRegistry, 'others')).toEqual({ id: 1 })
    })
    expect(ended).toBe(0)
  })
  expect(code).toBe(0)
})

test('produce --encode and consume --decode use the schemas of the topic, from _schemas or from a registry', async () => {
  await withCommand(['start', '--memory', '--port', '0', '--schema-registry', '0'], async ({ bootstrap, schemaRegistry }) => {
    const run = (words: string, stdin = '') => ottla([...words.split(' '), '-b', bootstrap], { stdin })
    expect(await run('produce payments --encode', '{}\n')).toMatchObject({
      code: 1,
      err: expect.stringContaining('neither payments-value'),
    })
    const fields = [
      { name: 'cents', type: 'long' },
      { name: 'day', type: { type: 'int', logicalType: 'date' } },
      { name: 'note', type: ['null', 'string'], default: null },
    ]
    const body = JSON.stringify({ schema: JSON.stringify({ type: 'record', name: 'Payment', fields }) })
    await fetch(`${schemaRegistry}/subjects/payments-value/versions`, { method: 'POST', headers: TYPE, body })
    await register(schemaRegistry, 'payments-key')
    const value = '{"cents":9007199254740993,"day":"2026-01-31","note":null}'
    expect(await run('produce payments --encode -k |', '42|{"cents":9007199254740993,"day":"2026-01-31"}\r\n\n')).toMatchObject({ code: 0 })
    expect(await run('produce payments --encode', '{"cents":"many"}\n')).toMatchObject({
      code: 1,
      err: expect.stringContaining('line 1: The text does not match schema 1: value.cents must be long.'),
    })
    await run('produce payments', 'plain\n\0\0\0\0\x07odd\n')
    const all = 'consume payments --from-beginning -e'
    expect(await run(`${all} --decode -k |`)).toMatchObject({
      code: 0,
      out: `"42"|${value}\n|plain\n|\0\0\0\0\x07odd\n`,
      err: expect.stringContaining('offset 2 of payments-0 is not decoded. The first bytes refer to schema 7'),
    })
    const { out } = await run(`${all} -n 1 -g readers --json --decode --schema-registry ${schemaRegistry}`)
    expect(out).toContain(`"key":"42","value":${value},`)
    await run('produce payments --json --encode', out)
    const lines = (await run(`${all} --json`)).out
      .trim()
      .split('\n')
      .map(line => JSON.parse(line))
    expect([lines[3].key, lines[3].value]).toEqual([lines[0].key, lines[0].value])
  })
})

test('it reaches brokers with TLS and logins', async () => {
  const args = ['start', '--memory', '--port', '0', '--tls', '--user', 'alice:secret', '--schema-registry', '0']
  await withCommand(args, async ({ schemaRegistry }) => {
    expect(await register(schemaRegistry, 'names')).toEqual({ id: 1 })
  })
})

test('it serves a cluster of three', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-registry-'))
  try {
    const args = ['start', '-n', '3', '--port', '0', '--data', directory, '--user', 'alice:secret', '--schema-registry', '0']
    const code = await withCommand(args, async ({ schemaRegistry }) => {
      expect(await register(schemaRegistry, 'names')).toEqual({ id: 1 })
    })
    expect(code).toBe(0)
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 })
  }
})

test('it goes with the control API, whose reset empties it', async () => {
  const args = ['start', '--control', '0', '--port', '0', '--schema-registry', '0']
  await withCommand(args, async ready => {
    const { control, schemaRegistry } = ready as Ready & { control: string }
    for (const id of [1, 2, 3]) {
      expect(await register(schemaRegistry, 'names')).toEqual({ id })
      expect((await fetch(`${control}/reset`, { method: 'POST' })).status).toBe(200)
      expect(await (await fetch(`${schemaRegistry}/subjects`)).json()).toEqual([])
    }
  })
})

test.each([
  [['start', '--memory', '--port', '0', '--schema-registry', 'x:y'], "--schema-registry is 'x:y': expected a port, or HOST:PORT"],
  [['schema-registry', '--port', '99999'], "--port is '99999': expected a whole number from 0 to 65535"],
])('%j is refused', async (args, message) => {
  const { code, err } = await ottla(args)
  expect(err).toContain(message)
  expect(code).toBe(2)
})

test('a port that is in use is named, and the broker ends in order', async () => {
  await withCommand(['start', '--memory', '--port', '0', '--schema-registry', '0'], async ({ schemaRegistry }) => {
    const { port } = new URL(schemaRegistry)
    const { code, err } = await ottla(['start', '--memory', '--port', '0', '--schema-registry', port])
    expect(err).toContain(`--schema-registry ${port}: another program uses the port`)
    expect(code).toBe(1)
  })
})
