// The clients of a script: plain writes, one transactional producer, reads from a chosen replica, and the operator's requests.
import type { Admin } from '../../src/client/admin/admin.ts'
import { type Env, EnvError } from '../../src/env/env.ts'
import type { ApiVersionTable } from '../../src/net/kafka/api-versions.ts'
import { Connection } from '../../src/net/kafka/connection.ts'
import { CLIENT_PORT } from '../../src/products/simulation/cluster/node.ts'
import { Produce } from '../../src/protocol/api/00-produce.ts'
import { Fetch } from '../../src/protocol/api/01-fetch.ts'
import * as batch from '../../src/protocol/batch.ts'
import { CODEC_NONE } from '../../src/protocol/compression.ts'
import { KafkaError, NONE } from '../../src/protocol/errors.ts'
import { decodeBatch, encodeBatch } from '../../src/protocol/records.ts'
import { RaisingProducer } from '../transactions/raising-producer.ts'
import { kafkaOf } from '../workloads.ts'
import type { Machine, PartitionState, ScriptCluster } from './cluster.ts'
import type { Ledger } from './ledger.ts'
import { TOPIC } from './setup.ts'
import type { ReadRecord, ReplicaRead, SentRecord, SentTransaction } from './verdict.ts'

const REQUEST_MS = 2000
const PRODUCE_MS = 30_000
export const TRANSACTION_MS = 15_000
/** Up to this version of Fetch, only a leader that serves responds without an error. */
const LEADER_ONLY = 10
const ANY_REPLICA = 12
const MAX_BYTES = 1024 * 1024
const ALL = -1

export class Clients {
  readonly sent: SentRecord[] = []
  readonly #env: Env
  readonly #cluster: ScriptCluster
  readonly #ledger: Ledger
  #versions: ApiVersionTable | undefined
  #producer: RaisingProducer | undefined
  /** Set from the beginning of a transaction until the producer knows its result, or has given up. */
  #transaction: { readonly sent: SentTransaction; readonly end: (commits: boolean) => void } | undefined

  constructor(cluster: ScriptCluster, ledger: Ledger) {
    this.#env = cluster.world.env('client')
    this.#cluster = cluster
    this.#ledger = ledger
  }

  /** `open`: the script has not asked for its end yet. */
  get transaction(): 'none' | 'open' | 'ending' {
    return this.#transaction === undefined ? 'none' : this.#transaction.sent.result === 'open' ? 'open' : 'ending'
  }

