// Ends what a dead or paused process holds in the coordinators, where Kafka would wait for a time limit. Only the wait is left out:
// - A member of a group is removed at once, as at the end of its session.
// - A static member of a dead process keeps its place until the successor has tried to take it. So a successor with the same instance id
//   gets Kafka's answer: the place in a classic group, UNRELEASED_INSTANCE_ID in a consumer group.
// - An open transaction of a dead process is aborted, as at its timeout, after the successor has had the time to fence it.
// - The transaction of a paused process stays open: whether that process can still commit it is the question of the experiment.
import { requestDirectly } from '../../../broker/direct-requests.ts'
import { InitProducerId } from '../../../protocol/api/22-init-producer-id.ts'
import type { Api } from '../../../protocol/schema.ts'
import type { ClusterView, GroupView } from '../../testing/fixtures/cluster-view.ts'
import { type Join, joinOf } from '../aims/idle-member.ts'
import { isGone, type Supervised } from './supervisor.ts'

/** Time that a successor has after its first attempt. Its other consumers and producers start in that time. */
export const SUCCESSOR_MS = 3000
const TRANSACTION_TIMEOUT_MS = 60_000
/** A process that sends one of these has set up its clients. */
const AT_WORK = ['InitProducerId', 'OffsetFetch', 'Fetch', 'ShareFetch']

interface Named {
  readonly groupId?: string
  readonly memberId?: string | null
  readonly transactionalId?: string | null
}

export class DeadSessions {
  /** The first join of each group, by group id. */
  readonly joins = new Map<string, Join>()
  /** By member id. */
  readonly #members = new Map<string, Supervised>()
  /** The process that has used each transactional id last. */
  readonly #transactions = new Map<string, Supervised>()
  /** The time of each process's first join, and of its first request of `AT_WORK`. */
  readonly #firsts = { join: new Map<Supervised, number>(), work: new Map<Supervised, number>() }
  readonly #nowMs: () => number

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** @returns a function for the answer, which may give the member its id */
  note(sender: Supervised, api: Api, request: unknown): (response: unknown) => void {
    const { groupId, transactionalId } = request as Named
    const join = joinOf({ api, request })
    if (join !== undefined && !this.joins.has(join.groupId)) this.joins.set(join.groupId, join)
    const firsts = join !== undefined ? this.#firsts.join : AT_WORK.includes(api.name) ? this.#firsts.work : undefined
    if (firsts?.has(sender) === false) firsts.set(sender, this.#nowMs())
    if (transactionalId) this.#transactions.set(transactionalId, sender)
    const noteMember = (message: unknown) => {
      const { memberId } = message as Named
      if (groupId !== undefined && memberId) this.#members.set(memberId, sender)
    }
    noteMember(request)
    return noteMember
  }

  /** True if the process has a member in this group. */
  isIn({ members }: GroupView, process: Supervised): boolean {
    return members.some(({ memberId }) => this.#members.get(memberId) === process)
  }

  /** To be called again and again. A coordinator that is away gets its orders at a later call. */
  end(view: ClusterView): void {
    if ([...this.#members.values()].some(each => isGone(each) || each.state === 'paused'))
      for (const group of view.groups()) this.#expel(view, group)
    for (const [transactionalId, owner] of this.#transactions)
      if (isGone(owner) && this.#hadChance(owner, this.#firsts.work)) this.#abort(view, transactionalId)
  }

  #expel(view: ClusterView, { groupId, members }: GroupView): void {
    const over = members.filter(({ memberId, groupInstanceId }) => {
      const owner = this.#members.get(memberId)
      if (owner === undefined || !isGone(owner)) return owner?.state === 'paused'
      return groupInstanceId === null || this.#hadChance(owner, this.#firsts.join)
    })
    if (over.length === 0) return
    const memberIds = over.map(({ memberId }) => memberId)
    void view.coordinatorOf(groupId)?.groups.ask(groupId, {
      decide: (shard, request, at) => shard.expel({ request, groupId, memberIds }, at),
      refused: errorCode => ({ errorCode }),
    })
  }

  /** A new producer with this id aborts the transaction and raises the epoch, as its timeout does. */
  #abort(view: ClusterView, transactionalId: string): void {
    for (const broker of view.brokers) {
      const described = broker.transactions?.describe(transactionalId)
      if (typeof described !== 'object' || described.status !== 'Ongoing') continue
      const newProducer = { producerId: -1, producerEpoch: -1, enable2Pc: false, keepPreparedTxn: false }
      // After a refusal the transaction is still open at the next call.
      requestDirectly(broker, InitProducerId, { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS, ...newProducer }).catch(
        () => {},
      )
    }
  }

  #hadChance(dead: Supervised, firsts: ReadonlyMap<Supervised, number>): boolean {
    return [...firsts].some(
      ([{ copy, startedMs }, atMs]) => copy === dead.copy && startedMs > dead.startedMs && this.#nowMs() - atMs >= SUCCESSOR_MS,
    )
  }
}
