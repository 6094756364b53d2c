// Whole nodes with a slow disk or a lossy link, as a producer sees them. The rules alone: src/metadata/controller/leadership/.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { isDemoted } from '../../../src/metadata/image/image.ts'
import { type ClusterOptions, hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
/** From this time after the beginning of a limp, writes must be fast again. */
const NOTICED_MS = 10_000
/** The limit for the 99th percentile of writes. Calm ones take less than a third of it. */
const FAST_MS = 150
const FIVE = [1, 2, 3, 4, 5]

/** Begins or ends the limp of a node. */
type Limp = (cluster: TestCluster, id: number, isOn: boolean) => void

/** A write with its flush takes about 200 ms. */
const slowDisk: Limp = ({ world }, id, isOn) => {
  world.host(hostOf(id)).diskSlowness = isOn ? 160 : 1
}

function lossyLink(direction: 'inward' | 'both'): Limp {
  return ({ world, voters }, id, isOn) => {
    for (const other of voters.filter(each => each !== id)) {
      world.network.lose(hostOf(other), hostOf(id), isOn ? 0.3 : 0)
      if (direction === 'both') world.network.lose(hostOf(id), hostOf(other), isOn ? 0.3 : 0)
    }
  }
}

const LIMPS = [
  { name: 'a slow disk', reason: 'disk', limp: slowDisk },
  { name: 'a link that loses packets to the node', reason: 'network', limp: lossyLink('inward') },
  { name: 'a link that loses packets both ways', reason: 'network', limp: lossyLink('both') },
]

/** A cluster with a topic, and a producer that writes to its partitions in turn, without waiting for the answers. */
class Scene {
  readonly cluster: TestCluster
  /** The id of the broker of each demotion so far. */
  readonly demotions: number[] = []
  /** The highest number of brokers that were demoted at one time. */
  mostDemoted = 0
  /** Time from one write to the next. */
  pauseMs = 50
  readonly #writes: { readonly sentMs: number; tookMs?: number }[] = []
  readonly #sending: Promise<unknown>[] = []
  #isOver = false
  #offset = 0

  constructor(cluster: TestCluster) {
    this.cluster = cluster
    for (const node of cluster.nodes)
      node.subscribe({
        applied: (changes, { offset, brokers }) => {
          this.mostDemoted = Math.max(this.mostDemoted, [...brokers.values()].filter(isDemoted).length)
          const news = changes.flatMap(change =>
            change.type === 'brokerChanged' && isDemoted(change.broker) && !isDemoted(change.previous) ? [change.brokerId] : [],
          )
          if (offset > this.#offset) this.demotions.push(...news)
          this.#offset = Math.max(this.#offset, offset)
        },
      })
  }

  /** The newest metadata that a node has. */
  get image() {
    return this.cluster.nodes.map(({ image }) => image).reduce((a, b) => (b.offset > a.offset ? b : a))
  }

  get demoted(): number[] {
    return [...this.image.brokers.values()]
      .filter(isDemoted)
      .map(({ brokerId }) => brokerId)
      .sort()
  }

  partitionsOf(topic: string) {
    return this.image.topics.get(topic)!.partitions
  }

  /** Ids of the nodes that are not the active controller. */
  get others(): number[] {
    return this.cluster.voters.filter(id => id !== this.cluster.controllerId)
  }

  pass(ms: number): Promise<void> {
    return sleep(this.cluster.clientEnv.clock, ms)
  }

  /** @param assignments  the replicas of each partition; default: each node leads one partition with three replicas */
  async load(assignments?: number[][]): Promise<void> {
    const { kafka, voters } = this.cluster
    const replicas = assignments ?? voters.map((_, first) => [0, 1, 2].map(nth => voters[(first + nth) % voters.length]!))
    await kafka.admin().createTopics([{ name: 'orders', assignments: replicas, configs: { 'min.insync.replicas': '2' } }])
    this.#sending.push(this.#write(replicas.length))
    await this.pass(3000)
  }

  async #write(partitions: number): Promise<void> {
    const { kafka, world } = this.cluster
    const producer = kafka.producer({ lingerMs: 0, deliveryTimeoutMs: 10 * MINUTE_MS })
    while (!this.#isOver) {
      const write: { sentMs: number; tookMs?: number } = { sentMs: world.now }
      const sent = producer.send({ topic: 'orders', partition: this.#writes.push(write) % partitions, value: 'a' })
      this.#sending.push(sent.then(() => (write.tookMs = world.now - write.sentMs)))
      await this.pass(this.pauseMs)
    }
  }

  /** Lets the time pass. @returns how long its writes took. One without an answer two seconds later counts as endless */
  async writesOf(ms: number): Promise<{ p50: number; p99: number; max: number }> {
    const first = this.#writes.length
    await this.pass(ms)
    const writes = this.#writes.slice(first)
    await this.pass(2000)
    const times = writes.map(({ tookMs }) => tookMs ?? Number.MAX_VALUE).sort((a, b) => a - b)
    const at = (share: number) => times[Math.ceil(share * times.length) - 1]!
    return { p50: at(0.5), p99: at(0.99), max: at(1) }
  }

  /** Waits until the next `count` writes are acknowledged. */
  untilAcknowledged(count: number): Promise<void> {
    const first = this.#writes.length
    const isDone = () => this.#writes.slice(first, first + count).filter(({ tookMs }) => tookMs !== undefined).length === count
    return this.cluster.until('writes go on', isDone, MINUTE_MS)
  }

  untilDemoted(...ids: number[]): Promise<void> {
    return this.cluster.until(`the demoted nodes are [${ids}]`, () => this.demoted.join() === ids.toSorted().join())
  }

  /** Ends all limps. Rejects unless each write is acknowledged. */
  async end(): Promise<void> {
    this.#isOver = true
    this.cluster.heal()
    for (const id of this.cluster.voters) slowDisk(this.cluster, id, false)
    await Promise.all(this.#sending)
  }
}

function withScene(body: (scene: Scene, cluster: TestCluster) => Promise<void>, options: ClusterOptions = {}): Promise<void> {
  const properties = { 'broker.demotion.enable': 'true', ...options.properties }
  return withCluster(
    async cluster => {
      const scene = new Scene(cluster)
      await body(scene, cluster)
      await scene.end()
    },
    { ...options, properties, maxMs: 2 * HOUR_MS },
  )
}

describe.each(LIMPS)('with $name', ({ reason, limp }) => {
  test.each(['a follower', 'the leader of the only partition', 'the controller'])('on %s, writes are fast again after 10 s', victim =>
    withScene(async (scene, cluster) => {
      const [one, other, controller] = [...scene.others, cluster.controllerId!] as [number, number, number]
      const id = victim === 'the controller' ? controller : one
      await scene.load(
        victim === 'a follower' ? [[other, one, controller]] : victim === 'the controller' ? undefined : [[one, other, controller]],
      )
      expect((await scene.writesOf(3000)).p99).toBeLessThan(FAST_MS / 3)
      limp(cluster, id, true)
      expect((await scene.writesOf(NOTICED_MS - 2000)).max).toBeGreaterThan(FAST_MS)
      expect((await scene.writesOf(30_000)).p99).toBeLessThan(FAST_MS)
      expect(scene.demotions).toEqual([id])
      expect(scene.image.brokers.get(id)!.demotion).toMatchObject({ reason, count: 1 })
      expect(cluster.node(id).quorum.isLeader).toBe(false)
    }),
  )

  test('the coordinators of the node move, and commits are fast again', () =>
    withScene(
      async (scene, cluster) => {
        await scene.load()
        const admin = cluster.kafka.admin()
        const commitMs = async (offset: number) => {
          const startedMs = cluster.world.now
          await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset }])
          return cluster.world.now - startedMs
        }
        await commitMs(1)
        const { leader: id } = scene.partitionsOf('__consumer_offsets')[0]!
        limp(cluster, id, true)
        await scene.pass(NOTICED_MS)
        expect(scene.partitionsOf('__consumer_offsets')[0]!.isr).not.toContain(id)
        expect(await admin.listGroupOffsets('billing')).toMatchObject([{ offset: 1 }])
        expect(await commitMs(2)).toBeLessThan(FAST_MS)
      },
      { properties: { 'offsets.topic.num.partitions': '1' } },
    ))

  test('a healed node is in sync and leads again after its term', () =>
    withScene(async (scene, cluster) => {
      await scene.load()
      limp(cluster, 1, true)
      await scene.untilDemoted(1)
      limp(cluster, 1, false)
      await scene.pass(MINUTE_MS - 2000)
      expect(scene.demoted).toEqual([1])
      await cluster.until('node 1 is back', () =>
        scene.partitionsOf('orders').every(({ isr, leader, replicas }) => isr.length === 3 && leader === replicas[0]),
      )
    }))

  test('on all nodes, nobody is demoted', () =>
    withScene(async (scene, cluster) => {
      await scene.load()
      for (const id of cluster.voters) limp(cluster, id, true)
      expect((await scene.writesOf(2 * MINUTE_MS)).p50).toBeGreaterThan(FAST_MS)
      expect(scene.demotions).toEqual([])
    }))

  test.each(['killed', 'stopped'])('writes go on when a second node is %s', way =>
    withScene(async (scene, cluster) => {
      await scene.load()
      limp(cluster, 1, true)
      await scene.untilDemoted(1)
      await scene.pass(5000)
      if (way === 'killed') cluster.kill(2)
      else await cluster.stop(2)
      const isBack = () => scene.partitionsOf('orders').every(({ isr }) => isr.toSorted().join() === '1,3')
      await cluster.until('node 1 stands in for node 2', isBack)
      expect(scene.demoted).toEqual([])
      await scene.untilAcknowledged(10)
      await cluster.start(2)
      await scene.untilDemoted(1)
    }),
  )

  test('on two nodes of five, both are demoted', () =>
    withScene(
      async (scene, cluster) => {
        // No partition has both: it would need one of them as its second copy.
        await scene.load([
          [1, 2, 3],
          [2, 3, 4],
          [3, 4, 5],
          [4, 5, 1],
          [5, 1, 3],
        ])
        for (const id of [2, 5]) limp(cluster, id, true)
        await scene.untilDemoted(2, 5)
        await scene.pass(2000)
        expect((await scene.writesOf(20_000)).p99).toBeLessThan(FAST_MS)
        expect(scene.demoted).toEqual([2, 5])
      },
      { voters: FIVE },
    ))

  test('a node that has healed makes room for another one that limps', () =>
    withScene(async (scene, cluster) => {
      await scene.load()
      limp(cluster, 1, true)
      await scene.untilDemoted(1)
      limp(cluster, 1, false)
      await scene.pass(15_000)
      limp(cluster, 2, true)
      await scene.pass(2 * NOTICED_MS)
      expect(scene.demoted).toEqual([2])
      expect(scene.mostDemoted).toBe(1)
      expect((await scene.writesOf(10_000)).p99).toBeLessThan(FAST_MS)
    }))
})

describe('a node that limps on and off for an hour is demoted at most eight times', () => {
  /** Says whether the node limps now. */
  type Rhythm = (ms: number, scene: Scene) => boolean
  const inTurns =
    (onMs: number, offMs: number): Rhythm =>
    ms =>
      ms % (onMs + offMs) < onMs
  const whenBack: Rhythm = (_, { demoted }) => demoted.length === 0

  function play(totalMs: number, limp: Limp, rhythm: Rhythm, judge: (demotions: readonly number[]) => void): Promise<void> {
    return withScene(async (scene, cluster) => {
      scene.pauseMs = 500
      await scene.load()
      for (let ms = 0; ms < totalMs; ms += 1000) {
        limp(cluster, 1, rhythm(ms, scene))
        await scene.pass(1000)
      }
      judge(scene.demotions)
    })
  }

  test('a disk that is slow as soon as the node is back', { timeout: 600_000 }, () =>
    play(HOUR_MS, slowDisk, whenBack, demotions => {
      expect(new Set(demotions)).toEqual(new Set([1]))
      expect(demotions.length).toBeGreaterThan(3)
      expect(demotions.length).toBeLessThanOrEqual(8)
    }),
  )

  // The third term is the longest, and all later ones are like it. It ends after 14.5 minutes at the earliest.
  test.each([
    { name: 'a link that loses packets as soon as the node is back', limp: lossyLink('inward'), rhythm: whenBack },
    { name: 'a disk that is slow for 20 s of every 90 s', limp: slowDisk, rhythm: inTurns(20_000, 70_000) },
    { name: 'a link that loses packets for 2 of every 5 minutes', limp: lossyLink('both'), rhythm: inTurns(2 * MINUTE_MS, 3 * MINUTE_MS) },
  ])('$name is in its third term after 14 minutes', { timeout: 600_000 }, ({ limp, rhythm }) =>
    play(14 * MINUTE_MS, limp, rhythm, demotions => expect(demotions).toEqual([1, 1, 1])),
  )
})
