// The clients of `ottla chaos run --transactions`: those of the simulation (Bank). Each writer is replaced from time to time by a second
// one with the same transactional id, while the first one goes on.
import { Bank, HistoryRecorder, Participant, type Role } from '../../../src/index/chaos.ts'
import type { Kafka } from '../../../src/index.ts'
import type { Traces } from './traces.ts'
import { pause } from './workload.ts'

const PARTITIONS = 3
const ROLES: readonly Role[] = ['teller', 'teller', 'teller', 'bookkeeper', 'bookkeeper', 'auditor']
const TRANSACTION_TIMEOUT_MS = 3000
const SESSION_TIMEOUT_MS = 6000
const PAUSE_MS = 20
const REPLACED_EVERY_MS = 3000
const END_MS = 120_000

export class TransactionWorkload {
  readonly recorder = new HistoryRecorder({ wallTime: Date.now })
  readonly #kafka: Kafka
  readonly topic = `transfers-${Date.now().toString(36)}`
  readonly #entries = `entries-of-${this.topic}`
  readonly #participants: readonly Participant[]
  readonly #bank: Bank
  #writing = true
  #ends: readonly Promise<void>[] = []

  constructor(kafka: Kafka) {
    this.#kafka = kafka
    this.#bank = new Bank({
      recorder: this.recorder,
      partitions: PARTITIONS,
      transfers: this.topic,
      entries: this.#entries,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      pauseMs: () => PAUSE_MS,
      running: () => this.#writing,
    })
    this.#participants = ROLES.map((role, i) => {
      const name = `${role}-${i}-${this.topic}`
      const act = (processNumber: number) => ({ name, processNumber, clients: kafka, sleep: pause, fraction: Math.random })
      return new Participant(name, processNumber => this.#bank.employ(role, act(processNumber), { sessionTimeoutMs: SESSION_TIMEOUT_MS }))
    })
  }

  async start(): Promise<void> {
    const admin = this.#kafka.admin()
    const { brokers } = await admin.describeCluster()
    const replicationFactor = Math.min(3, brokers.length)
    const configs = { 'min.insync.replicas': String(Math.min(2, replicationFactor)) }
    const topics = [this.topic, this.#entries]
    await admin.createTopics(topics.map(name => ({ name, numPartitions: PARTITIONS, replicationFactor, configs })))
    this.#ends = this.#participants.map(participant => participant.run())
    // `finish` awaits these promises and handles their errors.
    for (const end of this.#ends) end.catch(() => {})
    void this.#replaceSome()
  }

  async #replaceSome(): Promise<void> {
    for (let i = 0; this.#writing; i++) {
      await pause(REPLACED_EVERY_MS * Math.random())
      if (this.#writing) this.#participants[i % this.#participants.length]!.begin()
    }
  }

  get traces(): Traces {
    return { topics: [this.topic, this.#entries], groups: [this.#bank.group] }
  }

  /** Stops the tellers, waits until all transfers are entered and read, and records the final content. */
  async finish(): Promise<void> {
    this.#writing = false
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`the transactions have not ended ${END_MS / 1000} s after the last fault`)), END_MS)
    })
    await Promise.race([late, this.#end()]).finally(() => clearTimeout(timer))
  }

  async #end(): Promise<void> {
    await Promise.all(this.#ends.filter((_, i) => ROLES[i] === 'teller'))
    // A bookkeeper that gave up would let the bank wait for ever.
    await Promise.all([this.#bank.close(this.#kafka, pause), ...this.#ends])
  }
}