  /** The partitions of the topic that each broker takes itself for the leader of. */
  get leaders(): { readonly machine: Machine; readonly partition: number }[] {
    return this.#cluster.brokers.flatMap(machine => {
      const states = machine.node.node?.image.topics.get(TOPIC)?.partitions ?? []
      return states.filter(({ leader }) => leader === machine.id).map(({ partition }) => ({ machine, partition }))
    })
  }

  /**
   * Sends a record to each of the `leaders`, and retries nothing.
   * @returns the partitions that acknowledged it with acks=all. A record with acks=1 may be lost, so it never counts as acknowledged
   */
  async write(key: string, { isTombstone = false, acks = ALL } = {}): Promise<number[]> {
    const writes = this.leaders.map(async ({ machine, partition }) => {
      const record = this.#newRecord({ partition, key, isTombstone, transaction: undefined })
      const value = isTombstone ? null : Buffer.from('value')
      const records = encodeBatch({ codec: CODEC_NONE, records: [{ timestamp: record.timestamp, key: Buffer.from(key), value }] })
      const topicData = [{ name: TOPIC, partitionData: [{ index: partition, records }] }]
      const request = { transactionalId: null, acks, timeoutMs: PRODUCE_MS, topicData }
      const response = await this.#ask(machine, to => to.request(Produce, request, { version: 12, timeoutMs: PRODUCE_MS + REQUEST_MS }))
      const result = response?.responses[0]?.partitionResponses[0]
      if (result?.errorCode !== NONE || acks !== ALL) return []
      this.#acknowledged(record, result.baseOffset)
      return [partition]
    })
    return (await Promise.all(writes)).flat()
  }

  /** Writes a record to each partition in a transaction, which stays open until `end`. Settles when the transaction is over. */
  async begin(): Promise<void> {
    const { bootstrapServers, setup } = this.#cluster
    const options = { bootstrapServers, requestTimeoutMs: REQUEST_MS, transactionalId: 'script', transactionTimeoutMs: TRANSACTION_MS }
    this.#producer ??= new RaisingProducer(this.#env, options)
    const sent: SentTransaction = { result: 'open' }
    const commits = new Promise<boolean>(end => (this.#transaction = { sent, end }))
    const aborted = new Error('the script aborts the transaction')
    const key = `transaction-${this.sent.length}`
    try {
      await this.#producer.transaction(async transaction => {
        for (let partition = 0; partition < setup.partitions; partition++) {
          const record = this.#newRecord({ partition, key, isTombstone: false, transaction: sent })
          const { offset } = await transaction.send({ topic: TOPIC, partition, key, value: 'value', timestamp: record.timestamp })
          if (offset >= 0) this.#acknowledged(record, offset)
        }
        if (!(await commits)) throw aborted
      })
      sent.result = 'committed'
    } catch (error) {
      if (error !== aborted) expectFailure(error)
      if (sent.result === 'open') sent.result = 'aborted'
    }
    this.#transaction = undefined
  }

  end({ commits }: { readonly commits: boolean }): void {
    this.#transaction!.sent.result = commits ? 'unknown' : 'aborted'
    this.#transaction!.end(commits)
  }

  /** True if the leader in the metadata responds to a consumer. */
  async isServed(state: PartitionState): Promise<boolean> {
    return (
      state.leader !== -1 &&
      (await this.#fetch(this.#cluster.machine(state.leader), state, { offset: 0, version: LEADER_ONLY })) !== undefined
    )
  }

  /** Reads a replica as a consumer with read_committed. @returns undefined if the replica refuses */
  async read(machine: Machine, state: PartitionState): Promise<ReplicaRead | undefined> {
    const records: ReadRecord[] = []
    const aborting = new Set<number | bigint>()
    for (let offset = 0; ;) {
      const response = await this.#fetch(machine, state, { offset, version: ANY_REPLICA })
      if (response === undefined) return undefined
      const { highWatermark, lastStableOffset, abortedTransactions } = response
      const bytes = response.records ?? Buffer.alloc(0)
      const aborted = new Set(abortedTransactions)
      for (let at = 0; at < bytes.length; at += batch.batchSize(bytes, at)) {
        offset = batch.lastOffset(bytes, at) + 1
        for (const each of aborted) if (each.firstOffset < offset && aborted.delete(each)) aborting.add(each.producerId)
        const producerId = batch.exactProducerId(bytes, at)
        if (batch.isControl(bytes, at)) aborting.delete(producerId)
        else if (!batch.isTransactional(bytes, at) || !aborting.has(producerId))
          for (const { offset, timestamp, key, value } of decodeBatch(bytes, at, { maxBytes: MAX_BYTES }))
            records.push({ offset, timestamp, key: String(key), isTombstone: value === null })
      }
      if (bytes.length === 0 || offset >= lastStableOffset) return { nodeId: machine.id, highWatermark, lastStableOffset, records }
    }
  }

  /** @returns false if a request failed. Its change may have been made all the same */
  async administer(work: (admin: Admin) => Promise<unknown>): Promise<boolean> {
    const kafka = kafkaOf(this.#env, 'operator', { bootstrapServers: this.#cluster.bootstrapServers, requestTimeoutMs: REQUEST_MS })
    try {
      await work(kafka.admin({ timeoutMs: REQUEST_MS }))
      return true
    } catch (error) {
      expectFailure(error)
      return false
    } finally {
      await kafka.close()
    }
  }

  async #fetch(machine: Machine, { topic, partition }: PartitionState, o: { readonly offset: number; readonly version: number }) {
    const topics = [{ topic, partitions: [{ partition, fetchOffset: o.offset, partitionMaxBytes: MAX_BYTES }] }]
    const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: 1, topics, forgottenTopicsData: [], rackId: '', sessionId: 0 }
    const response = await this.#ask(machine, to => to.request(Fetch, request, { version: o.version, timeoutMs: REQUEST_MS }))
    const result = response?.responses[0]?.partitions[0]
    return result?.errorCode === NONE ? result : undefined
  }

  /** Sends a request on a connection of its own. @returns undefined without a response */
  async #ask<T>({ node }: Machine, request: (connection: Connection) => Promise<T>): Promise<T | undefined> {
    let connection: Connection | undefined
    try {
      const options = { host: node.name, port: CLIENT_PORT, clientId: 'script', timeoutMs: REQUEST_MS, versions: this.#versions }
      connection = await Connection.open(this.#env, options)
      this.#versions = connection.versions
      return await request(connection)
    } catch (error) {
      expectFailure(error)
      return undefined
    } finally {
      connection?.close()
    }
  }

  #newRecord(record: Omit<SentRecord, 'timestamp' | 'offset'>): SentRecord {
    const timestamp = Math.max(this.#env.clock.wallTime(), (this.sent.at(-1)?.timestamp ?? 0) + 1)
    this.sent.push({ ...record, timestamp, offset: undefined })
    return this.sent.at(-1)!
  }

  #acknowledged(record: SentRecord, offset: number): void {
    record.offset = offset
    this.#ledger.acknowledged(`${TOPIC}-${record.partition}`, { offset, timestamp: record.timestamp })
  }
}

/** Throws again unless a broker or the network caused the error. */
function expectFailure(error: unknown): void {
  if (!(error instanceof KafkaError || error instanceof EnvError)) throw error
}
