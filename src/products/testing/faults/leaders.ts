// Moves the leader of a partition as an operator of Kafka does: the new leader becomes the first of the replicas, and a preferred election
// follows. Because it is the preferred replica then, the controller never moves the leadership back by itself.
import type { Broker } from '../../../broker/broker.ts'
import { isDemoted, type PartitionImage } from '../../../metadata/image/image.ts'
import { ELECTION_NOT_NEEDED, errorMessage, KafkaError, NONE, REQUEST_TIMED_OUT } from '../../../protocol/errors.ts'
import { plainText } from '../../../util/quote.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { NodeSet } from '../embedded/node-set.ts'
import { newestImage } from '../embedded/rules.ts'
import { NotFound, noSuch } from '../not-found.ts'
import { Patience } from './patience.ts'

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

interface Moved extends PartitionName {
  readonly topicId: Uuid
  /** In their order before the first move. */
  readonly replicas: readonly number[]
}

const PREFERRED = 0
const MOVE_BACK_MS = 30_000

export class LeaderMoves {
  readonly #nodes: NodeSet
  /** By topic id and partition. */
  readonly #moved = new Map<string, Moved>()
  /** Requests that are on their way to the controller, with the brokers that send them. They may outlast the time limit of a move. */
  readonly #unanswered = new Map<Promise<unknown>, Broker>()

  constructor(nodes: NodeSet) {
    this.#nodes = nodes
  }

