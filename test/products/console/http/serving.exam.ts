// The console as the command line serves it, and its commands as a shell runs them.
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { Changes, Reads } from '../../../../src/products/console/http/contract.ts'
import { ottla, whileServing } from '../../../bin/processes.ts'
import { CLI } from '../../../harness/broker.ts'
import { run } from '../../../harness/process.ts'
import { urlOf } from './console.ts'

interface Ready {
  readonly bootstrap: string
  readonly console: string
  readonly caFile: string
  readonly nodes: readonly { readonly console: string }[]
}

const SLOW = { timeout: 120_000 }
const START = ['start', '--port', '0', '--json']
const USER = 'root:se cret'
const AUTHORIZATION = `Basic ${Buffer.from(USER).toString('base64')}`

const folder = mkdtempSync(join(tmpdir(), 'ottla-console-'))
writeFileSync(join(folder, 'ottla'), `#!/bin/sh\nexec '${process.execPath}' '${CLI}' "$@"\n`)
chmodSync(join(folder, 'ottla'), 0o755)
afterAll(() => rmSync(folder, { recursive: true, force: true }))

async function read<Path extends keyof Reads>(url: string, path: Path, request: Reads[Path]['request']): Promise<Reads[Path]['answer']> {
  const response = await fetch(`${url}${urlOf(path, request)}`, { headers: { authorization: AUTHORIZATION } })
  return (await response.json()) as Reads[Path]['answer']
}

/** Takes the command of a preview, and runs it in a shell. */
async function paste<Path extends keyof Changes>(url: string, path: Path, change: Changes[Path]): Promise<void> {
  const headers = { authorization: AUTHORIZATION, 'content-type': 'application/json' }
  const answer = (await (await fetch(`${url}${path}`, { method: 'POST', headers, body: JSON.stringify(change) })).json()) as {
    command: string
  }
  expect(answer).toMatchObject({ command: expect.not.stringMatching(/[^\P{Cc}\n]|cret/u) })
  await run('sh', ['-c', answer.command], {
    env: { PATH: `${folder}:${process.env['PATH']}`, OTTLA_USER: USER, NO_PROXY: '127.0.0.1', no_proxy: '127.0.0.1' },
  })
}

