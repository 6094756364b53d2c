import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { collector } from '../../../src/env/real/collector.ts'
import { Server } from '../../../src/net/kafka/server.ts'
import { collectBy, handedOutNatively, receivesLarge } from '../../../src/util/native/memory.ts'
import { frameOf, HandWorld } from '../../net/fake-world.ts'

const MIB = 1024 * 1024

const nothing = () => undefined
const IDLE = { busy: nothing, holdBusy: () => nothing, young: nothing, all: nothing, free: nothing, reuse: nothing }

test('memory of native libraries is collected every 8 MiB, not at each allocation', () => {
  let collections = 0
  collectBy({ ...IDLE, young: () => collections++ })
  for (let i = 0; i < 128; i++) handedOutNatively(MIB)
  expect(collections).toBe(16)
})

test('the memory of large answers is collected every 16 MiB', () => {
  let collections = 0
  let reused = 0
  collectBy({ ...IDLE, young: () => collections++, reuse: () => reused++ })
  for (let i = 0; i < 128; i++) receivesLarge(MIB)
  expect([collections, reused]).toEqual([8, 128])
})

test('a full collection runs once in the idle time after a busy one', async () => {
  let collections = 0
  const busy = new Set<boolean>()
  collectBy({
    ...IDLE,
    busy: isBusy => void busy.add(isBusy),
    all: () => collections++,
  })
  const world = new HandWorld()
  await Server.open(world.env, {
    listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0 }],
    maxRequestBytes: 100 * MIB,
    mayOverlap: () => true,
    onRequest: request => request.respondNothing(),
  })
  const client = world.accept()
  client.deliver(frameOf('a little'))
  world.clock.advance(30_000)
  expect(collections).toBe(0)
  expect([...busy]).toEqual([false])
  busy.clear()
  for (let i = 0; i < 5; i++) {
    for (let j = 0; j < 8; j++) client.deliver(frameOf(Buffer.alloc(MIB)))
    world.clock.advance(4000)
  }
  expect(collections).toBe(0)
  expect([...busy]).toEqual([true])
  world.clock.advance(60_000)
  expect(collections).toBe(1)
  expect([...busy]).toEqual([true, false])
})

test('a lean process gets more space for young objects only while it is busy', async () => {
  const program = `
    import { collector, stayLean } from ${JSON.stringify(new URL('../../../dist/src/env/real/collector.js', import.meta.url).href)}
    import { getHeapSpaceStatistics } from 'node:v8'
    const youngMiB = () => getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size / 2 ** 20
    const largestAtWork = async rounds => {
      let largest = 0
      for (let i = 0, kept = []; i < rounds && largest < 16; i++) {
        kept = Array.from({ length: 20_000 }, () => ({ i }))
        await new Promise(resolve => setTimeout(resolve, 2))
        largest = Math.max(largest, youngMiB())
      }
      return largest
    }
    stayLean()
    const sizes = [await largestAtWork(100)]
    collector.busy(true)
    sizes.push(await largestAtWork(2000))
    console.log(JSON.stringify(sizes))`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program])
  const [lean, busy] = JSON.parse(stdout) as [number, number]
  // The size is V8's choice: 1 to 3 MiB. Without the limit, the same work takes it to 16 MiB or more.
  expect(lean).toBeLessThan(8)
  expect(busy).toBeGreaterThanOrEqual(16)
})

test('a collection in an idle period frees a large Buffer that has grown old', async () => {
  const held = [Buffer.allocUnsafeSlow(64 * MIB)]
  const reference = new WeakRef(held[0]!)
  for (let i = 0; i < 3; i++) collector.young()
  held.length = 0
  // A WeakRef keeps its object until the end of the turn.
  await new Promise(resolve => setImmediate(resolve))
  collector.all()
  expect(reference.deref() === undefined).toBe(true)
})

test('the real environment can run collections, and globalThis.gc stays undefined', () => {
  collector.young()
  collector.all()
  expect(globalThis.gc).toBeUndefined()
})
