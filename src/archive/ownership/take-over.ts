// The checks before a broker claims an archive that has had a writer.
//
// A copy of a data directory has the id of its cluster, and its start looks like a restart. Three things tell the two apart:
// - The last writer has a registration that the metadata here do not have.
// - The last writer was one of these nodes, and has stored notes of which none of them knows.
// - The last writer answers a question in the store (roll-call.ts). It is not asked if this cluster has heard from it since its start,
//   or knows that it has stopped in order.
import { OTHER_COPY_KEY } from '../../broker/upkeep/archive.ts'
import { type Env, EnvError, type Kv } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { shellWord } from '../../util/quote.ts'
import { type Claim, isClaimed, isHandedOver } from '../format/claims.ts'
import type { NoteName } from '../format/names.ts'
import { listNotes } from '../format/notes.ts'
import type { ArchiveStores } from '../format/open.ts'
import { type ClaimId, isOwn, isSameClaim } from '../writing/fencing.ts'
import type { BrokerStanding } from '../writing/messages.ts'
import { isWriterAlive } from './roll-call.ts'

/** The entry `OTHER_COPY_KEY` of `meta`. It refuses the archive until a hand-over follows this claim. */
export interface Refusal extends ClaimId {
  /** Missing in entries of release 0.3.0. */
  readonly cause?: string
}

export interface Claimant {
  readonly env: Env
  readonly nodeId: number
  readonly intervalMs: number
  readonly image: MetadataImage
  readonly meta: Kv
  /** Asks the brokers that have an archive, this one too. @returns the answers by broker id */
  readonly askBrokers: () => Promise<ReadonlyMap<number, BrokerStanding>>
}

interface Surveyed {
  /** The archive is the one whose notes the brokers keep in `meta`. */
  readonly isKnown: boolean
  readonly highestEpoch: number
}

export function handOverCommand(address: string, clusterId: string): string {
  return `ottla archive hand-over ${shellWord(address)} --to ${clusterId}`
}

export function rememberRefusal(meta: Kv, { epoch, writerId, cause }: Refusal): Promise<void> {
  return meta.batch([{ type: 'put', key: OTHER_COPY_KEY, value: Buffer.from(JSON.stringify({ epoch, writerId, cause })) }], { sync: true })
}

/**
 * @param claim  the newest one
 * @throws EnvError EEXIST if the archive belongs to another cluster, or to another copy of this one; the errors of the store
 */
export async function checkTakeOver(stores: ArchiveStores, claimant: Claimant, claim: Claim, o: Surveyed): Promise<void> {
  const { address } = stores.plain
  const { clusterId } = claimant.image
  const cause =
    claim.clusterId === clusterId
      ? await whyRefused(stores, claimant, claim, o)
      : `${address} is the archive of another cluster, ${claim.clusterId}`
  if (cause === undefined) return
  const advice = `Name another archive, or let this cluster continue it: ${handOverCommand(address, clusterId)}`
  throw new EnvError('EEXIST', `${cause}, so nothing is written. ${advice}`)
}

async function whyRefused(stores: ArchiveStores, claimant: Claimant, claim: Claim, o: Surveyed): Promise<string | undefined> {
  const { env, nodeId, image, meta, askBrokers } = claimant
  const { broker } = claim
  const otherCopy = `another copy of this cluster's data directories has written to ${stores.plain.address}`
  const brokers = await askBrokers()
  if (broker === null) return undefined
  if (hasMet(claim, brokers)) return void (await meta.batch([{ type: 'delete', key: OTHER_COPY_KEY }], { sync: false }))

  const refusal = await refusalInForce(stores, meta, claim)
  if (refusal !== undefined) return refusal.cause ?? otherCopy
  const registered = image.brokers.get(broker.nodeId)
  if (registered && registered.brokerEpoch <= broker.brokerEpoch && registered.incarnationId !== broker.incarnationId) {
    // The image has only the newest registration of each broker, so a restart would hide the difference. But it may only be behind.
    if (broker.nodeId === nodeId || image.offset > broker.brokerEpoch) await rememberRefusal(meta, claim)
    return otherCopy
  }
  const olderData = `${otherCopy}. It has newer data than this one, which \`ottla restore\` brings back`
  if (o.isKnown && (await hasUnknownNotes(stores, claim, brokers))) return olderData
  if (brokers.get(broker.nodeId)?.stoppedBrokerEpoch === broker.brokerEpoch) return undefined

  const isAlive = await isWriterAlive(env, stores.store, claim.intervalMs ?? claimant.intervalMs)
  // The answer may be that of a broker of this cluster which has claimed the archive meanwhile.
  if (await isClaimed(stores.plain, o.highestEpoch + 1)) throw new EnvError('EBUSY', `another writer has claimed ${stores.plain.address}`)
  const later = await askBrokers()
  if (hasMet(claim, later)) return undefined
  // A writer of release 0.3.0 answers no question, but may have stored notes meanwhile.
  if (!isAlive) return o.isKnown && (await hasUnknownNotes(stores, claim, later)) ? olderData : undefined
  const cause = `${otherCopy}, and ran when this one started`
  await rememberRefusal(meta, { ...claim, cause })
  return cause
}

/** Returns whether the writer is a process of this cluster, or has talked to one. */
function hasMet(claim: Claim, brokers: ReadonlyMap<number, BrokerStanding>): boolean {
  return [...brokers.values()].some(
    ({ incarnationId, met }) => incarnationId === claim.broker?.incarnationId || met.some(each => isSameClaim(each, claim)),
  )
}

async function refusalInForce({ plain }: ArchiveStores, meta: Kv, newest: Claim): Promise<Refusal | undefined> {
  const stored = await meta.get(OTHER_COPY_KEY)
  const refusal: Refusal | undefined = stored && JSON.parse(String(stored))
  if (refusal === undefined || !(await isOwn(plain, refusal))) return undefined
  return (await isHandedOver(plain, refusal.epoch, newest.epoch + 1)) ? undefined : refusal
}

/** A writer keeps the name of each note in `meta` before it makes the next one. So a crash leaves at most one that it does not know. */
async function hasUnknownNotes({ plain }: ArchiveStores, claim: Claim, brokers: ReadonlyMap<number, BrokerStanding>): Promise<boolean> {
  if (brokers.get(claim.broker!.nodeId)?.keptNote == null) return false
  const { value: newest } = await listNotes(plain).next()
  if (newest === undefined || !isSameClaim(newest, claim)) return false
  const unknownCount = ({ epoch, sequence }: NoteName) => (epoch < newest.epoch ? newest.sequence + 1 : newest.sequence - sequence)
  return [...brokers.values()].every(({ keptNote }) => keptNote === null || (keptNote.epoch <= newest.epoch && unknownCount(keptNote) > 1))
}
