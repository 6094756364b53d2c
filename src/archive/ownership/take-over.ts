// The checks before a broker takes the next writer epoch of an archive that has had a writer.
//
// A copy of a data directory has the id of its cluster, and its start looks like a restart. Three things tell the two apart:
// - The last writer has a registration that the metadata here do not have.
// - The last writer was one of these nodes, and none of them knows of its writer epoch or of its last manifests. This does not count
//   if only the writer's node has an old directory (witness.ts).
// - The last writer answers a question in the store (roll-call.ts). It is not asked if this cluster has heard from it since its start,
//   or knows that it has stopped in order.
import { type Env, EnvError } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { shellWord } from '../../util/quote.ts'
import { unlessLost } from '../format/envelope.ts'
import { listManifests, readManifest } from '../format/manifests.ts'
import type { ManifestName } from '../format/names.ts'
import type { ArchiveStores } from '../format/open.ts'
import { isEpochTaken, isHandedOver, type WriterEpoch } from '../format/writer-epochs.ts'
import { isOwn, isSameWriterEpoch } from '../writing/fencing.ts'
import type { BrokerStanding } from '../writing/messages.ts'
import type { ArchiveMemory, Refusal } from './memory.ts'
import { isWriterAlive } from './roll-call.ts'
import { hasWitness } from './witness.ts'

export interface Candidate {
  readonly env: Env
  readonly nodeId: number
  readonly intervalMs: number
  readonly image: MetadataImage
  readonly memory: ArchiveMemory
  /** Asks the brokers that have an archive, this one too. @returns the answers by broker id */
  readonly askBrokers: () => Promise<ReadonlyMap<number, BrokerStanding>>
}

interface Surveyed {
  /** The archive is the one whose manifests the brokers keep in `meta`. */
  readonly isKnown: boolean
  readonly highestEpoch: number
}

export function handOverCommand(address: string, clusterId: string): string {
  return `ottla archive hand-over ${shellWord(address)} --to ${clusterId}`
}

/**
 * @param writerEpoch  the newest one
 * @throws EnvError EEXIST if the archive belongs to another cluster, or to another copy of this one; the errors of the store
 */
export async function checkTakeOver(stores: ArchiveStores, candidate: Candidate, writerEpoch: WriterEpoch, o: Surveyed): Promise<void> {
  const { address } = stores.plain
  const { clusterId } = candidate.image
  const cause =
    writerEpoch.clusterId === clusterId
      ? await whyRefused(stores, candidate, writerEpoch, o)
      : `${address} is the archive of another cluster, ${writerEpoch.clusterId}`
  if (cause === undefined) return
  const advice = `Use another archive, or let this cluster take it over: ${handOverCommand(address, clusterId)}`
  throw new EnvError('EEXIST', `${cause}, so nothing is written. ${advice}`)
}

async function whyRefused(stores: ArchiveStores, candidate: Candidate, writerEpoch: WriterEpoch, o: Surveyed): Promise<string | undefined> {
  const { env, nodeId, image, memory, askBrokers } = candidate
  const { broker, epoch, writerId } = writerEpoch
  const otherCopy = `another copy of this cluster's data directories has written to ${stores.plain.address}`
  const brokers = await askBrokers()
  if (broker === null) return undefined
  if (hasMet(writerEpoch, brokers)) return void (await memory.change({ refusal: undefined }))

  const refusal = await refusalInForce(stores, writerEpoch, brokers)
  if (refusal !== undefined) return memory.change({ refusal }).then(() => refusal.cause ?? otherCopy)
  const registered = image.brokers.get(broker.nodeId)
  if (registered && registered.brokerEpoch <= broker.brokerEpoch && registered.incarnationId !== broker.incarnationId) {
    // The image has only the newest registration of each broker, so a restart would hide the difference. But it may only be behind.
    if (broker.nodeId === nodeId || image.offset > broker.brokerEpoch) await memory.change({ refusal: { epoch, writerId } })
    return otherCopy
  }
  const olderData = `${otherCopy}. The archive has newer data than this cluster; \`ottla restore\` recovers that data`
  // A copy may have given the same broker epoch to another process.
  const hasStopped = brokers.get(broker.nodeId)?.stoppedBrokerEpoch === broker.brokerEpoch
  if (hasStopped && !(o.isKnown && isForgotten(writerEpoch, brokers))) return undefined
  if (o.isKnown && (await isOldCopy(stores, writerEpoch, brokers))) return olderData

  const isAlive = await isWriterAlive(env, stores.store, writerEpoch.intervalMs ?? candidate.intervalMs)
  // The answer may be that of a broker of this cluster which has taken the next writer epoch meanwhile.
  if (await isEpochTaken(stores.plain, o.highestEpoch + 1))
    throw new EnvError('EBUSY', `another writer has taken over ${stores.plain.address}`)
  const later = await askBrokers()
  if (hasMet(writerEpoch, later)) return undefined
  // A writer of release 0.3.0 answers no question, but may have stored manifests meanwhile.
  if (!isAlive) return o.isKnown && (await isOldCopy(stores, writerEpoch, later)) ? olderData : undefined
  // The writer is a broker of this cluster which this one cannot reach. In a twin, the controller fences it soon.
  const { incarnationId, fenced } = image.brokers.get(broker.nodeId) ?? {}
  if (incarnationId === broker.incarnationId && !fenced)
    throw new EnvError('EBUSY', `broker ${broker.nodeId} writes to ${stores.plain.address}`)
  const cause = `${otherCopy}, and was still running when this copy started`
  await memory.change({ refusal: { epoch, writerId, cause } })
  return cause
}

