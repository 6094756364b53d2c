// The experiments for the servers behind `--proxy`, for the table in experiments.ts.
// The proxy cannot tell a read from a write or a commit. So a fault hits the first request of one input, then the second of another.
import { some } from '../../../util/words.ts'
import type { Fault, Operation } from '../dependencies/dependency.ts'
import { DEPENDENCIES } from '../dependencies/kinds.ts'
import { POSITIONS, requestSubject } from '../dependencies/tcp/requests.ts'
import { beginBacklog, commitWaitMs, killWhileHeld, patienceMs, returnsToWork } from './aiming.ts'
import { CUT, type Rule } from './connections.ts'
import { heal, NEXT_TARGET_MS, type Run } from './dependency-faults.ts'
import type { Profile } from './profile.ts'
import type { Supervised } from './supervisor.ts'
import { type Testbed, Undecided } from './testbed.ts'

/** One fault of an experiment. It lets `skips` requests with this subject pass, and hits the next. */
interface Turn {
  readonly server: string
  readonly subject: string
  readonly skips: number
}

interface Hit extends Turn {
  readonly request: NonNullable<Operation['request']>
  readonly sender: Supervised
}

interface Injected {
  readonly fault: Fault
  /** Decides on the further operations at the same server. */
  readonly rule?: Rule
  /** Ends a fault that lasts. */
  lift?(): Promise<void>
}

/** Number of faults at requests that belong to no input. */
const TURNS_BY_TIME = 4
/** An outage is long, so it hits only a first request, which may be a read, and a second one. */
const OUTAGE_TURNS = 2

/** Other requests pass. If they failed too, a program could exit at one of them, and get the record that it has skipped again. */
const cutAttempts = (ms: number): Run =>
  atEachRequest('write', (testbed, { subject, request: { ids, checksum } }) => {
    testbed.log.note({ type: 'fault', kind: 'proxy', text: `the connection is cut on each attempt at ${subject}`, isCut: true })
    const isAttempt = ({ step, request }: Operation) =>
      step === 'write' && (ids.length === 0 ? request!.checksum === checksum : request!.ids.some(id => ids.includes(id)))
    return { fault: CUT, rule: each => (isAttempt(each) ? CUT : undefined), lift: () => healAfter(testbed, ms) }
  })

const loseResponse: Run = atEachRequest('after commit', ({ log, nowMs }, { subject }) => {
  log.note({ type: 'fault', kind: 'proxy', text: `the connection is cut before the response to ${subject}`, untilMs: nowMs(), isCut: true })
  return { fault: CUT }
})

const killAfterRequest: Run = atEachRequest('after commit', ({ supervisor }, { sender }) => {
  supervisor.kill(sender)
  return { fault: CUT }
})

const killWhileRequestHangs: Run = atEachRequest('write', (testbed, { request: { ids }, sender }, profile) => {
  const backlog = beginBacklog(testbed, profile)
  const { promise: until, resolve: release } = Promise.withResolvers<void>()
  const fault: Fault = { type: 'hang', until }
  testbed.log.note({ type: 'fault', kind: 'proxy', text: DEPENDENCIES.proxy.hanging })
  const held = {
    senders: [sender],
    waiting: () => [...testbed.ledger.tally.inputs.filter(({ id }) => ids.includes(id)), ...backlog.waiting()],
    lift() {
      heal(testbed, 'proxy')
      backlog.end()
      release()
    },
  }
  return { fault, rule: ({ step }) => (step === 'write' ? fault : undefined), lift: () => killWhileHeld(testbed, profile, held) }
})

const stopServer = (ms: number): Run =>
  atEachRequest(
    'write',
    (testbed, { server }) => {
      testbed.log.note({ type: 'fault', kind: 'proxy', text: `the server of $${server} is down`, isCut: true })
      testbed.connections.cutAll('proxy', server)
      return { fault: CUT, rule: () => CUT, lift: () => healAfter(testbed, ms) }
    },
    OUTAGE_TURNS,
  )

const OF_PROXY = { dependency: 'proxy', needs: [] } as const

