// `ottla node drain` and `ottla node remove`: take a broker out of the cluster for good.
// First its replicas move to other brokers, then the user stops it, then its registration is removed.

import type { Admin } from '../../../src/index.ts'
import { askWhere, nameOf, planDrain, requireBroker } from '../../../src/products/operations/moves/moves.ts'
import { some } from '../../../src/products/operations/moves/relocation.ts'
import { counted } from '../../../src/util/words.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { whole } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { begin, showPlan, untilMoved } from './moving.ts'
import { freeAgain, throttleOf } from './throttle.ts'

export interface DrainOptions extends ClientOptions {
  readonly execute?: true
  readonly throttle?: string
  readonly wait: boolean
}

/** After an interruption the same command continues: moves that have begun are not affected. */
export async function drain(text: string, options: DrainOptions): Promise<void> {
  const id = whole('ID', text, 0)
  const json = options.json === true
  const limit = throttleOf(options.throttle)
  await withAdmin(options, async admin => {
    const moves = await planDrain(admin, id)
    if (moves.length > 0) {
      if (options.execute) await begin(admin, moves, limit)
      await showPlan(moves, { executed: options.execute === true, json })
      if (!options.execute) return
    }
    const leaving = new Set(await stillOn(admin, id))
    if (options.wait)
      await untilMoved(
        admin,
        (await askWhere(admin)).filter(each => leaving.has(nameOf(each))),
      )
    await freeAgain(admin)
    const left = await stillOn(admin, id)
    if (json) await printJson({ event: 'drain', id, replicas: left.length })
    else if (left.length > 0)
      await print(`\n${counted(left.length, 'partition')} still moving off broker ${id}. To wait for them, run the same command again.\n`)
    else await print(`\nBroker ${id} has no partitions left. Stop it, then run: ottla node remove ${id}\n`)
  })
}

export async function remove(text: string, options: ClientOptions): Promise<void> {
  const id = whole('ID', text, 0)
  await withAdmin(options, async admin => {
    if (!(await requireBroker(admin, id)).broker.isFenced)
      throw new Error(`broker ${id} is in service. Drain it and stop it first: ottla node drain ${id} --execute`)
    const left = await stillOn(admin, id)
    if (left.length > 0)
      throw new Error(
        `broker ${id} still has a replica of ${some(left)}, which would be lost.\nMove them first: ottla node drain ${id} --execute`,
      )
    await admin.unregisterBroker(id)
    const votes = (await admin.describeMetadataQuorum()).voters.some(({ nodeId }) => nodeId === id)
    if (options.json) await printJson({ event: 'remove', id, votes })
    else if (votes)
      await print(`Broker ${id} is removed, but still counts as an absent voter. Remove its vote: ottla quorum remove ${id} --execute\n`)
    else await print(`Broker ${id} is removed. Its id can be used again, with an empty data directory.\n`)
  })
}

/** Partitions that have a replica on the broker now, including replicas that are being moved away. */
async function stillOn(admin: Admin, id: number): Promise<string[]> {
  return (await admin.describeTopics(null)).flatMap(({ name: topic, partitions }) =>
    partitions.filter(({ replicas }) => replicas.includes(id)).map(({ partition }) => nameOf({ topic, partition })),
  )
}
