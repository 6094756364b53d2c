// Requests about several items, such as topics, are answered for each item. An item's error is either its outcome, or a reason to retry.

import type { Connection } from '../../net/kafka/connection.ts'
import { INVALID_REQUEST, KafkaError, NONE, NOT_CONTROLLER, THROTTLING_QUOTA_EXCEEDED } from '../../protocol/errors.ts'
import { refusal } from '../engine.ts'
import { type AdminCall, askController } from './call.ts'

/** True if the same change may succeed a moment later. An unknown topic is final, because the caller named it. */
function isTransient(code: number): boolean {
  return code === NOT_CONTROLLER || code === THROTTLING_QUOTA_EXCEEDED
}

/**
 * Returns the value or the error of one item.
 * @throws KafkaError if the error may pass, so that the operation is retried
 */
export function outcomeOf<T>(errorCode: number, what: string, message: string | null, value: T): T | KafkaError {
  if (errorCode === NONE) return value
  const error = refusal(errorCode, what, message)
  if (isTransient(errorCode)) throw error
  return error
}

/**
 * Returns the values of all items.
 * @throws KafkaError the first error
 */
export function valuesOf<T>(outcomes: readonly (T | KafkaError)[]): T[] {
  return outcomes.map(outcome => {
    if (outcome instanceof KafkaError) throw outcome
    return outcome
  })
}

interface ItemResult {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

/**
 * Changes several topics. Those whose error may pass are sent again, without the others.
 * @param o.send  sends the items to the controller; resolves with a result for the name of each
 * @throws KafkaError with all refusals in its message
 */
export async function changeEach<T, R extends ItemResult>(
  call: AdminCall,
  o: {
    readonly operation: string
    readonly items: readonly T[]
    readonly nameOf: (item: T) => string
    readonly send: (connection: Connection, pending: readonly T[], timeoutMs: number) => Promise<(readonly [string, R])[]>
  },
): Promise<Map<string, R>> {
  const { operation, items, nameOf, send } = o
  const done = new Map<string, R>()
  const refused: KafkaError[] = []
  let pending = items
  if (pending.length > 0) {
    await askController(call, async (connection, { timeoutMs }) => {
      const results = new Map(await send(connection, pending, timeoutMs))
      let again: KafkaError | undefined
      pending = pending.filter(item => {
        const name = nameOf(item)
        const result = results.get(name)
        const code = result?.errorCode ?? INVALID_REQUEST
        if (result !== undefined && code === NONE) {
          done.set(name, result)
          return false
        }
        const error = refusal(code, `${operation} '${name}'`, result?.errorMessage ?? null).about({ topic: name })
        if (isTransient(code)) again ??= error
        else refused.push(error)
        return isTransient(code)
      })
      if (again !== undefined) throw again
    })
  }
  if (refused.length === 1) throw refused[0]!
  if (refused.length > 1) {
    const all = refused.map(error => error.message).join('; ')
    throw new KafkaError(refused[0]!.code, `${operation} failed for ${refused.length} of ${items.length}: ${all}`, { cause: refused[0] })
  }
  return done
}
