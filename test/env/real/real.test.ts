import { existsSync } from 'node:fs'
import { mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { constants, tmpdir } from 'node:os'
import { describe, expect, test } from 'vitest'
import { type Clock, EnvError } from '../../../src/env/env.ts'
import { afterMicrotasks } from '../../../src/env/real/clock.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { envError } from '../../../src/env/real/errors.ts'
import { netWithSockets, nodeSocket } from '../../../src/env/real/given-sockets.ts'
import { silentLogger } from '../../../src/env/real/logger.ts'
import { RealNet } from '../../../src/env/real/net.ts'
import { Breaker } from '../../../src/env/real/storage/disk.ts'
import { fullDiskCode } from '../../../src/env/real/storage/kv.ts'
import { clockContract } from '../contract/clock.ts'
import { diskContract } from '../contract/disk.ts'
import { kvContract } from '../contract/kv.ts'
import { netContract, socketContract } from '../contract/net.ts'
import type { Subject } from '../contract/subject.ts'

const real: Subject = {
  name: 'real',
  async run(body) {
    const directory = await mkdtemp(`${tmpdir()}/ottla-env-`)
    try {
      await body(realEnv({ logger: silentLogger }), directory)
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  },
}

/** Connections through the kernel, also to this process. */
const sockets: Subject = {
  name: 'real, through the kernel',
  run: body => real.run((env, directory) => body({ ...env, net: new RealNet(env.clock, env.logger) }, directory)),
}

/** Connections with sockets that the program makes. */
const givenSockets: Subject = {
  name: 'sockets of the program',
  run: body =>
    sockets.run((env, directory) => {
      const net = netWithSockets(env.net, env.clock, (address, onConnect) => nodeSocket({ ...address, onConnect }))
      return body({ ...env, net }, directory)
    }),
}

clockContract(real)
netContract(real)
netContract(sockets)
socketContract(givenSockets)
diskContract(real)
kvContract(real)

const withFullDevice = test.runIf(existsSync('/dev/full'))

describe('the real environment', () => {
  test('a damaged store is reported as such', () =>
    real.run(async (env, directory) => {
      const path = `${directory}/store`
      const kv = await env.kv.open(path)
      await kv.batch([{ type: 'put', key: Buffer.from('a'), value: Buffer.from('1') }], { sync: true })
      await kv.close()
      await writeFile(`${path}/CURRENT`, 'MANIFEST-none-such\n')
      await expect(env.kv.open(path)).rejects.toMatchObject({ name: 'EnvError', code: 'ECORRUPT' })
      await writeFile(`${path}/CURRENT`, 'no line end')
      await expect(env.kv.open(path)).rejects.toMatchObject({ name: 'EnvError', code: 'ECORRUPT' })
    }))

  withFullDevice('a failed write keeps its code and its place in the order (needs /dev/full)', () =>
    real.run(async env => {
      const file = await env.disk.open('/dev/full', 'readWrite')
      const seen: (string | undefined)[] = []
      await new Promise<void>(resolve => {
        const note = (error?: EnvError) => {
          seen.push(error?.code)
          if (seen.length === 2) resolve()
        }
        file.write([Buffer.alloc(10)], 0, note)
        file.write([Buffer.alloc(200_000)], 10, note)
      })
      expect(seen).toEqual(['ENOSPC', 'ENOSPC'])
      await file.close()
    }),
  )

  // LevelDB's next log file or table is a link to /dev/full, which accepts no bytes.
  withFullDevice.each([
    { what: 'log file', next: (log: number) => `${log + 1}.log` },
    { what: 'table', next: (log: number) => `${log + 2}.ldb` },
  ])('a store whose $what meets a full disk refuses writes until there is space, and keeps later writes (needs /dev/full)', ({ next }) =>
    real.run(async (env, directory) => {
      const path = `${directory}/store`
      const kv = await env.kv.open(path)
      const put = (i: number) => kv.batch([{ type: 'put', key: Buffer.from(`${i}`), value: Buffer.alloc(100_000, i) }], { sync: false })
      await put(0)
      const log = (await readdir(path)).find(name => name.endsWith('.log'))!
      await symlink('/dev/full', `${path}/${next(Number.parseInt(log, 10)).padStart(10, '0')}`)
      const accepted = [0]
      const refusals: unknown[] = []
      for (let i = 1; i < 200; i++)
        await put(i).then(
          () => accepted.push(i),
          error => refusals.push(error.code),
        )
      expect(refusals).toEqual(['ENOSPC'])
      await kv.close()
      const again = await env.kv.open(path)
      for (const i of accepted) expect((await again.get(Buffer.from(`${i}`)))?.equals(Buffer.alloc(100_000, i)), `batch ${i}`).toBe(true)
      await again.close()
    }),
  )

  test('a used-up quota is recognised by the system message and by the error number', () => {
    const message = (words: string) => `IO error: /data/meta/000003.log: ${words}`
    expect(fullDiskCode(message('Disk quota exceeded'))).toBe('EDQUOT')
    expect(fullDiskCode(message('Disc quota exceeded'))).toBe('EDQUOT')
    expect(fullDiskCode(message('Quota exceeded'))).toBe('EDQUOT')
    expect(fullDiskCode(message('No space left on device'))).toBe('ENOSPC')
    expect(fullDiskCode(message('Input/output error'))).toBeUndefined()
    const refused = Object.assign(new Error('UNKNOWN: unknown error, write'), { code: 'UNKNOWN', errno: -constants.errno.EDQUOT })
    expect(envError(refused, 'write to /data/logs/t-0/0.log')).toMatchObject({ code: 'EDQUOT' })
  })

  test('a slow synchronous write sends the next ones to the pool for a while', () => {
    let now = 0
    const breaker = new Breaker({ now: () => now } as Clock)
    breaker.run(() => (now += 1))
    expect(breaker.allowsSync()).toBe(true)
    breaker.run(() => (now += 4))
    expect(breaker.allowsSync()).toBe(false)
    now += 99
    expect(breaker.allowsSync()).toBe(false)
    now += 2
    expect(breaker.allowsSync()).toBe(true)
  })

  test('connecting to an address that does not answer times out', () =>
    real.run(async env => {
      // TEST-NET-1 is routed nowhere. A machine without any route reports an error at once.
      const error = await env.net.connect({ host: '192.0.2.1', port: 9, timeoutMs: 50 }).catch((error: EnvError) => error)
      expect(error).toBeInstanceOf(EnvError)
    }))

  test('IPv6 listens and connects', () =>
    real.run(async env => {
      const listener = await env.net.listen({ host: '::1', port: 0, onConnection: socket => socket.destroy() }).catch(() => undefined)
      if (listener === undefined) return // This machine has no IPv6.
      const socket = await env.net.connect({ host: '::1', port: listener.port, timeoutMs: 2000 })
      await new Promise<void>(resolve => socket.handle({ data: () => {}, close: () => resolve() }))
      await listener.close()
    }))

  test('afterMicrotasks waits for all queued microtasks and for those that they queue', async () => {
    let depth = 0
    const deeper = (): Promise<void> => (++depth < 100 ? Promise.resolve().then(deeper) : Promise.resolve())
    void deeper()
    await new Promise<void>(afterMicrotasks)
    expect(depth).toBe(100)
  })
})