/** Returns whether the writer is a process of this cluster, or has talked to one. */
function hasMet(writerEpoch: WriterEpoch, brokers: ReadonlyMap<number, BrokerStanding>): boolean {
  return [...brokers.values()].some(
    ({ incarnationId, met }) =>
      incarnationId === writerEpoch.broker?.incarnationId || met.some(each => isSameWriterEpoch(each, writerEpoch)),
  )
}

/** Any broker's refusal counts, because the next one stands in for a writer that refuses. */
async function refusalInForce(
  { plain }: ArchiveStores,
  newest: WriterEpoch,
  brokers: ReadonlyMap<number, BrokerStanding>,
): Promise<Refusal | undefined> {
  for (const { refusal } of brokers.values())
    if (refusal !== null && (await isOwn(plain, refusal)) && !(await isHandedOver(plain, refusal.epoch, newest.epoch + 1))) return refusal
  return undefined
}

/** Returns whether the last writer's node has an old directory, and no other broker shows that the rest of the cluster has not. */
async function isOldCopy(stores: ArchiveStores, writerEpoch: WriterEpoch, brokers: ReadonlyMap<number, BrokerStanding>): Promise<boolean> {
  if (!isForgotten(writerEpoch, brokers) && !(await hasUnknownManifests(stores, writerEpoch, brokers))) return false
  for await (const name of listManifests(stores.plain)) {
    // The writer may have died with half of its last manifest stored.
    const newest = await unlessLost(readManifest(stores.store, name))
    if (newest !== undefined) return !hasWitness(newest, writerEpoch.broker!.nodeId, brokers)
  }
  return true
}

/** Returns whether the node of the writer epoch is there, and neither it nor another one knows of the writer epoch. */
function isForgotten({ broker, intervalMs, epoch }: WriterEpoch, brokers: ReadonlyMap<number, BrokerStanding>): boolean {
  const { claimedAs = [] } = brokers.get(broker!.nodeId) ?? {}
  // Release 0.3.0 does not remember its writer epochs.
  if (intervalMs === undefined || claimedAs.length === 0 || claimedAs.includes(broker!.incarnationId)) return false
  return [...brokers.values()].every(({ keptNote }) => (keptNote?.epoch ?? 0) < epoch)
}

/** A writer keeps the name of each manifest in `meta` before it makes the next one. So a crash leaves at most one that it does not know. */
async function hasUnknownManifests(
  { plain }: ArchiveStores,
  writerEpoch: WriterEpoch,
  brokers: ReadonlyMap<number, BrokerStanding>,
): Promise<boolean> {
  if (brokers.get(writerEpoch.broker!.nodeId)?.keptNote == null) return false
  const { value: newest } = await listManifests(plain).next()
  if (newest === undefined || !isSameWriterEpoch(newest, writerEpoch)) return false
  const unknownCount = ({ epoch, sequence }: ManifestName) => (epoch < newest.epoch ? newest.sequence + 1 : newest.sequence - sequence)
  return [...brokers.values()].every(({ keptNote }) => keptNote === null || (keptNote.epoch <= newest.epoch && unknownCount(keptNote) > 1))
}