  /**
   * Resolves when the new leader serves, and all brokers that serve know it.
   * @param to  undefined: the next replica that is in sync
   * @returns the id of the new leader
   */
  async move(name: PartitionName, to: number | undefined, patience: Patience): Promise<number> {
    const { topicId, state } = this.#find(name)
    const leader = to ?? this.#successor(name, state)
    const obstacle = this.#obstacle(state, leader)
    if (obstacle !== undefined) throw new Error(`Node ${leader} cannot lead ${textOf(name)}: ${obstacle}.`)
    const key = `${topicId}/${name.partition}`
    if (!this.#moved.has(key)) this.#moved.set(key, { ...name, topicId, replicas: state.replicas })
    const first = state.replicas.indexOf(leader)
    await this.#lead(name, [...state.replicas.slice(first), ...state.replicas.slice(0, first)], patience)
    return leader
  }

  /** Undoes all moves. A partition whose nodes are down or paused is left for a later call. */
  async moveBack(): Promise<void> {
    const patience = new Patience(this.#nodes, MOVE_BACK_MS)
    for (const [key, moved] of this.#moved) {
      const { topicId, partition, replicas } = moved
      const leader = replicas[0]!
      const state = () => newestImage(this.#nodes.running)?.topicsById.get(topicId)?.partitions[partition]
      if (!this.#nodes.hasMajority || !this.#runs(leader)) continue
      await patience.until('the controller has answered all moves', () => this.#areAnswered() || undefined)
      const now = state()
      if (now !== undefined && !now.isr.some(id => this.#runs(id))) continue
      this.#moved.delete(key)
      // The topic is deleted, or the test has given the partition other replicas.
      if (now?.replicas.length !== replicas.length || !replicas.every(id => now.replicas.includes(id))) continue
      await patience.until(`node ${leader} is in sync for ${textOf(moved)}`, () => state()?.isr.includes(leader) || undefined)
      await this.#lead(moved, replicas, patience)
    }
  }

  #find({ topic, partition }: PartitionName): { readonly topicId: Uuid; readonly state: PartitionImage } {
    const topics = newestImage(this.#nodes.running)?.topics
    if (topics === undefined) throw new Error('No node is running: restart one first.')
    const found = topics.get(topic)
    if (found === undefined) throw noSuch('topic', topic, [...topics.keys()])
    const state = found.partitions[partition]
    if (state === undefined)
      throw new NotFound(`There is no partition ${partition} of ${plainText(topic)}: its last one is ${found.partitions.length - 1}.`)
    return { topicId: found.topicId, state }
  }

  #successor(name: PartitionName, state: PartitionImage): number {
    const { replicas, leader } = state
    const cannot = `No other node can lead ${textOf(name)}`
    if (this.#nodes.all.length === 1) throw new Error(`${cannot}: the cluster has one node. Start it with 3.`)
    if (replicas.length === 1) throw new Error(`${cannot}: it has one replica. Create the topic with a replication factor of 2 or more.`)
    const next = replicas.indexOf(leader) + 1
    const others = [...replicas.slice(next), ...replicas.slice(0, next)].filter(id => id !== leader)
    const successor = others.find(id => this.#obstacle(state, id) === undefined)
    if (successor !== undefined) return successor
    throw new Error(`${cannot}. ${others.map(id => `Node ${id}: ${this.#obstacle(state, id)}.`).join(' ')}`)
  }

  #obstacle({ replicas, isr, addingReplicas, removingReplicas }: PartitionImage, id: number): string | undefined {
    const { state } = this.#nodes.node(id)
    if (!replicas.includes(id)) return `it has no replica; the replicas are on ${replicas.join(', ')}`
    if (state !== 'running') return `it is ${state}`
    if (isDemoted(newestImage(this.#nodes.running)?.brokers.get(id))) return 'it is demoted'
    if (!isr.includes(id)) return 'its replica is not in sync'
    if (addingReplicas.length + removingReplicas.length > 0) return 'the partition is being reassigned'
    return this.#nodes.hasMajority ? undefined : 'most controllers are down or paused'
  }

  async #lead(name: PartitionName, replicas: readonly number[], patience: Patience): Promise<void> {
    const { topic, partition } = name
    const leader = replicas[0]!
    const { broker } = this.#nodes.node(leader).node!
    const decided = `the controller makes node ${leader} the leader of ${textOf(name)}`
    const answer = <T>(ask: () => Promise<T>): Promise<T> => this.#answer(broker, ask, { what: decided, patience })
    const refuse = (result: { readonly errorCode?: number | undefined; readonly errorMessage?: string | null | undefined }) => {
      const { errorCode = NONE } = result
      if (errorCode === NONE || errorCode === ELECTION_NOT_NEEDED) return
      throw new Error(`Node ${leader} cannot lead ${textOf(name)}: ${result.errorMessage ?? errorMessage(errorCode)}`)
    }
    const order = { topics: [{ name: topic, partitions: [{ partitionIndex: partition, replicas: [...replicas] }] }] }
    const ordered = await answer(() =>
      broker.controller.alterPartitionReassignments({ ...order, timeoutMs: 0, allowReplicationFactorChange: false }),
    )
    refuse(ordered.response.responses[0]?.partitions[0] ?? ordered.response)
    const election = { electionType: PREFERRED, topicPartitions: [{ topic, partitions: [partition] }], timeoutMs: 0 }
    const { response, offset } = await answer(() => broker.controller.electLeaders(election))
    refuse(response.replicaElectionResults[0]?.partitionResult[0] ?? response)
    await patience.until(`node ${leader} leads ${textOf(name)}, and all brokers know it`, () => {
      const { brokers } = this.#nodes
      const isFenced = (id: number) => newestImage(this.#nodes.running)?.brokers.get(id)?.fenced !== false
      const areTold = brokers.every(({ nodeId, image }) => image.offset >= offset || isFenced(nodeId))
      return (areTold && brokers.some(broker => broker.nodeId === leader && leads(broker, name))) || undefined
    })
  }

  /** Asks again while no controller is active: with Kafka's timing, an election takes longer than one request may. */
  async #answer<T>(broker: Broker, ask: () => Promise<T>, wait: { readonly what: string; readonly patience: Patience }): Promise<T> {
    for (;;) {
      const asked = ask()
      this.#unanswered.set(asked, broker)
      try {
        return await wait.patience.answer(
          wait.what,
          asked.finally(() => this.#unanswered.delete(asked)),
        )
      } catch (error) {
        if (!(error instanceof KafkaError && error.code === REQUEST_TIMED_OUT)) throw error
      }
    }
  }

  #areAnswered(): boolean {
    const { brokers } = this.#nodes
    return ![...this.#unanswered.values()].some(broker => brokers.includes(broker))
  }

  #runs(id: number): boolean {
    return this.#nodes.node(id).state === 'running'
  }
}

function leads({ image, replicas }: Broker, { topic, partition }: PartitionName): boolean {
  const found = image.topics.get(topic)
  return found !== undefined && typeof replicas.leaderOf(found, partition) !== 'number'
}

function textOf({ topic, partition }: PartitionName): string {
  return `${plainText(topic)}-${partition}`
}
