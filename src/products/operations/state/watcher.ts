// Builds the state of a live cluster again and again, while somebody views it. It is a client with the rights of its user, and works
// with Ottla and with Apache Kafka. `ask/` has the requests of one poll, and `build/` makes the state of their answers.
import type { Kafka } from '../../../client/kafka.ts'
import { type NetworkEnv, sleep, type Timer } from '../../../env/env.ts'
import { STANDSTILL_MS } from '../why/rhythm.ts'
import { Brokers } from './ask/brokers.ts'
import type { ReadLimits } from './ask/records.ts'
import { maybeListEarly, pollCluster } from './ask/round.ts'
import { noRows } from './build/row-index.ts'
import { nextState } from './build/state.ts'
import type { ClusterState, ClusterWatcher, Focus, Viewer } from './cluster-state.ts'
import { type ClusterFacts, noFacts } from './facts.ts'

export interface WatchOptions {
  /** True: of other topics and groups than those in focus only the names are asked for, and the focus is read more deeply. */
  readonly isFocusOnly?: boolean
  /** The time for which an offset must rest before its member is suspected, in milliseconds. Default: 10 s. */
  readonly standstillMs?: number
  /** From the beginning of one poll to that of the next. Default: 750 ms. */
  readonly pollMs?: number
  /** The polls of this time cover all topics and groups. Default: 27 s. */
  readonly cycleMs?: number
}

type Env = Pick<NetworkEnv, 'clock' | 'logger'>

interface View {
  focus: Focus
  readonly onState: (state: ClusterState) => void
  /** Only a call of `state` has it. Called if the watcher closes, or fails by a bug. */
  readonly onError?: (error: Error) => void
}

/** A poll that has ended. */
interface Polled {
  readonly state: ClusterState
  readonly focus: Focus
  /** By the monotonic clock. */
  readonly startedMs: number
  readonly reason: Reason
}

/** `focus`: a poll comes early because the focus has new names, and `lists` because long lists are soon due. */
type Reason = 'time' | 'focus' | 'lists'

/** With the time of a poll, the focus of a state is at most 1 s old. */
const POLL_EVERY_MS = 750
const CYCLE_MS = 27_000
/** A new focus is polled sooner, but not with each key of a search. */
const LEAST_PAUSE_MS = 50
/** After a longer pause all facts are too old to be shown. */
const STALE_MS = 8000
/** The connections stay open for so long after the last poll, for the next page or the next call of a script. */
const LINGER_MS = 30_000
const MOST_IN_FOCUS = 200
const NO_FOCUS: Focus = { topics: [], groups: [] }
const TOPIC_NAME = /^[\w.-]{1,249}$/

const MIB = 1024 * 1024
const REPEATED_READS: ReadLimits = { bytes: MIB, backlogs: 64, groupLogs: 8, historyRecords: 5000, lastRecords: 8 }
const DEEP_READS: ReadLimits = { bytes: 32 * MIB, backlogs: 1000, groupLogs: 50, historyRecords: 100_000, lastRecords: 0 }

/** Opens no connection before the first viewer comes. */
export function watchCluster(
  env: Env,
  kafka: Pick<Kafka, 'openCluster'>,
  options: WatchOptions = {},
): ClusterWatcher & { readonly facts: ClusterFacts } {
  return new Watcher(env, kafka, options)
}

class Watcher implements ClusterWatcher {
  readonly #env: Env
  readonly #kafka: Pick<Kafka, 'openCluster'>
  readonly #options: WatchOptions
  readonly #views = new Set<View>()
  #facts = noFacts()
  #index = noRows()
  #brokers: Brokers | undefined
  #last: Polled | undefined
  #phase: 'resting' | 'polling' | 'closed' = 'resting'
  /** While resting: until the next poll, or until the connections are closed. */
  #timer: Timer | undefined

  constructor(env: Env, kafka: Pick<Kafka, 'openCluster'>, options: WatchOptions) {
    this.#env = env
    this.#kafka = kafka
    this.#options = options
  }

  /** The facts behind the last state. The next poll changes them. */
  get facts(): ClusterFacts {
    return this.#facts
  }

  view(focus: Focus, onState: (state: ClusterState) => void): Viewer {
    const view = { focus: limited(focus), onState }
    const fresh = this.#fresh(NO_FOCUS)
    if (fresh !== undefined) this.#env.clock.turn(() => this.#views.has(view) && this.#last?.state === fresh && onState(fresh))
    return this.#add(view)
  }

