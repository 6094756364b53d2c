// Advisory locks of sessions. Those of transactions are never kept, because no other connection runs during a transaction.

import type { LockCall } from './functions.ts'

export interface HeldLock<Owner> {
  readonly owner: Owner
  readonly key: string
  readonly isShared: boolean
}

/** An owner that has taken a lock twice stands in the list twice. */
export type Locks<Owner> = readonly HeldLock<Owner>[]

export function isFree<Owner>(locks: Locks<Owner>, owner: Owner, { key, isShared }: LockCall): boolean {
  return !locks.some(held => held.key === key && held.owner !== owner && !(held.isShared && isShared))
}

export function decideLock<Owner>(locks: Locks<Owner>, owner: Owner, question: LockCall): { isDone: boolean; locks: Locks<Owner> } {
  const { action, key, isShared, endsWithTransaction } = question
  if (action === 'unlock') {
    const index = locks.findIndex(held => held.owner === owner && held.key === key && held.isShared === isShared)
    return { isDone: index !== -1, locks: locks.filter((_, each) => each !== index) }
  }
  const isDone = isFree(locks, owner, question)
  return { isDone, locks: isDone && !endsWithTransaction ? [...locks, { owner, key, isShared }] : locks }
}