export const PROXY_EXPERIMENTS = {
  // redis-py tries a request for about 4 s.
  'proxy-request-cut': { title: 'each attempt of a request is cut for 8 s', ...OF_PROXY, run: cutAttempts(8000) },
  'proxy-response-lost': { title: 'a request arrives, and its response is lost', ...OF_PROXY, run: loseResponse },
  'kill-after-proxy-request': { title: 'killed after a request to its server', ...OF_PROXY, run: killAfterRequest },
  'proxy-request-hangs': { title: 'killed while a request to its server hangs', ...OF_PROXY, run: killWhileRequestHangs },
  // ioredis gives a request up after 11 s of an outage in version 5, and after 74 s in version 6. MongoDB's drivers wait 30 s.
  'proxy-outage': { title: 'its server is down for 15 s', ...OF_PROXY, run: stopServer(15_000) },
  'proxy-long-outage': { title: 'its server is down for 90 s', ...OF_PROXY, isFor: () => false, run: stopServer(90_000) },
}

async function healAfter(testbed: Testbed, ms: number): Promise<void> {
  await testbed.wait('the end of the fault', ms)
  heal(testbed, 'proxy')
}

/**
 * A program that does not return between two turns is left to the verdict.
 * @param inject  acts while the request or its response waits
 * @param mostTurns  for each server
 */
function atEachRequest(
  step: Operation['step'],
  inject: (testbed: Testbed, hit: Hit, profile: Profile) => Injected,
  mostTurns?: number,
): Run {
  return async (testbed, profile) => {
    const { proxies = [], hasCheck } = testbed.settings
    const turns = proxies.flatMap(server => turnsAt(server, profile).slice(0, mostTurns))
    const spared: string[] = []
    for (const [index, turn] of turns.entries()) {
      if (index > 0 && !(await getsPastFault(testbed, profile))) break
      const fired = setRule(testbed, step, turn, hit => inject(testbed, hit, profile))
      const injected = await (turn.server === turns[index - 1]?.server
        ? testbed.until(turn.subject, NEXT_TARGET_MS + 2 * profile.latencyMs, fired)
        : testbed.must(turn.subject, patienceMs(profile), fired))
      if (injected === undefined) spared.push(turn.subject)
      await injected?.lift?.()
      testbed.connections.rules.delete('proxy')
    }
    const blind = proxies.filter(server => !profile.targets.proxy.includes(requestSubject(server, 1))).map(server => `$${server}`)
    const remarks = [
      blind.length > 0 && `the fault was triggered by time, because no id appears in the requests to ${some(blind)}`,
      spared.length > 0 && `the fault has not hit ${some([...new Set(spared)], 3)}`,
      !hasCheck && 'without --check, the data on that server is not judged',
    ]
    return remarks.filter(Boolean).join('; ')
  }
}

/** Without a commit between two faults, a restart at the second would make up for a loss at the first. */
async function getsPastFault(testbed: Testbed, profile: Profile): Promise<boolean> {
  const earlier = testbed.ledger.tally.inputs.slice()
  if (!(await returnsToWork(testbed, profile))) return false
  if (profile.commitMs !== undefined)
    await testbed.until('its next commit', commitWaitMs(profile), () => earlier.every(testbed.isCommitted))
  return true
}

/** @throws Undecided if the program's work does not pass the proxy */
function turnsAt(server: string, { targets }: Profile): Turn[] {
  const turns = [
    ...Array.from({ length: POSITIONS }, (_, i) => ({ server, subject: requestSubject(server, i + 1), skips: 0 })),
    ...Array.from({ length: TURNS_BY_TIME }, (_, skips) => ({ server, subject: requestSubject(server), skips })),
  ].filter(({ subject }) => targets.proxy.includes(subject))
  if (turns.length > 0) return turns
  throw new Undecided(
    `its requests do not pass through the proxy of $${server}. It may take its address from elsewhere, or its driver may follow the ` +
      'addresses of a cluster (for MongoDB, add directConnection=true). If it sends batches, turn TLS and compression off',
  )
}

/** @returns a function that tells whether the fault has hit */
function setRule(
  { connections }: Testbed,
  step: Operation['step'],
  turn: Turn,
  inject: (hit: Hit) => Injected,
): () => Injected | undefined {
  let injected: Injected | undefined
  let { skips } = turn
  connections.rules.set('proxy', (operation, sender) => {
    if (operation.server !== turn.server) return undefined
    if (injected !== undefined) return injected.rule?.(operation, sender)
    if (operation.step !== step || !operation.subjects.includes(turn.subject) || sender.state !== 'running' || skips-- > 0) return undefined
    injected = inject({ ...turn, request: operation.request!, sender })
    return injected.fault
  })
  return () => injected
}