test('the commands of changes work in a shell, whatever the names contain', SLOW, async () => {
  const authorizer = ['-X', 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', '-X', 'super.users=User:root']
  await whileServing<Ready>([...START, '--memory', '--tls', '--user', USER, ...authorizer], async ({ console: url }) => {
    const [topic, odd] = ['--help', '-x \'a\' "$HOME" `b` \\ !* é\t\u001b\u202e\n']
    await paste(url, '/api/topic/create', { topic, partitions: 2, settings: { 'retention.ms': '-1' } })
    await paste(url, '/api/config/set', { topic, settings: { 'retention.ms': null, 'segment.bytes': '64MiB' } })
    expect((await read(url, '/api/config/describe', { topic })).settings.filter(each => each.isChanged)).toMatchObject([
      { words: '64 MiB' },
    ])
    await paste(url, '/api/produce', { topic, partition: 1, key: odd, value: { base64: 'AP8=' }, headers: [{ name: odd, value: null }] })
    const [record] = (await read(url, '/api/record/list', { topic, keyFormat: 'text' })).records
    expect(record).toMatchObject({ partition: 1, key: { text: odd }, value: { text: '00 ff' }, headers: [{ name: odd }] })

    await paste(url, '/api/group/reset-offsets', { group: odd, topic, partitions: [1], to: '2000-01-01' })
    await paste(url, '/api/group/skip', { group: odd, topic, partition: 1 })
    await expect.poll(async () => (await read(url, '/api/group/describe', { group: odd })).partitions?.rows).toMatchObject([{ offset: 1 }])
    await paste(url, '/api/group/delete', { group: odd })

    const acl = { user: odd, permission: 'deny', operation: 'read', resourceType: 'group', name: odd, isPrefix: true } as const
    await paste(url, '/api/acl/add', { acl })
    expect((await read(url, '/api/acl/list', {})).rows).toMatchObject([{ acl }])
    await paste(url, '/api/acl/remove', { acl })
    expect((await read(url, '/api/acl/list', {})).total).toBe(0)

    await paste(url, '/api/topic/delete-records', { topic, partitions: [1] })
    expect((await read(url, '/api/record/list', { topic })).records).toEqual([])
    await paste(url, '/api/topic/delete', { topic })
    await expect.poll(async () => (await read(url, '/api/topic/list', {})).total).toBe(0)
  })
})

const hasCurl = spawnSync('curl', ['--fail-with-body', '--version']).status === 0

test.skipIf(!hasCurl)('a change that ottla has no command for is shown as a request (needs curl 7.76)', SLOW, async () => {
  await whileServing<Ready>([...START, '--memory', '--user', USER], async ({ console: url }) => {
    const subject = "it's $(odd)"
    await paste(url, '/api/schema/add', { subject, type: 'PROTOBUF', schema: 'syntax = "proto3";\n// %s \\n\nmessage A {}' })
    expect((await read(url, '/api/schema/list', {})).rows).toMatchObject([{ subject }])
  })
})

test('a cluster has a console that outlasts its nodes, and each node has one too', SLOW, async () => {
  await whileServing<Ready>(
    [...START, '-n', '3', '--data', join(folder, 'my data'), '--console', '0', '--user', USER],
    async ({ console: url, nodes }) => {
      const sessions = await Promise.all([url, ...nodes.map(node => node.console)].map(each => read(each, '/api/session', {})))
      expect(sessions.map(({ servedBy }) => servedBy)).toEqual([null, 1, 2, 3])
      const states = async () => (await read(url, '/api/cluster/status', {})).localNodes.map(({ state }) => state)
      await paste(url, '/api/topic/create', { topic: 'moved', partitions: 1, replicationFactor: 3 })
      const partition = async () => (await read(url, '/api/topic/describe', { topic: 'moved' })).partitions?.rows[0]
      await expect.poll(partition).toBeDefined()
      const replicas = (await partition())!.replicas.map(({ nodeId }) => nodeId).reverse()
      await paste(url, '/api/partition/reassign', { topic: 'moved', partition: 0, replicas })
      await expect.poll(partition).toMatchObject({ leaderId: replicas[0] })
      await paste(url, '/api/node/stop', { node: 1 })
      expect(await states()).toEqual(['stopped', 'running', 'running'])
      const headers = { authorization: AUTHORIZATION, 'content-type': 'application/json' }
      await fetch(`${nodes[1]!.console}/api/node/start`, { method: 'POST', headers, body: '{"node":1,"execute":true}' })
      await expect.poll(states).toEqual(['running', 'running', 'running'])
    },
  )
})

test('a start finds a free port for the console, unless it is off or its own port is taken', SLOW, async () => {
  await whileServing<Ready>([...START, '--memory', '--read-only'], async first => {
    expect(await read(first.console, '/api/session', {})).toMatchObject({ needsLogin: false, isReadOnly: true })
    await whileServing<Ready>([...START, '--control', '0'], async second => {
      expect(second.console).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
      expect(await (await fetch(`${second.console}/console.js`)).text()).toContain('/api/')
    })
    const taken = await ottla([...START, '--memory', '--console', new URL(first.console).port])
    expect([taken.code, taken.err]).toEqual([1, expect.stringContaining('another program uses the port')])
  })
  await whileServing<Ready>([...START, '--memory', '--console', 'off'], async ready => expect(ready.console).toBeUndefined())
})

const statusOverTls = (url: string, caFile: string, headers: Record<string, string>): Promise<number | undefined> =>
  new Promise((resolve, reject) =>
    get(`${url}/api/topic/list`, { ca: readFileSync(caFile), headers, agent: false }, answer => resolve(answer.resume().statusCode)).on(
      'error',
      reject,
    ),
  )

test('other machines get the console only with a login and over TLS', SLOW, async () => {
  const everywhere = [...START, '--memory', '--console', '0.0.0.0:0']
  for (const args of [
    [...everywhere, '--user', USER],
    [...everywhere, '--tls'],
    ['console', '--host', '0.0.0.0'],
  ])
    expect(await ottla(args)).toMatchObject({ code: 2, err: expect.stringContaining('requires a login and TLS') })
  await whileServing<Ready>([...everywhere, '--tls', '--user', USER], async ({ console: url, caFile, bootstrap }) => {
    const statusWith = (headers: Record<string, string>) => statusOverTls(url, caFile, headers)
    expect([await statusWith({}), await statusWith({ authorization: AUTHORIZATION })]).toEqual([401, 200])
    const own = ['console', '-b', bootstrap, '--tls-ca', caFile, '--port', '0', '--json']
    for (const [args, needsLogin] of [
      [own, true],
      [[...own, '--user', USER], false],
    ] as const) {
      await whileServing<{ readonly url: string }>(args, async ready => {
        expect(await (await fetch(`${ready.url}/api/session`)).json()).toMatchObject({ needsLogin })
        expect(await read(ready.url, '/api/topic/list', {})).toMatchObject({ total: 0, parts: { topics: { problem: null } } })
      })
    }
  })
})

test('other machines get the console of start -n with a login and over TLS, and its nodes serve only this machine', SLOW, async () => {
  const start = (name: string) => [...START, '-n', '2', '--data', join(folder, name), '--console', '0.0.0.0:0', '--tls']
  expect(await ottla(start('open'))).toMatchObject({ code: 2, err: expect.stringContaining('requires a login and TLS') })
  await whileServing<Ready>([...start('guarded'), '--user', USER], async ({ console: url, caFile, nodes }) => {
    const statusWith = (headers: Record<string, string>) => statusOverTls(`https://127.0.0.1:${new URL(url).port}`, caFile, headers)
    expect([await statusWith({}), await statusWith({ authorization: AUTHORIZATION })]).toEqual([401, 200])
    expect(nodes.map(node => new URL(node.console).hostname)).toEqual(['127.0.0.1', '127.0.0.1'])
  })
})
