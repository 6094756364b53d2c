// The faults of Postgres and of HTTP services, for the table in experiments.ts.
// A program may handle the failure of one write and not that of the next, so most faults hit each of its usual writes in turn.

import { some } from '../../../util/words.ts'
import type { DependencyKind, Fault, Operation } from '../dependencies/dependency.ts'
import { DEPENDENCIES } from '../dependencies/kinds.ts'
import { beginBacklog, commitWaitMs, killWhileHeld, MOMENT_MS, patienceMs, type Refused, returnsToWork } from './aiming.ts'
import { CUT, type Rule } from './connections.ts'
import type { Profile } from './profile.ts'
import { isGone, type Supervised } from './supervisor.ts'
import type { Sent } from './tally.ts'
import type { Testbed } from './testbed.ts'

export type Run = (testbed: Testbed, profile: Profile) => Promise<string | undefined>
type CommitStep = 'before commit' | 'after commit'

interface Refusal {
  readonly kind: DependencyKind
  readonly fault: Fault
  readonly text: string
}

/** As after a failover, when the address still leads to the old primary. */
export const READ_ONLY: Refusal = {
  kind: 'postgres',
  fault: { type: 'error', code: '25006', text: 'cannot execute this statement in a read-only transaction' },
  text: 'the database refuses',
}
export const UNAVAILABLE: Refusal = {
  kind: 'http',
  fault: { type: 'error', code: '503', text: 'Service Unavailable' },
  text: 'the service responds with 503 to',
}
const DEADLOCK: Fault = { type: 'error', code: '40P01', text: 'deadlock detected' }
const STARTING: Fault = { type: 'error', code: '57P03', text: 'the database system is starting up' }

/** Number of writes that one experiment aims at, at most. */
const MOST_TURNS = 10
/** Time for which Ottla waits for a further kind of write, beside the program's own pace. */
export const NEXT_TARGET_MS = 5000
/** Time after which a call without a response is cut, as a gateway would do. */
const NO_RESPONSE_MS = 10_000
/** Number of attempts that a refusal outlasts. Spring Kafka skips a record after ten. */
const ATTEMPTS = 10
const LONGEST_REFUSAL_MS = 60_000

interface Aim {
  readonly kind: DependencyKind
  readonly step: Operation['step']
  /** True if another fault has hit already, so that the experiment has a verdict even if this one misses. */
  readonly isAfterFault?: true
  /** Acts while the operation waits. It may set a rule for the time after it. */
  inject(target: string, sender: Supervised, operation: Operation): Fault
  /** Ends a fault that lasts. */
  lift?(): Promise<void>
}

/** The refusal lasts longer than `ms` for a slow program, which would otherwise pass only because it had attempts left. */
export const refuseFor =
  (ms: number, { kind, fault, text }: Refusal): Run =>
  (testbed, profile) => {
    let refused: Supervised[] = []
    return atEachTarget(testbed, profile, {
      kind,
      step: 'write',
      inject(target, first) {
        testbed.log.note({ type: 'fault', kind, text: `${text} ${target}` })
        refused = [first]
        // The first turn refuses all writes, those to a table of dead letters too. Later turns let the earlier writes of an input pass.
        const isFirst = kind === 'postgres' && target === profile.targets[kind][0]
        testbed.connections.rules.set(kind, ({ step, subjects }, sender) => {
          if (step !== 'write' || !(isFirst || subjects.includes(target))) return undefined
          refused.push(sender)
          return fault
        })
        return fault
      },
      async lift() {
        await testbed.wait('the end of the fault', ms)
        const limitMs = Math.min(ATTEMPTS * profile.latencyMs, LONGEST_REFUSAL_MS) - ms
        // A consumer may retry the records of its partitions in turn.
        const count = ATTEMPTS * testbed.flow.partitions.length
        await testbed.until('its further attempts', limitMs, () => refused.length >= count || isGone(refused[0]!))
        heal(testbed, kind)
      },
    })
  }

export const deadlock: Run = (testbed, profile) =>
  atEachTarget(testbed, profile, {
    kind: 'postgres',
    step: 'write',
    inject(target) {
      testbed.log.note({ type: 'fault', kind: 'postgres', text: `${target} meets a deadlock`, untilMs: testbed.nowMs() })
      return DEADLOCK
    },
  })

export const cutAt =
  (kind: DependencyKind, step: CommitStep): Run =>
  (testbed, profile) =>
    atEachTarget(testbed, profile, {
      kind,
      step,
      inject(target) {
        const when = kind === 'http' ? 'before the response to' : step === 'before commit' ? 'before the commit of' : 'after the commit of'
        testbed.log.note({ type: 'fault', kind, text: `the connection is cut ${when} ${target}`, untilMs: testbed.nowMs(), isCut: true })
        return CUT
      },
    })

export const killAt =
  (step: CommitStep): Run =>
  (testbed, profile) =>
    atEachTarget(testbed, profile, {
      kind: 'postgres',
      step,
      inject(_, sender) {
        testbed.supervisor.kill(sender)
        return CUT
      },
    })

/** It begins at a write, so that a program with rare batches meets it too. */
export const stopDatabase =
  (ms: number): Run =>
  async (testbed, profile) => {
    const { log, connections } = testbed
    const [target] = profile.targets.postgres
    const inject = () => {
      log.note({ type: 'fault', kind: 'postgres', text: 'the database is down', isCut: true })
      connections.rules.set('postgres', ({ step }) => (step === 'connect' ? STARTING : CUT))
      connections.cutAll('postgres')
      return CUT
    }
    if (target === undefined) inject()
    else
      await testbed.must(`its next ${target}`, patienceMs(profile), setRule(testbed, target, { kind: 'postgres', step: 'write', inject }))
    await testbed.wait('the end of the fault', ms)
    heal(testbed, 'postgres')
    return undefined
  }

