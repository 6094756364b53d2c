import { expect, onTestFinished, test, vi } from 'vitest'
import { proxyPlansOf } from '../../../../bin/commands/chaos/dependency-plan.ts'
import { dial, LOOPBACK, serveSockets } from '../../../../src/env/real/loopback.ts'
import { ProxiedServer } from '../../../../src/products/chaos/dependencies/tcp/proxied-server.ts'
import { Requests } from '../../../../src/products/chaos/dependencies/tcp/requests.ts'
import { ID, watching } from './watching.ts'

/** The server sends each request back. */
async function open() {
  const [watched, arrived] = [watching(), [] as string[]]
  const server = await serveSockets(0, socket =>
    socket
      .on('error', () => {})
      .on('data', bytes => arrived.push(String(bytes)))
      .pipe(socket),
  )
  const proxy = await ProxiedServer.open(proxyPlansOf({ proxy: [`DB=${LOOPBACK}:${server.port}`] })[0]!, watched.setting)
  onTestFinished(() => proxy.close().then(server.close))
  const connect = () => dial({ host: LOOPBACK, port: Number(proxy.variablesOf(0)['DB']!.split(':')[1]) }).on('error', () => {})
  const send = (request: string, socket = connect()) =>
    new Promise(resolve =>
      socket
        .once('data', bytes => resolve(String(bytes)))
        .once('close', () => resolve('cut'))
        .write(request),
    )
  return { ...watched, arrived, server, proxy, connect, send }
}

test('requests pass unchanged, have a position in their input, and leave no bytes in the log', async () => {
  const { connect, send, notes, proxy, server } = await open()
  const socket = connect()
  for (const request of ['AUTH hunter2', `AUTH hunter2 GET ${ID}`, `SET ${ID}`, 'COMMIT']) expect(await send(request, socket)).toBe(request)
  expect(notes.map(({ subject }) => subject)).toEqual(['a request to $DB', ...[1, 2, 3].map(n => `an input's request ${n} to $DB`)])
  expect(new Set(proxy.writes().map(({ text }) => text)).size).toBe(2)
  expect(JSON.stringify([notes, proxy.writes()])).not.toContain('hunter2')
  expect(proxy.variablesOf(undefined)).toEqual({ DB: `${LOOPBACK}:${server.port}` })
})

test('a cut request does not arrive, one whose response is lost does, and all attempts have one text', async () => {
  const { send, faults, arrived, proxy, notes } = await open()
  faults.set('connect', { type: 'cut' }).set('write', { type: 'cut' }).set('after commit', { type: 'cut' })
  for (const attempt of [1, 2, 3]) expect(await send(`\0${attempt} insert ${ID}`)).toBe('cut')
  await send(`\0${4} insert ${ID}`)
  expect(arrived.map(request => request[1])).toEqual(['3', '4'])
  const same = { text: proxy.writes()[0]!.text, ids: [String(ID)] }
  expect(proxy.writes()).toMatchObject([
    { ...same, isCommitted: false, isHit: true },
    { ...same, isCommitted: true, isHit: true },
    { ...same, isCommitted: true, isHit: false },
  ])
  expect(new Set(notes.map(({ subject }) => subject)).size).toBe(1)
})

test('a request that hangs arrives only when the fault is over', async () => {
  const { send, faults, arrived, steps } = await open()
  let release!: () => void
  faults.set('write', { type: 'hang', until: new Promise(resolve => (release = resolve)) })
  const held = send('first')
  await expect.poll(() => steps).toHaveLength(2)
  await send('second')
  release()
  expect([await held, arrived]).toEqual(['first', ['second', 'first']])
})

test('megabytes pass in both directions at once', async () => {
  const bytes = Buffer.alloc(2_000_000, 'a prime length: 19.')
  const socket = (await open()).connect()
  const chunks: Buffer[] = []
  socket.write(bytes)
  for await (const chunk of socket) if (chunks.push(chunk) && Buffer.concat(chunks).length >= bytes.length) break
  expect(Buffer.concat(chunks).equals(bytes)).toBe(true)
})

test("a server that is down is not the program's fault", async () => {
  const { send, server, proxy } = await open()
  await server.close()
  expect(await send('PING')).toBe('cut')
  await expect(proxy.outputs()).rejects.toThrow('--proxy DB: its server cannot be reached (ECONNREFUSED)')
})

test('only the plan for an address outside the loopback has a warning, without its password', () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  proxyPlansOf({ proxy: ['A=localhost:1', 'B=[::1]:1', 'C=redis://:hunter2@db.invalid:1'] })
  expect(write.mock.calls.map(([text]) => text)).toEqual([expect.stringMatching(/^ottla: --proxy C: db.invalid is not a loopback address/)])
})

test('an id is found once wherever the reads divide it', () => {
  const bytes = Buffer.from(`SET ${ID} 1`)
  for (let at = 1; at < bytes.length; at++) {
    const requests = new Requests({ ...watching().setting, positions: new Map(), checksumOf: String })
    expect([bytes.subarray(0, at), bytes.subarray(at)].flatMap(part => requests.read(part).ids)).toEqual([String(ID)])
  }
})
