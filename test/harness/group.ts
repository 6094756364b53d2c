// A consumer group on one topic, as its members (member.ts) report it.
import { assertNoAnomalies, checkGroup, type GroupEvidence } from './history.ts'
import { Member, type MemberCommand, type MemberEvent } from './member.ts'
import { type Condition, until } from './until.ts'
import { longestGapMs } from './writer.ts'

export interface GroupOptions extends Pick<GroupEvidence, 'topic' | 'keepsPosition'> {
  readonly partitions: number
  /** The limit of each wait. */
  readonly timeoutMs: number
  /** For clients that do not report assignments, or return records of revoked partitions. Only skipped records can be found then. */
  readonly checksOnlySkips?: boolean | undefined
}

/** By partition. */
type EndOffsets = ReadonlyMap<number, number>

export class Group implements AsyncDisposable {
  readonly #options: GroupOptions
  /** Also those that have left. */
  readonly #members: Member[] = []

  constructor(options: GroupOptions) {
    this.#options = options
  }

  /** The members that were not stopped, the oldest first. */
  get members(): Member[] {
    return this.#members.filter(({ isStopped }) => !isStopped)
  }

  /** @param name  unique in the group */
  join(name: string, command: MemberCommand): Member {
    const member = new Member(name, command)
    this.#members.push(member)
    return member
  }

  until<T>(what: string, condition: Condition<T>): Promise<T> {
    return until(what, condition, { timeoutMs: this.#options.timeoutMs, everyMs: 50, running: this.members })
  }

  /** Waits until each member owns a partition, and each partition has exactly one owner. */
  async untilBalanced(): Promise<void> {
    const { partitions } = this.#options
    await this.until(`${this.members.length} members share ${partitions} partitions`, () => {
      const owned = this.members.flatMap(member => [...member.owned])
      return owned.length === partitions && new Set(owned).size === partitions && this.members.every(member => member.owned.size > 0)
    })
  }

  /** Waits until the group has got the last record of each partition. `verify` finds those that it skipped. */
  async untilConsumed(endOffsets: EndOffsets): Promise<void> {
    await this.until(`the group reaches the end offsets ${JSON.stringify([...endOffsets])}`, () => {
      const records = this.#records()
      return [...endOffsets].every(([partition, end]) => end === 0 || records.some(r => r.partition === partition && r.offset >= end - 1))
    })
  }

  /** @param sinceMs  one of the commits must come after this wall-clock time */
  async untilCommitted(endOffsets: EndOffsets, sinceMs = 0): Promise<void> {
    await this.until(`the group commits the end offsets ${JSON.stringify([...endOffsets])}`, () => {
      const commits = this.#members.flatMap(member => [...member.committed])
      const isAtEnd = [...endOffsets].every(([partition, end]) => commits.some(([each, { offset }]) => each === partition && offset >= end))
      return isAtEnd && commits.some(([, { at }]) => at > sinceMs)
    })
  }

  /** The longest time in which a partition was not consumed. */
  longestGapMs(sinceMs: number): number {
    const records = this.#records().sort((a, b) => a.at - b.at)
    return longestGapMs(records, ({ partition }) => partition, sinceMs)
  }

  /** Call it when nothing is written any more. @returns the number of records that were consumed again @throws Error with the anomalies */
  async verify(endOffsets: EndOffsets): Promise<number> {
    await this.untilConsumed(endOffsets)
    const anomalies = checkGroup({ ...this.#options, members: this.#members, endOffsets })
    assertNoAnomalies(anomalies.filter(({ kind }) => !this.#options.checksOnlySkips || kind === 'unseen'))
    return this.#records().length - [...endOffsets.values()].reduce((sum, end) => sum + end, 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#members.map(member => member.kill()))
  }

  #records(): Extract<MemberEvent, { kind: 'record' }>[] {
    return this.#members.flatMap(({ events }) => events.filter(event => event.kind === 'record'))
  }
}
