// The `expect` of a simulation. node:test has none, and those of Vitest and Jest cannot wait in virtual time for the end of a fault.

import { AssertionError } from 'node:assert'
import { inspect, isDeepStrictEqual as isEqual } from 'node:util'
import type { SimWorld } from '../../../env/virtual/world.ts'
import {
  type Expectation,
  failureOf,
  hasCommitted,
  hasEachOnce,
  hasLag,
  hasRecords,
  nothingSeen,
} from '../../testing/fixtures/expectations.ts'
import type { KafkaMatchers } from '../../testing/fixtures/matchers.ts'
import type { TestKafka } from '../../testing/fixtures/test-kafka.ts'
import type { SimulatedKafka } from '../context.ts'
import type { Injector } from './injector.ts'
import { forCaller } from './kafka.ts'
import { type Absence, absencesAt, isAtRest, LONGEST_ABSENCE_MS, quietMs } from './rest.ts'
import { exactDuration } from './story.ts'
import type { UnsentCommits } from './unsent-commits.ts'

/** The matchers for values. They mean what they mean in Vitest and Jest. */
export interface ValueMatchers {
  toBe(expected: unknown): void
  /** As `toStrictEqual` of Vitest and Jest. */
  toEqual(expected: unknown): void
  toHaveLength(length: number): void
  toContain(item: unknown): void
  toBeGreaterThan(limit: number): void
  toBeGreaterThanOrEqual(limit: number): void
  toBeLessThan(limit: number): void
  toBeLessThanOrEqual(limit: number): void
  /** No item of the list is there twice. The message names those that are. */
  toHaveNoDuplicates(): void
}

/** Starts an expectation. Those about `kafka` wait until they hold, so `await` them. */
export interface Expect {
  /** It takes the type of 0.3.0 too, which has no schema registry. */
  (kafka: Omit<SimulatedKafka, 'schemaRegistry'>): KafkaMatchers<Promise<void>> & { readonly not: KafkaMatchers<Promise<void>> }
  /** @param message  begins the message of a failure */
  (actual: unknown, message?: string): ValueMatchers & { readonly not: ValueMatchers }
}

const FINGERPRINT_DEPTH = 3
/** Longer than all drawn faults of a run together. */
const PATIENCE_MS = 300_000

/** Returns whether the expectation holds, and the words after "to". */
type Rule = (actual: never, expected: never) => readonly [pass: boolean, wanted: string]

const RULES: Readonly<Record<keyof ValueMatchers, Rule>> = {
  toBe: (actual, expected) => [Object.is(actual, expected), `be ${text(expected)}`],
  toEqual: (actual, expected) => [isEqual(actual, expected), `equal ${text(expected)}${firstDifference(actual, expected)}`],
  toHaveLength: ({ length }: unknown[], expected) => [
    numberOf(length, 'the length') === numberOf(expected, 'the expected length'),
    `have a length of ${expected}, and it has ${length}`,
  ],
  toContain: (all: string | Iterable<never>, item) => [(typeof all === 'string' ? all : [...all]).includes(item), `contain ${text(item)}`],
  toBeGreaterThan: (actual, limit) => [numberOf(actual) > numberOf(limit, 'the limit'), `be greater than ${limit}`],
  toBeGreaterThanOrEqual: (actual, limit) => [numberOf(actual) >= numberOf(limit, 'the limit'), `be at least ${limit}`],
  toBeLessThan: (actual, limit) => [numberOf(actual) < numberOf(limit, 'the limit'), `be less than ${limit}`],
  toBeLessThanOrEqual: (actual, limit) => [numberOf(actual) <= numberOf(limit, 'the limit'), `be at most ${limit}`],
  toHaveNoDuplicates: (items: readonly unknown[]) => {
    const again = repeatedIn(items)
    return [again.length === 0, `have no duplicates${again.length === 0 ? '' : `, but it has ${text(again)} again`}`]
  },
}

export interface ExpectOptions {
  readonly faults: Pick<Injector, 'isCalm' | 'disturbances'>
  readonly unsent: UnsentCommits
  readonly world: Pick<SimWorld, 'now'>
  /** Called before a failed expectation is thrown, because a client would take it for a reason to try again. */
  readonly onFailure: (error: Error) => void
  /** Gets the virtual time that has passed in a wait for programs to come to rest. */
  readonly onRest: (ms: number) => void
  /** Has an entry for each expectation about `kafka` that still waits. */
  readonly waiting: Set<object>
}

