// Random members of one group: they join, leave, die, restart as the same instance and change their topics, while answers are lost, topics
// change, the log refuses records and the coordinator crashes. In half of the histories some members use the classic protocol, and the
// group changes its protocol as they come and go. No partition ever has two owners, and when all of that ends, each has one.
import { expect, test } from 'vitest'
import { SeededRandom } from '../../../../src/env/virtual/random.ts'
import { NONE, NOT_ENOUGH_REPLICAS } from '../../../../src/protocol/errors.ts'
import { seriesLength } from '../../../series.ts'
import { ClassicClient } from './classic-client.ts'
import { TestShard } from './test-shard.ts'

const SEEDS = Number(process.env['SEEDS'] ?? seriesLength(40))
const STEPS = 200
const TOPICS = ['a', 'b', 'c'] as const

/**
 * A member as clients behave: it gives up partitions with its next heartbeat, and all of them when it is fenced. After a lost answer, it
 * sends all fields again.
 */
class Client {
  memberId: string
  readonly instanceId: string | null
  topics: readonly string[]
  epoch = 0
  /** `TOPIC_ID/PARTITION` */
  owned = new Set<string>()
  sendsAll = false

  constructor(memberId: string, instanceId: string | null, topics: readonly string[]) {
    this.memberId = memberId
    this.instanceId = instanceId
    this.topics = topics
  }
}

class World {
  readonly it = new TestShard()
  readonly #random: SeededRandom
  clients: (Client | ClassicClient)[] = []
  readonly #hasClassic: boolean
  #ids = 0

