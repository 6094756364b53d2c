// One poll of a cluster: the requests of one moment. Each part of the state fails alone, and its first problem is noted.
import { asFailure } from '../../../../client/engine.ts'
import type { ProgressReport } from '../../../../metrics/node-report.ts'
import * as errors from '../../../../protocol/errors.ts'
import { plainMessage, plainText } from '../../../../util/quote.ts'
import type { PartName, Permission, Problem } from '../cluster-state.ts'
import type { ClusterFacts } from '../facts.ts'
import { type Brokers, isUnreachable, type Lane, type Request } from './brokers.ts'

export interface Poll {
  readonly brokers: Brokers
  readonly facts: ClusterFacts
  /** The time at which it began. No answer is older. */
  readonly at: number
  /** True if all facts are old. */
  readonly isAfterPause: boolean
  /** The progress of the broker that has described the topics. */
  source?: ProgressReport | undefined
  /** Why no broker has described the topics. */
  failure?: Error
  /** The parts that were asked for. */
  readonly outcomes: Map<PartName, { isAnswered: boolean; problem: Problem | null }>
  /** The topics and groups whose facts have changed, or that are gone. */
  readonly changed: { readonly topics: Set<string>; readonly groups: Set<string> }
}

/** Brokers log each refusal, so a request that was refused is repeated only after this time. */
const REFUSED_MS = 25_000
/** The same for a topic that the user may describe but not read. There may be hundreds, each with a line of its own in the log. */
const UNREADABLE_MS = 900_000

/** Returns undefined if the request failed. */
export async function ask<T>(poll: Poll, part: PartName, nodeId: number, request: Request<T>, lane?: Lane): Promise<T | undefined> {
  try {
    const answer = await poll.brokers.ask(nodeId, request, lane)
    answered(poll, part)
    return answer
  } catch (error) {
    failed(poll, part, problemOf(asFailure(error), nodeId < 0 ? 'The cluster' : `Broker ${nodeId}`))
    return undefined
  }
}

export function answered({ outcomes }: Poll, part: PartName): void {
  outcomes.set(part, { isAnswered: true, problem: outcomes.get(part)?.problem ?? null })
}

export function failed({ outcomes }: Poll, part: PartName, problem: Problem): void {
  const before = outcomes.get(part)
  outcomes.set(part, { isAnswered: before?.isAnswered ?? false, problem: before?.problem ?? problem })
}

/** Also true if the wall clock was set back. */
export function isOver(poll: Pick<Poll, 'at'>, since: number, durationMs: number): boolean {
  return Math.abs(poll.at - since) >= durationMs
}

/** False for a while after the brokers have refused it. */
export function mayAsk(poll: Poll, problem: Problem | null, triedAt: number): boolean {
  return (problem?.kind !== 'denied' && problem?.kind !== 'unsupported') || isOver(poll, triedAt, REFUSED_MS)
}

/** For the records and producers of a topic. `refusedAt` is 0 if they were never refused. */
export function mayAskAgain(poll: Poll, refusedAt: number): boolean {
  return refusedAt === 0 || isOver(poll, refusedAt, UNREADABLE_MS)
}

/** @param who  the subject of the sentence, such as "Broker 3" */
export function problemOf(error: Error, who: string): Problem {
  const code = error instanceof errors.KafkaError ? error.code : undefined
  if (code === errors.CLUSTER_AUTHORIZATION_FAILED) return denied({ operation: 'describe', resourceType: 'cluster', name: null })
  const kind = isUnreachable(error) ? 'unreachable' : code === errors.UNSUPPORTED_VERSION ? 'unsupported' : 'failed'
  const reason = plainMessage(error.message).replace(/\.$/, '')
  return { kind, sentence: `${who} ${kind === 'unreachable' ? 'does not respond' : 'cannot tell'}: ${reason}.`, permission: null }
}

export function denied(permission: Permission): Problem {
  const { operation, resourceType, name } = permission
  const resource = name === null ? `the ${resourceType}` : `the ${resourceType} ${plainText(name)}`
  return { kind: 'denied', sentence: `The user lacks the permission to ${operation} ${resource}.`, permission }
}

/** @throws KafkaError if the code is an error */
export function check(errorCode: number): void {
  if (errorCode !== errors.NONE) throw errorOf(errorCode)
}

export function errorOf(errorCode: number): errors.KafkaError {
  return new errors.KafkaError(errorCode, `${errors.errorName(errorCode)}: ${errors.errorMessage(errorCode)}`)
}

/** Calls `each` once for each broker, at the same time, with the items that it has. Items of broker -1 are left out. */
export async function perBroker<T>(
  items: Iterable<T>,
  brokersOf: (item: T) => readonly number[],
  each: (nodeId: number, items: T[]) => Promise<unknown>,
): Promise<void> {
  const own = new Map<number, T[]>()
  for (const item of items) {
    for (const nodeId of brokersOf(item)) {
      if (own.has(nodeId)) own.get(nodeId)!.push(item)
      else if (nodeId >= 0) own.set(nodeId, [item])
    }
  }
  await Promise.all([...own].map(([nodeId, some]) => each(nodeId, some)))
}