export function expectOf(kafka: TestKafka, o: ExpectOptions): Expect {
  const expect = (actual: unknown, message?: string) => {
    const matchers = (isNot: boolean) =>
      actual === kafka ? kafkaMatchers(kafka, o, isNot) : valueMatchers(actual, message, { ...o, isNot })
    return { ...matchers(false), not: matchers(true) }
  }
  return expect as Expect
}

function valueMatchers(
  actual: unknown,
  prefix: string | undefined,
  { isNot, onFailure }: ExpectOptions & { isNot: boolean },
): ValueMatchers {
  const matchers = Object.entries(RULES).map(([name, rule]) => {
    const matcher = (expected: unknown) => {
      const [pass, wanted] = rule(actual as never, expected as never)
      const message = `${prefix === undefined ? 'Expected' : `${prefix}: expected`} ${text(actual)} ${isNot ? 'not ' : ''}to ${wanted}`
      if (pass !== isNot) return
      const error = new AssertionError({ message, stackStartFn: matcher })
      onFailure(error)
      throw error
    }
    return [name, matcher]
  })
  return Object.fromEntries(matchers)
}

function kafkaMatchers(kafka: TestKafka, o: ExpectOptions, isNot: boolean): KafkaMatchers<Promise<void>> {
  const { faults, unsent, waiting, onFailure } = o
  const comes = (expectation: Expectation, group?: string): Promise<string | undefined> => {
    const poll = async () => {
      const obstacle = faults.isCalm ? whyUnsteady(kafka, group) : 'a fault is in force, or a program is down'
      return obstacle === undefined ? expectation.poll() : nothingSeen(obstacle)
    }
    return failureOf(kafka, { ...expectation, poll }, isNot)
  }
  // "These records and no others" must still hold when the programs have come to rest.
  const stays = async (expectation: Expectation): Promise<string | undefined> => {
    const failure = await comes(expectation)
    if (isNot || failure !== undefined) return failure
    await waitForRest(kafka, o)
    const away = absencesAt(faults.disturbances, o.world.now).find(({ lastsMs }) => lastsMs > LONGEST_ABSENCE_MS)
    if (away !== undefined) return `Expected ${expectation.wanted}, but that cannot be checked: ${tooLong(away)}`
    return comes({ ...expectation, poll: async () => ({ ...(await expectation.poll()), isFinal: true }) })
  }
  // A test takes a group without lag for one that has done all its work. A lag above 0, and `not`, are about a moment.
  const finishes = async (expectation: Expectation, group: string): Promise<string | undefined> => {
    const failure = await comes(expectation, group)
    return failure ?? (!isNot && (await waitForAbsent(kafka, o)) ? comes(expectation, group) : undefined)
  }
  const noLag = (group: string): Expectation => {
    const expectation = hasLag(kafka, group, 0)
    const poll = async () => {
      const finding = await expectation.poll()
      const verdict = finding.holds === false && !isNot ? await unsent.explainLag(kafka.view, group) : undefined
      if (verdict === undefined) return finding
      return verdict === true
        ? { ...finding, holds: true }
        : { ...finding, seen: `${finding.seen}. It fetches from the end, and ${verdict}` }
    }
    return { ...expectation, poll }
  }
  const commits = async (expectation: Expectation, group: string): Promise<string | undefined> => {
    const failure = await comes(expectation)
    if (failure === undefined && !isNot && (await hasLag(kafka, group, 0).poll()).holds) await waitForAbsent(kafka, o)
    return failure
  }
  const judge = async (failure: Promise<string | undefined>): Promise<void> => {
    waiting.add(failure)
    const message = await failure.finally(() => waiting.delete(failure))
    if (message === undefined) return
    const error = new AssertionError({ message, stackStartFn: judge })
    onFailure(error)
    throw error
  }
  const holds = forCaller(judge)
  return {
    toHaveRecords: (topic, values) => holds(stays(hasRecords(kafka, topic, values, isEqual))),
    toHaveCommitted: (group, topic, offset) => holds(commits(hasCommitted(kafka, group, topic, offset), group)),
    toHaveLag: (group, lag) => holds(lag === 0 ? finishes(noLag(group), group) : comes(hasLag(kafka, group, lag), group)),
    toHaveEachOnce: (topic, values, by = value => value) => holds(stays(hasEachOnce(kafka, topic, values, { by, equals: isEqual }))),
  }
}