  constructor(seed: number) {
    this.#random = new SeededRandom(seed, 'consumer group')
    this.#hasClassic = seed % 2 === 0
    this.it.settings.assignmentIntervalMs = this.#some([0, 0, 1000])
    this.it.assignors = this.#some([['uniform'], ['range']])
    for (const name of TOPICS) this.it.setTopic(name, 1 + this.#random.integer(5))
  }

  step(): void {
    const what = this.#random.integer(40)
    const client = this.clients.length === 0 ? undefined : this.#some(this.clients)
    if (what < 2 && this.clients.length < 6) this.#join()
    else if (what < 4 && client !== undefined) this.#stop(client)
    else if (what < 5) this.it.setTopic(this.#some(TOPICS), this.#random.integer(7))
    else if (what < 6 && client !== undefined) this.#subscribe(client)
    else if (what < 7) this.#crash()
    else if (what < 9) this.#troubleLog()
    else if (what < 12) this.#pass()
    else if (client !== undefined) this.beat(client, this.#random.integer(8) === 0)
    this.check()
  }

  /** @param isLost  the client does not get the answer */
  beat(client: Client | ClassicClient, isLost = false): void {
    if (client instanceof ClassicClient) {
      client.beat(this.it, isLost)
      return
    }
    const { memberId, instanceId, topics, epoch, owned, sendsAll } = client
    const byTopic = new Map<string, number[]>()
    for (const place of owned) {
      const [topicId = '', partition] = place.split('/')
      byTopic.set(topicId, [...(byTopic.get(topicId) ?? []), Number(partition)])
    }
    const token = this.it.heartbeat(memberId, {
      memberEpoch: epoch,
      instanceId,
      subscribedTopicNames: epoch === 0 || sendsAll ? [...topics] : null,
      rebalanceTimeoutMs: epoch === 0 || sendsAll ? 60_000 : -1,
      topicPartitions: [...byTopic].map(([topicId, partitions]) => ({ topicId, partitions })),
    })
    const answer = this.it.heartbeatAnswer(token)
    client.sendsAll = answer === undefined || isLost || answer.errorCode !== NONE
    if (answer === undefined || isLost) return
    if (answer.errorCode !== NONE) {
      if (![15, 16, 19].includes(answer.errorCode!)) {
        client.owned = new Set()
        client.epoch = 0
      }
      return
    }
    client.epoch = answer.memberEpoch
    if (answer.assignment == null) return
    client.owned = new Set(
      answer.assignment.topicPartitions.flatMap(({ topicId, partitions }) => partitions.map(partition => `${topicId}/${partition}`)),
    )
  }

  check(): void {
    const all = this.clients.flatMap(({ owned }) => [...owned])
    expect(new Set(all).size, 'a partition has two owners').toBe(all.length)
  }

  /** Nothing disturbs the members any more. */
  settle(): void {
    this.it.refusal = 0
    this.it.isFlushing = true
    this.it.flush()
    for (let round = 0; round < 40; round++) {
      for (const client of this.clients) this.beat(client)
      this.check()
      this.it.pass(5000)
    }
    const group = this.it.shard.assigned.consumers.held.get('g')
    const owned = this.clients.flatMap(client => [...client.owned]).sort()
    const wanted = [...this.it.topics.values()]
      .filter(({ name }) => this.clients.some(({ topics }) => topics.includes(name)))
      .flatMap(({ topicId, partitions }) => Array.from({ length: partitions.length }, (_, partition) => `${topicId}/${partition}`))
    expect(owned).toEqual(wanted.sort())
    for (const client of this.clients) {
      if (client instanceof ClassicClient) continue
      const { memberId, owned: ofClient, topics } = client
      const { assigned, revoking } = group!.members.get(memberId)!.current
      expect([...assigned].flatMap(([topicId, numbers]) => [...numbers.keys()].map(n => `${topicId}/${n}`)).sort()).toEqual(
        [...ofClient].sort(),
      )
      expect(revoking.size).toBe(0)
      expect([...assigned.keys()].every(topicId => topics.includes(this.it.nameOf(topicId)))).toBe(true)
    }
    const groupType = this.clients.every(client => client instanceof ClassicClient) ? 'classic' : 'consumer'
    if (this.clients.length > 0) expect(this.it.shard.list()).toMatchObject([{ groupState: 'Stable', groupType }])
    expect(group?.members.size ?? this.it.shard.describe('g')?.members.length ?? 0).toBe(this.clients.length)
  }

  #join(): void {
    if (this.#hasClassic && this.#random.integer(2) === 0) {
      this.clients.push(new ClassicClient(`c${++this.#ids}`, this.#someTopics()))
      return
    }
    const instanceId = this.#random.integer(3) === 0 ? `i${this.#random.integer(3)}` : null
    if (instanceId !== null && this.clients.some(client => client.instanceId === instanceId)) return
    this.clients.push(new Client(`m${++this.#ids}`, instanceId, this.#someTopics()))
  }

  /** The client leaves, for good or for a while, or dies. */
  #stop(client: Client | ClassicClient): void {
    this.clients = this.clients.filter(each => each !== client)
    if (client instanceof ClassicClient) {
      if (this.#random.integer(3) > 0) client.leave(this.it)
      return
    }
    const memberEpoch = this.#random.integer(2) === 0 && client.instanceId !== null ? -2 : -1
    if (this.#random.integer(3) > 0) this.it.heartbeat(client.memberId, { memberEpoch, instanceId: client.instanceId })
  }

  #subscribe(client: Client | ClassicClient): void {
    client.topics = this.#someTopics()
    if (client instanceof ClassicClient) client.joinAgain()
    else client.sendsAll = true
  }

  #crash(): void {
    this.it.crash()
    for (const client of this.clients) if (client instanceof ClassicClient) client.disconnect()
  }

  #troubleLog(): void {
    this.it.refusal = this.it.refusal === 0 && this.#random.integer(3) === 0 ? NOT_ENOUGH_REPLICAS : 0
    if (this.it.isFlushing) this.it.isFlushing = this.#random.integer(3) > 0
    else {
      this.it.isFlushing = true
      this.it.flush()
    }
  }

  /** Live clients send heartbeats in time. */
  #pass(): void {
    this.it.pass(this.#random.integer(5000))
    for (const client of this.clients) this.beat(client)
  }

  #someTopics(): readonly string[] {
    const topics = TOPICS.filter(() => this.#random.integer(2) === 0)
    return topics.length === 0 ? ['a'] : topics
  }

  #some<T>(list: readonly T[]): T {
    return list[this.#random.integer(list.length)]!
  }
}

test(`in ${SEEDS} random histories no partition has two owners, and in the end each has one`, () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = new World(seed)
    try {
      for (let step = 0; step < STEPS; step++) world.step()
      world.settle()
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error })
    }
  }
})
