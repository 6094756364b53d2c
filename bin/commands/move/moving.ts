// Shared by the commands that move replicas: finds where replicas are, starts moves, shows them, and waits until they are finished.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Admin, OngoingReassignment, Reassignment } from '../../../src/index.ts'
import { askWhere, beginAll, nameOf, targetOf } from '../../../src/products/operations/moves/moves.ts'
import type { Located, Relocation } from '../../../src/products/operations/moves/relocation.ts'
import { counted } from '../../../src/util/words.ts'
import { print, printJson, remark } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { freeAgain, slowDown } from './throttle.ts'

const POLL_MS = 500

/**
 * Starts moves.
 * @param limit  limit in bytes per second that each broker sends or receives for the moves
 * @throws Error with all refusals; the other moves have begun
 */
export async function begin(admin: Admin, moves: readonly Reassignment[], limit?: number): Promise<void> {
  try {
    const topics = moves.map(({ topic }) => topic)
    if (limit !== undefined) await slowDown(admin, topics, limit)
    await beginAll(admin, moves)
  } catch (error) {
    // Removes the limit if no move has begun: nobody would remove it later, and it would also slow down returning brokers.
    // If removing it fails, the first error is reported.
    if (limit !== undefined) await freeAgain(admin).catch(() => {})
    throw error
  }
}

/**
 * Waits until none of the partitions is being moved. An interruption does not stop the moves.
 * @returns the partitions that did not get the planned replicas, because their moves were cancelled or replaced
 */
export async function untilMoved(admin: Admin, partitions: readonly Located[]): Promise<string[]> {
  const wanted = new Map(partitions.map(each => [nameOf(each), each.replicas.join()]))
  for (let shownLeft = -1; ;) {
    const known = (await askWhere(admin)).filter(each => wanted.has(nameOf(each)))
    const isMeant = (each: Located) => wanted.get(nameOf(each)) === each.replicas.join()
    const left = known.filter(each => each.isMoving && isMeant(each)).length
    const strayed = known.filter(each => !isMeant(each)).map(nameOf)
    // A broker may still list replicas that were just removed, so the result must be the same twice.
    if (left === 0 && (strayed.length === 0 || shownLeft === 0)) return strayed
    if (left !== shownLeft && left > 0) remark(`${counted(left, 'partition')} still moving …\n`)
    shownLeft = left
    await sleep(POLL_MS)
  }
}

export async function showPlan(moves: readonly Relocation[], o: { readonly executed: boolean; readonly json: boolean }): Promise<void> {
  if (o.json) {
    for (const { topic, partition, from, replicas } of moves)
      await printJson({ topic, partition, from, to: replicas, executed: o.executed })
    return
  }
  const rows = moves.map(({ topic, partition, from, replicas }) => [topic, String(partition), from.join(' '), replicas.join(' ')])
  await print(table(['TOPIC', 'PARTITION', 'FROM', 'TO'], rows))
  if (!o.executed) await print('\nNothing was changed. To do it, add --execute.\n')
}

export async function showOngoing(moves: readonly OngoingReassignment[], json: boolean): Promise<void> {
  if (json) {
    for (const move of moves) await printJson(move)
    return
  }
  const rows = moves.map(move => [
    move.topic,
    String(move.partition),
    targetOf(move).join(' '),
    move.addingReplicas.join(' '),
    move.removingReplicas.join(' '),
  ])
  await print(rows.length === 0 ? 'No partition is being moved.\n' : table(['TOPIC', 'PARTITION', 'TO', 'ADDING', 'REMOVING'], rows))
}