/** Waits until no more records are to be expected. If faults come without end, it waits for `PATIENCE_MS`. */
async function waitForRest(kafka: TestKafka, o: ExpectOptions): Promise<void> {
  const { faults, world } = o
  const sinceFaultMs = () => quietMs(faults.disturbances, { now: world.now, timeoutMs: kafka.timeoutMs })
  const limitMs = Math.max(0, -sinceFaultMs()) + Math.max(kafka.timeoutMs, PATIENCE_MS)
  await rest(kafka, o, limitMs, async waitedMs => faults.isCalm && (await isAtRest(kafka.view, { waitedMs, sinceFaultMs: sinceFaultMs() })))
  await waitForAbsent(kafka, o)
}

/** Waits until the processes that are paused or cut off have come back, and have had time to act. @returns false if there are none */
async function waitForAbsent(kafka: TestKafka, o: ExpectOptions): Promise<boolean> {
  const absent = () => absencesAt(o.faults.disturbances, o.world.now).filter(({ lastsMs }) => lastsMs <= LONGEST_ABSENCE_MS)
  const restMs = Math.max(...absent().map(each => each.restMs))
  if (restMs > 0) await rest(kafka, o, restMs + PATIENCE_MS, async () => absent().length === 0)
  return restMs > 0
}

/** The test has not asked for this wait, so its time limits do not apply. */
async function rest(kafka: TestKafka, o: ExpectOptions, timeoutMs: number, isOver: (waitedMs: number) => Promise<boolean>): Promise<void> {
  const { world, onRest } = o
  const since = world.now
  let polledAt = since
  await kafka.wait({ timeoutMs }, async () => {
    onRest(world.now - polledAt)
    polledAt = world.now
    return (await isOver(world.now - since)) || undefined
  })
}

function tooLong({ type, target, lastsMs }: Absence): string {
  const fact = `${target} may write when its ${type} of ${exactDuration(lastsMs)} is over, and a matcher waits for an hour at most`
  return `${fact}. Shorten the ${type}, or give \`ms: Infinity\` for a process that never comes back`
}

/** During an election or a rebalance, programs are about to do more work. */
function whyUnsteady({ view }: TestKafka, groupId: string | undefined): string | undefined {
  const leaderless = view.topics().find(topic => topic.partitions.some((_, partition) => view.range(topic, partition) === undefined))
  if (leaderless !== undefined) return `a partition of ${leaderless.name} has no leader`
  const group = groupId === undefined ? undefined : view.group(groupId)
  if (group === undefined) return undefined
  const reads = group.members.some(({ assignment }) => assignment.length > 0)
  const isSteady = group.state === 'Stable' ? reads : group.state === 'Empty'
  return isSteady ? undefined : `group ${groupId} is ${group.state}${reads ? '' : ', and reads no partition'}`
}

/** Compares only items with the same fingerprint, so that a long list takes no longer than to read it. */
function repeatedIn(items: readonly unknown[]): unknown[] {
  const seen = new Map<string, unknown[]>()
  return items.filter(item => {
    const key = fingerprintOf(item, FINGERPRINT_DEPTH)
    const alike = seen.get(key) ?? []
    if (alike.some(other => isEqual(other, item))) return true
    seen.set(key, alike)
    alike.push(item)
    return false
  })
}

/** Equal values have the same one. */
function fingerprintOf(value: unknown, depth: number): string {
  if (typeof value !== 'object' || value === null) return String(value)
  if (depth === 0) return ''
  if (Buffer.isBuffer(value)) return value.toString('latin1')
  return String(
    Object.entries(value)
      .map(([name, item]) => `${name}:${fingerprintOf(item, depth - 1)}`)
      .sort(),
  )
}

function numberOf(value: unknown, name = 'the value'): number | bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return value
  throw new TypeError(`expect: ${name} must be a number, not ${text(value)}`)
}

function firstDifference(actual: unknown, expected: unknown): string {
  if (!Array.isArray(actual) || !Array.isArray(expected)) return ''
  const index = [...actual, undefined].findIndex((item, at) => at >= expected.length || !isEqual(item, expected[at]))
  return `; at index ${index} it has ${text(actual[index])} in place of ${text(expected[index])}`
}

function text(value: unknown): string {
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, maxArrayLength: 8, maxStringLength: 100 })
}
