// The steps of a round, as the writer of the manifests sends them to every broker. Each step goes out after all answers to the one before:
//   begin → pause → cut (positions) → cut (records) → resume → copy → (the writer stores the manifest) → noted
// Between `pause` and `resume` no transaction begins or ends, and the positions of groups are cut before the records. So the ends of all
// partitions fit together, although each broker takes them at another moment. codec.ts has their form.
// Brokers of release 0.3.0 send none of the optional fields, and answer neither `standing` nor `patch`.
import type { Uuid } from '../../util/uuid.ts'
import type { ArchivedPartition, PartitionExtent } from '../format/catalogue.ts'
import type { ManifestName } from '../format/names.ts'
import type { Refusal } from '../ownership/memory.ts'
import type { KnownArchive, ToldArchive } from '../ownership/standing.ts'
import type { WriterEpochId } from './fencing.ts'

export interface RoundId {
  /** The writer epoch. */
  readonly epoch: number
  readonly writerId: string
  /** Counts the writer's rounds, also those that end without a manifest. */
  readonly number: number
}

export interface Steps {
  /** The broker brings its catalogue up to the newest manifest. */
  readonly begin: {
    readonly request: {
      readonly round: RoundId
      readonly newest: ManifestName | null
      /** The number of the manifest that this round may write. */
      readonly sequence: number
      /** As in the manifest. */
      readonly acceptsFrom: number
      /** Topics that are not archived. */
      readonly removed: readonly Uuid[]
      readonly archive?: ToldArchive
      /** The names of objects of the newest manifest that are damaged or missing. */
      readonly damaged?: readonly string[]
    }
    readonly answer: {
      /** A manifest of an earlier writer that this one has missed. The broker then takes no part in the round. */
      readonly newer: ManifestName | null
      /** The lowest sequence in the names of the broker's objects that no manifest has yet. */
      readonly oldestPending: number
      /** Segments that the broker could not read for a consumer. */
      readonly suspects?: readonly PartitionExtent[]
    }
  }
  readonly pause: { readonly request: { readonly round: RoundId }; readonly answer: true }
  readonly cut: { readonly request: { readonly round: RoundId; readonly of: 'positions' | 'records' }; readonly answer: true }
  readonly resume: {
    readonly request: { readonly round: RoundId }
    readonly answer: {
      /** The transaction coordinators of the broker stood still all the time. */
      readonly wasPaused: boolean
      /** The partitions whose end is known to cover all acknowledged records. */
      readonly exact: PartitionSet
      /** The broker's offset in the metadata log. */
      readonly metadataOffset: number
      /** The number of its logs with remote records that the newest manifest does not name. */
      readonly lackingCount?: number
    }
  }
  /** The broker stores the records up to its cut. The writer repeats the step while the answer is 'busy'. */
  readonly copy: { readonly request: { readonly round: RoundId }; readonly answer: Copied | 'busy' }
  readonly noted: {
    readonly request: {
      readonly round: RoundId
      readonly newest: ManifestName
      /** When the last cut began that the archive has whole; 0 if there is none. An idle cluster has cuts without new manifests. */
      readonly wholeAtMs: number
    }
    readonly answer: true
  }
  /** A broker asks the writer for a round now. The answer comes when it has ended. */
  readonly hurry: { readonly request: { readonly reason: HurryReason }; readonly answer: true }
  /** A broker asks one that would be the writer before it whether it has failed for so long that the next one should write. */
  readonly isFailing: { readonly request: object; readonly answer: boolean }
  /** A broker asks the others before it takes the next writer epoch. */
  readonly standing: { readonly request: object; readonly answer: BrokerStanding }
  /**
   * The broker stores these extents of one object again, as far as its disk has them. The answer has their positions. The writer repeats
   * the step while the answer is 'busy'.
   */
  readonly patch: { readonly request: { readonly damaged: readonly PartitionExtent[] }; readonly answer: readonly number[] | 'busy' }
}

/** The facts that one broker has about the archive and its writers. */
export interface BrokerStanding {
  readonly incarnationId: Uuid
  /** The broker epoch of its process before this one, if that stopped in order; otherwise -1. */
  readonly stoppedBrokerEpoch: number
  /** The epochs of the last writers from which this process has had a step. */
  readonly met: readonly WriterEpochId[]
  readonly known: KnownArchive | null
  /** `keptManifest` and `writerIncarnations` of ../ownership/memory.ts. Both are empty after a recovery that has set `meta` back. */
  readonly keptNote: ManifestName | null
  readonly claimedAs: readonly Uuid[]
  /** As in ../ownership/memory.ts; 0 if there is none. Releases up to 0.5.0 do not send it. */
  readonly joinedEpoch?: number
  readonly refusal: Refusal | null
  readonly damaged: readonly string[]
  /** It has the cluster's archive at its address, and does not fail to write there. */
  readonly canWrite: boolean
}

/** segment: a segment may leave the disk once a manifest names it. stop: the broker is about to stop. */
export type HurryReason = 'segment' | 'stop'

export type StepName = keyof Steps
export type StepRequest = { [N in StepName]: { readonly step: N } & Steps[N]['request'] }[StepName]

export interface Copied {
  /** As in a manifest. The writer sets `behindSinceMs`. */
  readonly changed: readonly ArchivedPartition[]
  /** The partitions that are stored up to an exact end. */
  readonly whole: PartitionSet
}

/** Partition numbers by topic id. */
export type PartitionSet = readonly (readonly [topicId: Uuid, partitions: readonly number[]])[]

export function partitionSetOf(partitions: Iterable<{ readonly topicId: Uuid; readonly partition: number }>): PartitionSet {
  const topics = new Map<Uuid, number[]>()
  for (const { topicId, partition } of partitions) {
    if (!topics.has(topicId)) topics.set(topicId, [])
    topics.get(topicId)!.push(partition)
  }
  return [...topics]
}

/** Sends a step to a broker, which may be this one. @returns undefined if it gave no answer, or cannot take part */
export type AskStep = <N extends StepName>(
  brokerId: number,
  step: N,
  request: Steps[N]['request'],
) => Promise<Steps[N]['answer'] | undefined>
