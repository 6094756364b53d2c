// `meta` and its copy: whichever is damaged, behind or stale, a node starts with all its metadata and records, or not at all.
import { describe, expect, test } from 'vitest'
import { parseConfig } from '../../../../src/config/config.ts'
import { type Kv, sleep } from '../../../../src/env/env.ts'
import type { FileNode } from '../../../../src/env/memory/tree.ts'
import { SimWorld } from '../../../../src/env/virtual/world.ts'
import { readCopy } from '../../../../src/node/directory/meta/copy-file.ts'
import { openMeta } from '../../../../src/node/directory/meta/open-meta.ts'
import { Node } from '../../../../src/node/node.ts'
import { testSeries } from '../../../series.ts'
import { batchOf, createTopic, fetchFrom, produce, RawClient } from '../../test-node.ts'

const directory = '/data'
const COPY = '/data/meta.copy'
const PORT = 9092

class Machine {
  readonly world: SimWorld
  #client!: RawClient

  constructor(seed = 1) {
    this.world = new SimWorld(seed)
    this.world.env('broker')
  }

  get host() {
    return this.world.host('broker')
  }

  get copy(): FileNode | undefined {
    return this.host.storage.tree.find(COPY) as FileNode | undefined
  }

  /** Lines at `warn` and `error` since the last start. */
  get complaints(): string[] {
    return this.host.lines.filter(line => /^\S+ (WARN|ERROR) /.test(line))
  }

  kill(): void {
    this.world.crash('broker', { power: false })
  }

  /** An older release keeps no copy, like a node in memory. */
  async start({ isOlder = false } = {}): Promise<Node> {
    if (this.host.running) this.kill()
    this.host.lines.length = 0
    const env = { ...this.world.restart('broker'), isInMemory: isOlder }
    const node = await Node.open(env, { config: parseConfig({ listeners: `PLAINTEXT://broker:${PORT}` }), directory })
    this.#client = await RawClient.connect(this.world.env('client'), PORT)
    return node
  }