/** While all writes hang, a program stops at the first one that it awaits. So each of several writes also hangs alone. */
export async function killWhileWriteHangs(testbed: Testbed, profile: Profile): Promise<string | undefined> {
  await killWhileHeld(testbed, profile, holdOperations(testbed, profile, 'postgres'))
  if (profile.targets.postgres.length < 2 || !(await returnsToWork(testbed, profile))) return undefined
  return atEachTarget(testbed, profile, holdOne(testbed, profile))
}

/** The program is killed only if it commits or accepts the input meanwhile. */
function holdOne(testbed: Testbed, profile: Profile): Aim {
  const kind = 'postgres'
  let held: { readonly sender: Supervised; readonly ids: readonly string[]; readonly sinceMs: number; release(): void }
  const hasMovedOn = () => {
    const { inputs } = testbed.ledger.tally
    const isPassed = (input: Sent) => input.place === undefined || testbed.isCommitted(input)
    if (held.ids.length > 0) return inputs.some(input => held.ids.includes(input.id) && isPassed(input))
    // A write without ids may belong to any input so far.
    return inputs.some(({ sentMs }) => sentMs > held.sinceMs) && inputs.every(input => input.sentMs > held.sinceMs || isPassed(input))
  }
  return {
    kind,
    step: 'write',
    isAfterFault: true,
    inject(target, sender, { ids = [] }) {
      testbed.log.note({ type: 'fault', kind, text: `one ${target} hangs` })
      return { type: 'hang', until: new Promise(release => (held = { sender, ids, sinceMs: testbed.nowMs(), release })) }
    },
    async lift() {
      const { end } = beginBacklog(testbed, profile)
      const waitMs = 1.25 * (profile.commitMs ?? profile.latencyMs) + 2 * MOMENT_MS
      if (await testbed.until('its next commit', waitMs, hasMovedOn)) testbed.supervisor.kill(held.sender)
      heal(testbed, kind)
      end()
      held.release()
    },
  }
}

/** A program that commits meanwhile is killed, because it may have left the call to another thread. */
export async function leaveWithoutResponse(testbed: Testbed, profile: Profile): Promise<undefined> {
  const held = holdOperations(testbed, profile, 'http')
  await testbed.must('its next call', patienceMs(profile), () => held.senders[0])
  const hasMovedOn = () => held.waiting().some(testbed.isCommitted)
  if (await testbed.until('its timeout', Math.max(NO_RESPONSE_MS, commitWaitMs(profile)), hasMovedOn))
    for (const sender of held.senders) testbed.supervisor.kill(sender)
  testbed.connections.cutAll('http')
  held.lift()
}

/** No write reaches the dependency until `lift`. */
function holdOperations(testbed: Testbed, profile: Profile, kind: DependencyKind): Refused {
  const senders: Supervised[] = []
  const { waiting, end } = beginBacklog(testbed, profile)
  const { promise: until, resolve: release } = Promise.withResolvers<void>()
  testbed.log.note({ type: 'fault', kind, text: DEPENDENCIES[kind].hanging })
  testbed.connections.rules.set(kind, ({ step }, sender) => {
    if (step !== 'write') return undefined
    senders.push(sender)
    return { type: 'hang', until }
  })
  return {
    senders,
    waiting,
    lift() {
      heal(testbed, kind)
      end()
      release()
    },
  }
}

/**
 * One commit covers all writes of its transaction. A program that does not return between two turns is left to the verdict.
 * @returns a remark on the writes that no fault has hit
 * @throws Undecided if it has hit none
 */
async function atEachTarget(testbed: Testbed, profile: Profile, aim: Aim): Promise<string | undefined> {
  const targets = profile.targets[aim.kind]
  const hits: Operation[] = []
  const isHit = (target: string) => hits.some(({ subjects }) => subjects.includes(target))
  let turn = 0
  for (const target of targets) {
    if (isHit(target)) continue
    if (++turn > MOST_TURNS || (hits.length > 0 && !(await returnsToWork(testbed, profile)))) break
    const [what, fired] = [`its next ${target}`, setRule(testbed, target, aim)]
    const hit = await (hits.length === 0 && !aim.isAfterFault
      ? testbed.must(what, patienceMs(profile), fired)
      : testbed.until(what, NEXT_TARGET_MS + 2 * profile.latencyMs, fired))
    if (hit !== undefined) {
      hits.push(hit)
      await aim.lift?.()
    }
    testbed.connections.rules.delete(aim.kind)
  }
  const spared = targets.filter(target => !isHit(target))
  return spared.length === 0 ? undefined : `the fault has not hit ${some(spared, 3)}`
}

/** Sets a rule that fires once. @returns a function that tells at which operation it has */
function setRule({ connections }: Testbed, target: string, { kind, step, inject }: Aim): () => Operation | undefined {
  let hit: Operation | undefined
  const rule: Rule = (operation, sender) => {
    if (operation.step !== step || operation.isIdle || !operation.subjects.includes(target) || sender.state !== 'running') return undefined
    connections.rules.delete(kind)
    hit = operation
    return inject(target, sender, operation)
  }
  connections.rules.set(kind, rule)
  return () => hit
}

export function heal({ connections, log }: Testbed, kind: DependencyKind): void {
  connections.rules.delete(kind)
  log.note({ type: 'healed', text: `${DEPENDENCIES[kind].server} works again` })
}
