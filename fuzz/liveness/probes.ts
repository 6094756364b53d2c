// The clients by which the liveness phase sees progress: writers of single partitions, groups that commit, and transactions.
// Each repeats one operation until it is stopped. They use a topic of their own, and wait as long as a slow cluster needs.

import { Kafka } from '../../src/client/kafka.ts'
import { partitionOfKey } from '../../src/coordinators/runtime/coordinator-runtime.ts'
import { type Env, sleep } from '../../src/env/env.ts'
import { KafkaError } from '../../src/protocol/errors.ts'
import type { TopicPlan } from '../plan.ts'

/** The internal topics have two partitions in simulations, and these names have one coordinator each. */
const COORDINATED = ['probe-a', 'probe-b']
const PARTITIONS = 3
const PAUSE_MS = 1000
const POLL_MS = 250
/** Longer than a phase, so that no operation ends because its client gives up. */
const PATIENCE_MS = 600_000

export const replicatedTopic = (name: string, partitions: number): TopicPlan => ({
  name,
  partitions,
  replicationFactor: 3,
  configs: { 'min.insync.replicas': '2' },
  flushesFirst: true,
  retains: false,
  compacts: false,
})
export const WRITTEN = replicatedTopic('probed', PARTITIONS)
const TRANSACTED = replicatedTopic('probed-in-transactions', COORDINATED.length)
export const PROBED_TOPICS: readonly TopicPlan[] = [WRITTEN, TRANSACTED]

export interface Probe {
  readonly kind: 'writes' | 'commits' | 'transactions'
  /** For messages. */
  readonly name: string
  /** The partitions without which the operation cannot succeed. */
  readonly needs: readonly { readonly topic: string; readonly partition: number }[]
  /** The times at which the last successful operation began, and at which the next one does; undefined before the first. */
  last: { readonly beganMs: number; readonly nextMs: number } | undefined
}

export class Probes {
  readonly all: Probe[] = []
  readonly #env: Env
  readonly #open: (clientId: string) => Kafka
  readonly #running: Promise<void>[] = []
  readonly #value: string
  readonly #requestTimeoutMs: number
  #isStopped = false

  constructor(
    env: Env,
    { valueBytes, ...o }: { readonly valueBytes: number; readonly bootstrapServers: string; readonly requestTimeoutMs: number },
  ) {
    this.#env = env
    this.#value = 'a'.repeat(valueBytes)
    this.#requestTimeoutMs = o.requestTimeoutMs
    this.#open = clientId => new Kafka(env, { ...o, clientId, connectTimeoutMs: 1000 })
  }

  /** Settles when all probes have been stopped. */
  async run(): Promise<void> {
    for (let partition = 0; partition < PARTITIONS; partition++) this.#running.push(this.#write(partition))
    for (const [partition, name] of COORDINATED.entries()) this.#running.push(this.#commit(name), this.#transact(name, partition))
    await Promise.all(this.#running)
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Each partition has its own client, because a request also waits for its partitions that have too few replicas. */
  async #write(partition: number): Promise<void> {
    const kafka = this.#open('probe')
    const producer = kafka.producer({ deliveryTimeoutMs: PATIENCE_MS })
    const place = { topic: WRITTEN.name, partition }
    const probe = { kind: 'writes', name: `a write to ${WRITTEN.name}-${partition}`, needs: [place] } as const
    await this.#repeat(probe, () => producer.send({ ...place, value: this.#value }))
    await kafka.close()
  }

  async #commit(groupId: string): Promise<void> {
    const kafka = this.#open(groupId)
    const consumer = kafka.consumer({ groupId, autoCommit: false })
    consumer.subscribe([WRITTEN.name])
    const needs = [{ topic: '__consumer_offsets', partition: partitionOfKey(groupId, COORDINATED.length) }]
    let offset = 0
    await this.#repeat({ kind: 'commits', name: `a commit of group ${groupId}`, needs }, async () => {
      do await consumer.poll({ maxWaitMs: POLL_MS })
      while (consumer.assignment.length === 0)
      consumer.pause(consumer.assignment)
      await consumer.commit([{ topic: WRITTEN.name, partition: 0, offset: offset++ % 2 }])
    })
    await kafka.close()
  }

  /** A transaction has ended when its marker is in the partition, so that consumers with read_committed can read on. */
  async #transact(transactionalId: string, partition: number): Promise<void> {
    const kafka = this.#open(transactionalId)
    const place = { topic: TRANSACTED.name, partition }
    const needs = [place, { topic: '__transaction_state', partition: partitionOfKey(transactionalId, COORDINATED.length) }]
    const producer = kafka.producer({ transactionalId, transactionTimeoutMs: PATIENCE_MS })
    let admin = kafka.admin()
    const stableOffset = async () =>
      (await admin.listOffsets([{ ...place, spec: 'latest' }], { isolationLevel: 'read_committed' }))[0]!.offset
    await this.#repeat({ kind: 'transactions', name: `a transaction of ${transactionalId}`, needs }, async () => {
      const beganMs = this.#env.clock.now()
      const { offset } = await producer.transaction(transaction => transaction.send({ ...place, value: this.#value }))
      // The admin client was idle during a failover. It would wait for the old leader, and see the marker a request timeout too late.
      if (this.#env.clock.now() - beganMs > this.#requestTimeoutMs) {
        await admin.close()
        admin = kafka.admin()
      }
      while ((await stableOffset()) <= offset) await sleep(this.#env.clock, POLL_MS)
    })
    await kafka.close()
  }

  async #repeat(described: Omit<Probe, 'last'>, operate: () => Promise<unknown>): Promise<void> {
    const { clock, random } = this.#env
    const probe: Probe = { ...described, last: undefined }
    this.all.push(probe)
    while (!this.#isStopped) {
      const beganMs = clock.now()
      const pauseMs = PAUSE_MS * (0.5 + random.fraction())
      try {
        await operate()
        probe.last = { beganMs, nextMs: clock.now() + pauseMs }
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
      }
      await sleep(clock, pauseMs)
    }
  }
}