  /** Creates a topic with one record. */
  async write(topic: string): Promise<void> {
    await createTopic(this.#client, topic)
    expect(await produce(this.#client, topic, batchOf('a record'))).toMatchObject({ errorCode: 0 })
  }

  async expectWhole(...topics: string[]): Promise<void> {
    for (const topic of topics) expect(await fetchFrom(this.#client, topic, 0), topic).toMatchObject({ errorCode: 0, highWatermark: 1 })
    expect(this.host.storage.tree.find('/data/logs/set-aside')).toBeUndefined()
  }

  /** @returns a function that takes all later writes out of `meta` */
  rememberMeta(): () => void {
    const meta = this.host.storage.store('/data/meta')
    const entries = meta.contents.range({})
    return () => {
      meta.loseKeys(() => true)
      meta.contents.apply(entries.map(([key, value]) => ({ type: 'put', key, value })))
    }
  }

  damageMeta(): void {
    this.host.storage.failNext({ operation: 'openStore', path: '/data/meta', code: 'ECORRUPT' })
  }
}

function on(body: (machine: Machine) => Promise<void>, seed = 1): Promise<void> {
  const machine = new Machine(seed)
  return machine.world.run(() => body(machine))
}

describe('lost metadata', () => {
  test.each(['killed', 'stopped'])('come back from the copy if the end of meta is missing, after the node was %s', how =>
    on(async machine => {
      await machine.start()
      await machine.write('old')
      const loseEnd = machine.rememberMeta()
      const node = await machine.start()
      await machine.write('new')
      if (how === 'stopped') await node.close()
      machine.kill()
      loseEnd()
      await machine.start()
      await machine.expectWhole('old', 'new')
      expect(machine.complaints).toEqual([expect.stringContaining('restored lost metadata from their copy')])
      await machine.start()
      expect(machine.complaints).toEqual([])
    }),
  )

  test('come back from the copy if the files of meta are damaged, and these are kept', () =>
    on(async machine => {
      await machine.start()
      await machine.write('t')
      machine.kill()
      machine.damageMeta()
      await machine.start()
      await machine.expectWhole('t')
      expect(machine.complaints[0]).toMatch(/set aside damaged metadata.*meta\.damaged-1/)
      expect(machine.host.storage.tree.find('/data/meta.damaged-1')).toBeDefined()
    }))

  test('stop the start if there is no copy, and nothing is moved', () =>
    on(async machine => {
      await machine.start({ isOlder: true })
      await machine.write('t')
      machine.kill()
      machine.damageMeta()
      await expect(machine.start()).rejects.toThrow(/metadata is damaged.*meta\.copy is missing.*No records were changed/)
      await machine.start()
      await machine.expectWhole('t')
    }))

  test.each(['damaged', 'without its end'])('stop the start if the copy is damaged too, and meta is %s', how =>
    on(async machine => {
      await machine.start()
      await machine.write('old')
      const [loseEnd, at] = [machine.rememberMeta(), machine.copy!.bytes.size]
      for (const topic of ['newer', 'newest']) await machine.write(topic)
      machine.kill()
      machine.copy!.bytes.write(Buffer.from('damage'), at + 20)
      if (how === 'damaged') machine.damageMeta()
      else loseEnd()
      await expect(machine.start()).rejects.toThrow(/meta\.copy is (missing or )?damaged too/)
    }),
  )

  test('stop the start if the folder meta is gone, until an empty one is made', () =>
    on(async machine => {
      await machine.start()
      await machine.write('t')
      machine.kill()
      machine.host.storage.tree.remove('/data/meta')
      for (const _ of [1, 2]) await expect(machine.start()).rejects.toThrow(/make an empty folder \/data\/meta/)
      machine.host.storage.tree.makeDirectory('/data/meta')
      await machine.start()
      await machine.expectWhole('t')
    }))
})

describe('the way back to an older release', () => {
  test.each(['killed', 'stopped'])('leaves a stale copy, which is not used (nodes are %s)', how =>
    on(async machine => {
      const topics = ['up', 'down', 'up-again', 'down-again', 'up-for-good']
      for (const [i, topic] of topics.entries()) {
        const node = await machine.start({ isOlder: topic.startsWith('down') })
        await machine.write(topic)
        await machine.expectWhole(...topics.slice(0, i + 1))
        expect(machine.complaints).toEqual([])
        if (how === 'stopped') await node.close()
      }
    }),
  )

  test('does not let a stale copy replace damaged metadata', () =>
    on(async machine => {
      await machine.start()
      await machine.write('up')
      await machine.start({ isOlder: true })
      await machine.write('down')
      machine.kill()
      machine.damageMeta()
      await expect(machine.start()).rejects.toThrow(/meta\.copy is out of date/)
    }))

  test('is not assumed if meta has lost every write since the upgrade', () =>
    on(async machine => {
      await machine.start({ isOlder: true })
      await machine.write('before')
      const loseEnd = machine.rememberMeta()
      await machine.start()
      await machine.write('after')
      machine.kill()
      loseEnd()
      await machine.start()
      await machine.expectWhole('before', 'after')
    }))
})

describe('the copy', () => {
  const put = (meta: Kv, key: string, value: Buffer, sync = true) => meta.batch([{ type: 'put', key: Buffer.from(key), value }], { sync })

  async function expectLevel({ world }: Machine, meta: Kv): Promise<void> {
    const entries = new Map<string, Buffer>()
    for await (const [key, value] of meta.entries({})) entries.set(key.toString('latin1'), value)
    expect((await readCopy(world.env('broker'), directory))?.entries).toEqual(entries)
  }

  test.each([0.01, 0.3, 0.6, 0.99])('is made anew if it is damaged at %d of its length', share =>
    on(async machine => {
      await machine.start()
      await machine.write('t')
      machine.kill()
      const { bytes } = machine.copy!
      bytes.write(Buffer.from('damage'), Math.floor(share * (bytes.size - 6)))
      await machine.start()
      await machine.expectWhole('t')
      machine.kill()
      machine.damageMeta()
      await machine.start()
      await machine.expectWhole('t')
    }),
  )

  test('is made anew if the disk cannot read it', () =>
    on(async machine => {
      await machine.start()
      await machine.write('t')
      machine.kill()
      machine.host.storage.failNext({ operation: 'read', path: COPY, code: 'EIO' })
      await machine.start()
      await machine.expectWhole('t')
      expect(machine.complaints).toEqual([expect.stringContaining('failed to read the copy')])
    }))

  test('goes on in the old file while a new one cannot take its place', () =>
    on(async machine => {
      const meta = await openMeta(machine.world.env('broker'), { directory })
      await put(meta, 'a', Buffer.from('1'))
      machine.host.storage.failNext({ operation: 'rename', path: 'meta.copy', code: 'EIO', count: 100 })
      for (let i = 0; i < 10; i++) await put(meta, 'large', Buffer.alloc(100_000, i))
      expect(machine.copy!.bytes.size).toBeGreaterThan(1_000_000)
      await expectLevel(machine, meta)
    }))

  test('does not grow with the number of writes', () =>
    on(async machine => {
      const meta = await openMeta(machine.world.env('broker'), { directory })
      for (let i = 0; i < 200; i++) {
        await Promise.all([put(meta, `key ${i % 5}`, Buffer.alloc(20_000, i)), put(meta, `gone ${i}`, Buffer.alloc(1), false)])
        await meta.clear({ gte: Buffer.from('gone'), lt: Buffer.from('gonf') })
        expect(machine.copy!.bytes.size).toBeLessThan(600_000)
      }
      await expectLevel(machine, meta)
    }))

  test('is deleted while the disk is full, and comes back with the space', () =>
    on(async machine => {
      const env = machine.world.env('broker')
      const meta = await openMeta(env, { directory })
      await put(meta, 'a', Buffer.from('1'))
      machine.host.storage.full = 'files'
      await put(meta, 'b', Buffer.from('2'))
      expect(machine.copy).toBeUndefined()
      machine.host.storage.heal()
      await sleep(env.clock, 11_000)
      await put(meta, 'c', Buffer.from('3'))
      await expectLevel(machine, meta)
    }))

  test('forgets a write that meta refused', () =>
    on(async machine => {
      const meta = await openMeta(machine.world.env('broker'), { directory })
      await put(meta, 'a', Buffer.from('1'))
      machine.host.storage.failNext({ operation: 'batch', path: '/meta', code: 'ENOSPC' })
      await expect(put(meta, 'refused', Buffer.from('2'))).rejects.toMatchObject({ code: 'ENOSPC' })
      await put(meta, 'c', Buffer.from('3'))
      await expectLevel(machine, meta)
    }))

  testSeries(Array.from({ length: 30 }, (_, i) => i + 1))('has every synced write after a power cut at any moment (seed %i)', seed =>
    on(async machine => {
      const { world } = machine
      const meta = await openMeta(world.env('broker'), { directory })
      const { clock } = world.env('operator')
      let synced = 0
      const write = async (): Promise<void> => {
        for (let i = 1; i < 256; i++) {
          await put(meta, 'count', Buffer.alloc(30_000, i), i % 3 === 1)
          if (i % 3 === 1) synced = i
        }
      }
      void write()
      while (synced === 0) await sleep(clock, 1)
      await sleep(clock, 2.3 * seed)
      world.crash('broker', { power: true })
      const isDamaged = seed % 2 === 0
      if (isDamaged) machine.damageMeta()
      const again = await openMeta(world.restart('broker'), { directory })
      expect((await again.get(Buffer.from('count')))![0]).toBeGreaterThanOrEqual(synced)
      if (!isDamaged) expect(machine.complaints).toEqual([])
    }, seed),
  )
})
