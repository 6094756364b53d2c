// The I/O interfaces of an embedded node pass the tests that all implementations pass, as long as there is no fault.
// With faults, they behave as described.
import { access } from 'node:fs/promises'
import { expect, test, vi } from 'vitest'
import { type Env, type NetListener, type Socket, sleep } from '../../../../src/env/env.ts'
import { memoryEnv } from '../../../../src/env/memory/env.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { doorsOf } from '../../../../src/products/testing/embedded/doors.ts'
import { MemoryMachine } from '../../../../src/products/testing/embedded/memory-machine.ts'
import { NodeProcess } from '../../../../src/products/testing/embedded/node-process.ts'
import { Links } from '../../../../src/products/testing/faults/links.ts'
import { clockContract } from '../../../env/contract/clock.ts'
import { diskContract } from '../../../env/contract/disk.ts'
import { kvContract } from '../../../env/contract/kv.ts'
import { netContract } from '../../../env/contract/net.ts'
import { codeOf, type Subject, turn } from '../../../env/contract/subject.ts'

/** A machine of an embedded cluster. */
class Machine {
  readonly memory: MemoryMachine
  readonly base: Env
  readonly #place: { id: number; links: Links; ports: Map<number, number> }
  process!: NodeProcess
  env!: Env
  closed!: () => Promise<void>

  constructor(id = 1, links = new Links(), ports = new Map<number, number>()) {
    const base = memoryEnv({ logger: silentLogger })
    this.memory = new MemoryMachine(base.clock)
    this.base = { ...base, disk: this.memory.disk, kv: this.memory.kv }
    this.#place = { id, links, ports }
    this.begin()
  }

  begin(): void {
    const { id, links, ports } = this.#place
    this.process = new NodeProcess(this.base.clock, () => {})
    const place = { id, links, internalPorts: ports, clock: this.base.clock, nodeCount: 1 }
    const { env, closed } = doorsOf(this.process, this.base, place)
    this.env = env
    this.closed = closed
  }

  async kill(power: boolean): Promise<void> {
    this.process.end()
    this.memory.processDied({ power })
    await this.closed()
  }
}

const embedded: Subject = {
  name: 'of an embedded node',
  async run(body) {
    const machine = new Machine()
    await machine.env.disk.makeDirectory('/data')
    // The disk in memory responds in a turn, and the clock's contract needs an event of I/O before it.
    await access('.')
    await body(machine.env, '/data')
  },
}

clockContract(embedded)
netContract(embedded)
diskContract(embedded)
kvContract(embedded)

test('a power loss removes bytes, names and batches that were not flushed; a kill removes nothing', async () => {
  const machine = new Machine()
  const write = async (name: string, text: string, flush: boolean) => {
    const file = await machine.env.disk.open(`/data/${name}`, 'create')
    await new Promise<void>(resolve => file.write([Buffer.from(text)], 0, () => resolve()))
    if (flush) await new Promise<void>(resolve => file.flush(() => resolve()))
  }
  const batch = async (key: string, sync: boolean) => {
    await kv.batch([{ type: 'put', key: Buffer.from(key), value: Buffer.from('value') }], { sync })
  }
  let kv = await machine.env.kv.open('/data/store')
  await write('flushed', 'flushed', true)
  await write('written', 'written', false)
  await machine.env.disk.syncDirectory('/data')
  await write('unnamed', 'flushed', true)
  await batch('synced', true)
  await batch('not synced', false)
  const found = async () => {
    const { disk } = machine.env
    const names = (await disk.list('/data')).map(({ name }) => name)
    const texts = await Promise.all(
      names.filter(name => name !== 'store').map(async name => `${name}: ${await (await disk.open(`/data/${name}`, 'read')).read(0, 100)}`),
    )
    kv = await machine.env.kv.open('/data/store')
    const keys: string[] = []
    for await (const [key] of kv.entries({})) keys.push(key.toString())
    return [...texts, ...keys]
  }
  await machine.kill(false)
  machine.begin()
  expect(await found()).toEqual(['flushed: flushed', 'unnamed: flushed', 'written: written', 'not synced', 'synced'])
  await batch('late', false)
  await machine.kill(true)
  machine.begin()
  // Opening the store after the kill flushed its content.
  expect(await found()).toEqual(['flushed: flushed', 'written: ', 'not synced', 'synced'])
})

test('a process that has ended gets no more results, and its operations are not carried out', async () => {
  const machine = new Machine()
  const { env } = machine
  const heard: string[] = []
  await env.disk.makeDirectory('/data')
  const file = await env.disk.open('/data/file', 'create')
  env.clock.setTimer(1, () => heard.push('timer'))
  env.clock.turn(() => heard.push('turn'))
  file.write([Buffer.from('before')], 0, () => heard.push('written'))
  await machine.kill(false)
  file.write([Buffer.from('AFTER!')], 0, () => heard.push('written after'))
  env.clock.turn(() => heard.push('turn after'))
  void env.disk.list('/data').then(() => heard.push('listed'))
  void env.net.listen({ host: '127.0.0.1', port: 0, onConnection: () => {} }).then(() => heard.push('listening'))
  await sleep(machine.base.clock, 10)
  expect(heard).toEqual([])
  machine.begin()
  expect(String(await (await machine.env.disk.open('/data/file', 'read')).read(0, 100))).toBe('before')
})