  state(given: Focus = NO_FOCUS): Promise<ClusterState> {
    const focus = limited(given)
    const fresh = this.#fresh(focus)
    if (fresh !== undefined) return Promise.resolve(fresh)
    return new Promise((resolve, reject) => {
      if (this.#phase === 'closed') return reject(closedError())
      const settle = (act: () => void) => {
        viewer.close()
        act()
      }
      const onState = (state: ClusterState) => covers(this.#last!.focus, focus) && settle(() => resolve(state))
      const viewer = this.#add({ focus, onState, onError: error => settle(() => reject(error)) })
    })
  }

  async close(): Promise<void> {
    this.#phase = 'closed'
    this.#timer?.cancel()
    this.#brokers?.close()
    for (const { onError } of [...this.#views]) onError?.(closedError())
    this.#views.clear()
  }

  #add(view: View): Viewer {
    this.#views.add(view)
    this.#plan()
    return {
      setFocus: focus => {
        view.focus = limited(focus)
        this.#plan()
      },
      close: () => {
        if (this.#views.delete(view)) this.#plan()
      },
    }
  }

  #fresh(focus: Focus): ClusterState | undefined {
    const last = this.#last
    return last !== undefined && this.#sinceLastMs() < POLL_EVERY_MS && covers(last.focus, focus) ? last.state : undefined
  }

  #sinceLastMs(): number {
    return this.#env.clock.now() - (this.#last?.startedMs ?? Number.NEGATIVE_INFINITY)
  }

  #focus(): Focus {
    const all = (kind: keyof Focus) => [...new Set([...this.#views].flatMap(({ focus }) => focus[kind]))]
    return { topics: all('topics'), groups: all('groups') }
  }

  #plan(): void {
    if (this.#phase !== 'resting') return
    const { clock } = this.#env
    this.#timer?.cancel()
    if (this.#views.size === 0) {
      this.#timer = clock.setTimer(LINGER_MS, () => {
        this.#brokers?.close()
        this.#brokers = undefined
      })
      return
    }
    const reason = this.#nextReason()
    const pauseMs = reason === 'time' ? (this.#options.pollMs ?? POLL_EVERY_MS) : LEAST_PAUSE_MS
    this.#timer = clock.setTimer(Math.max(0, pauseMs - this.#sinceLastMs()), () => void this.#run(reason))
  }

  #nextReason(): Reason {
    const last = this.#last
    if (last === undefined) return 'time'
    // Each state may bring new rows into a sorted list, and so a new focus. Only a call of `state` may hurry two polls in a row.
    const mayHurry = ({ onError }: View) => last.reason !== 'focus' || onError !== undefined
    if ([...this.#views].some(view => mayHurry(view) && !covers(last.focus, view.focus))) return 'focus'
    return last.reason !== 'lists' && maybeListEarly(this.#facts, last.state.builtAt + POLL_EVERY_MS) ? 'lists' : 'time'
  }

  async #run(reason: Reason): Promise<void> {
    this.#phase = 'polling'
    try {
      const state = await this.#poll(reason)
      for (const view of [...this.#views]) if (this.#views.has(view)) view.onState(state)
    } catch (error) {
      // The console runs inside a broker, which a bug here must not stop. The next poll begins anew.
      this.#env.logger.log('error', 'failed to build the state of the cluster', { reason: (error as Error).stack ?? String(error) })
      for (const { onError } of [...this.#views]) onError?.(error as Error)
      this.#brokers?.close()
      this.#brokers = this.#last = undefined
      this.#facts = noFacts()
      this.#index = noRows()
      await sleep(this.#env.clock, POLL_EVERY_MS)
    }
    if (this.#phase === 'polling') this.#phase = 'resting'
    this.#plan()
  }

  async #poll(reason: Reason): Promise<ClusterState> {
    const { clock } = this.#env
    const { isFocusOnly = false, standstillMs = STANDSTILL_MS, pollMs = 0, cycleMs = CYCLE_MS } = this.#options
    const [focus, startedMs] = [this.#focus(), clock.now()]
    const before = this.#last?.state
    const isAfterPause =
      before === undefined || Math.abs(clock.wallTime() - before.builtAt) > STALE_MS + pollMs || before.parts.nodes.problem !== null
    this.#brokers ??= new Brokers(clock, this.#kafka.openCluster({}), this.#facts.brokers)
    const changed = await pollCluster(this.#brokers, this.#facts, {
      at: clock.wallTime(),
      focus,
      share: isFocusOnly ? 0 : Math.min(1, this.#sinceLastMs() / cycleMs),
      isAfterPause,
      // Not twice in a row, or a script that describes one topic after the other would keep the rest unseen.
      isAwaited: isAfterPause || (reason !== 'time' && this.#last?.reason === 'time'),
      limits: isFocusOnly ? DEEP_READS : REPEATED_READS,
    })
    const state = nextState(before, this.#facts, this.#index, { ...changed, now: clock.wallTime(), standstillMs })
    this.#last = { state, focus, startedMs, reason }
    return state
  }
}

function limited({ topics, groups }: Focus): Focus {
  return { topics: topics.filter(name => TOPIC_NAME.test(name)).slice(0, MOST_IN_FOCUS), groups: groups.slice(0, MOST_IN_FOCUS) }
}

function covers(outer: Focus, inner: Focus): boolean {
  const has = (kind: keyof Focus) => {
    const names = new Set(outer[kind])
    return inner[kind].every(name => names.has(name))
  }
  return has('topics') && has('groups')
}

function closedError(): Error {
  return new Error('the watcher is closed')
}
