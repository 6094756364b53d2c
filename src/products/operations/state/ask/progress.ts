// Asks each broker which of its work stalls, and how new its metadata are. Ottla needs no disk for that, so each poll asks.
// A broker that cannot store or receive the metadata log goes on serving its old metadata, and may not know that they are old.
import { asFailure } from '../../../../client/engine.ts'
import { askForUnhealthyBrokers } from '../../../../client/internal.ts'
import { liveBrokerIds, mayHaveOldMetadata } from '../facts.ts'
import { askTopics } from './metadata.ts'
import type { Poll } from './poll.ts'

/**
 * Call it after `askTopics`. It repeats that request if another broker has newer metadata.
 * @param names  as for `askTopics`
 */
export async function askProgress(poll: Poll, names: readonly string[] | null): Promise<void> {
  const { facts, brokers } = poll
  const askedIds = liveBrokerIds(facts)
  await Promise.all(askedIds.map(nodeId => askBroker(poll, nodeId)))
  const best = facts.brokers.get(brokers.anyId)
  if (best === undefined || !mayHaveOldMetadata(poll.source, [best]) || !(await askTopics(poll, names))) return
  const newIds = liveBrokerIds(facts).filter(nodeId => !askedIds.includes(nodeId))
  await Promise.all(newIds.map(nodeId => askBroker(poll, nodeId)))
}

/** A broker that fails here keeps its last report until it counts as silent. */
async function askBroker({ facts, brokers }: Poll, nodeId: number): Promise<void> {
  const response = await brokers.ask(nodeId, askForUnhealthyBrokers).catch(error => void asFailure(error))
  const broker = facts.brokers.get(nodeId)
  if (response !== undefined && broker !== undefined) broker.progress = response.progress
}