test('for a paused process everything waits, and then comes in order, with timers first', async () => {
  const machine = new Machine()
  const { env, process, base } = machine
  const heard: string[] = []
  // Both timers are due when the process resumes. The one that runs first cancels the other.
  const first = env.clock.setTimer(5, () => {
    heard.push('timer')
    second.cancel()
  })
  const second = env.clock.setTimer(6, () => {
    heard.push('timer')
    first.cancel()
  })
  env.clock.turn(() => heard.push('turn'))
  void env.disk.makeDirectory('/data').then(() => heard.push('disk'))
  process.pause()
  await sleep(base.clock, 20)
  expect(heard).toEqual([])
  process.resume()
  await vi.waitFor(() => expect(heard).toEqual(['timer', 'turn', 'disk']), 10_000)
})

/** Two machines with a connection between them. */
class Pair {
  readonly links = new Links()
  readonly ports = new Map<number, number>()
  readonly dialler = new Machine(1, this.links, this.ports)
  readonly acceptor = new Machine(2, this.links, this.ports)
  readonly heard: string[] = []
  near!: Socket
  far!: Socket
  listener!: NetListener

  async open(): Promise<this> {
    const accepted = new Promise<Socket>(resolve => {
      const onConnection = (socket: Socket) => {
        this.#listen(socket, 'far')
        resolve(socket)
      }
      void this.acceptor.env.net.listen({ host: '127.0.0.1', port: 0, onConnection }).then(async listener => {
        this.listener = listener
        this.ports.set(listener.port, 2)
        this.near = await this.connect()
        this.#listen(this.near, 'near')
      })
    })
    this.far = await accepted
    await this.until(() => this.near !== undefined)
    return this
  }

  connect(timeoutMs = 1000): Promise<Socket> {
    return this.dialler.env.net.connect({ host: '127.0.0.1', port: this.listener.port, timeoutMs })
  }

  async until(condition: () => boolean): Promise<void> {
    await expect.poll(condition, { interval: 2, timeout: 10_000 }).toBe(true)
  }

  /** Waits long enough for data to arrive over the loopback interface. */
  settle(): Promise<void> {
    return sleep(this.dialler.base.clock, 20)
  }

  #listen(socket: Socket, name: string): void {
    socket.handle({
      data: chunk => this.heard.push(`${name} ${chunk}`),
      close: error => this.heard.push(`${name} closed${error === undefined ? '' : ` ${error.code}`}`),
    })
  }

  async close(): Promise<void> {
    this.links.heal()
    await Promise.all([this.dialler.kill(false), this.acceptor.kill(false)])
  }
}

const bytes = (text: string) => [Buffer.from(text)]

test('a cut holds back data in both directions, which later arrives in order, and hides the end of processes', async () => {
  const pair = await new Pair().open()
  const { links, heard, near, far } = pair
  links.cut({ from: [1], to: [2] })
  links.cut({ from: [2], to: [1] })
  near.write(bytes('a'))
  near.write(bytes('b'))
  far.write(bytes('c'))
  await pair.settle()
  expect(heard).toEqual([])
  links.heal()
  await pair.until(() => heard.length >= 2)
  expect(heard.map(line => line.replace('far a', 'far a|')).join()).toMatch(/far a\|?b?/)
  expect(heard).toContain('near c')

  heard.length = 0
  links.cut({ from: [1], to: [2] })
  links.cut({ from: [2], to: [1] })
  await pair.dialler.kill(false)
  await pair.settle()
  expect(heard).toEqual([])
  links.heal()
  await pair.until(() => heard.some(line => line.startsWith('far closed')))
  await pair.close()
})

test('a cut in one direction lets data in the other direction pass', async () => {
  const pair = await new Pair().open()
  const { links, heard, near, far } = pair
  links.cut({ from: [2], to: [1] })
  near.write(bytes('there'))
  far.write(bytes('back'))
  far.end()
  await pair.settle()
  expect(heard).toEqual(['far there'])
  links.heal()
  await pair.until(() => heard.includes('near back') && heard.includes('near closed'))
  expect(heard.indexOf('near back')).toBeLessThan(heard.indexOf('near closed'))
  await pair.close()
})

test('no connection can be opened through a cut: the attempt waits until it is healed, or times out', async () => {
  const pair = await new Pair().open()
  pair.links.cut({ from: [2], to: [1] })
  expect(await codeOf(pair.connect(30))).toBe('ETIMEDOUT')
  const connecting = pair.connect(2000)
  await pair.settle()
  pair.links.heal()
  const socket = await connecting
  socket.handle({ data: () => {}, close: () => {} })
  await pair.close()
})

test('a writer gets its buffers back if a socket with held-back data is destroyed', async () => {
  const pair = await new Pair().open()
  const { links, heard, near } = pair
  links.cut({ from: [1], to: [2] })
  expect(near.write([Buffer.alloc(2 * 1024 * 1024)], () => heard.push('done'))).toBe(false)
  expect(near.bufferedBytes).toBe(2 * 1024 * 1024)
  near.destroy()
  await pair.until(() => heard.includes('done') && heard.includes('near closed'))
  await turn(pair.dialler.env)
  expect(heard).not.toContain('far closed')
  await pair.close()
})

test('a paused node reads nothing, and notices the end of a connection when it resumes', async () => {
  const pair = await new Pair().open()
  const { heard, near, acceptor } = pair
  acceptor.process.pause()
  near.write(bytes('a'))
  near.end()
  await pair.settle()
  expect(heard).toEqual([])
  acceptor.process.resume()
  await pair.until(() => heard.includes('far closed'))
  expect(heard[0]).toBe('far a')
  await pair.close()
})
