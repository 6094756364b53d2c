// Finds the segments of a partition by their names, for a log whose manifests are lost or are those of another history.
// Another copy of the cluster may have stored segments at the same offsets. So a segment counts only if this copy may have stored it,
// and only as far as its leader epochs agree with those of the log. If two agree, the later one counts.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import type { OpenTransaction } from '../../log/producers/producer-state.ts'
import type { EpochEntry } from '../../log/state/epochs.ts'
import * as batch from '../../protocol/batch.ts'
import { BatchSummary, scanObject } from '../format/batches.ts'
import { agreedEndOffset, type Extent } from '../format/catalogue.ts'
import { Describer, type Description, openAfter, readDescription, withFacts } from '../format/description.ts'
import { unlessLost } from '../format/envelope.ts'
import { baseOffsetOfSegment, compareStamps, type PartitionId, segmentsOfPartition, stampOf } from '../format/names.ts'

export interface OffsetRange {
  readonly startOffset: number
  /** Exclusive. */
  readonly endOffset: number
}

export interface FoundSegment {
  readonly extent: Extent
  readonly epochs: readonly EpochEntry[]
  /** As in its description. */
  readonly stableOffset: number
}

export interface Search extends PartitionId, OffsetRange {
  readonly epochs: readonly EpochEntry[]
  /** The segment that ends at `startOffset`, if one is known. */
  readonly before: Extent | undefined
  /** False for the epochs of writers of another copy of the cluster. */
  readonly isOwnEpoch: (epoch: number) => boolean
  readonly nowMs: number
  /** The results of earlier searches by name and size, so that no object is read twice. The search adds to it. */
  readonly examined: Map<string, FoundSegment | undefined>
}

interface Listed {
  readonly name: string
  readonly baseOffset: number
  readonly sizeBytes: number
}

/**
 * Returns segments for as many of the offsets as it can, ascending. Each is cut to the offsets for which it counts.
 * @throws EnvError if the store does not answer
 */
export async function findSegments(store: ObjectStore, search: Search): Promise<FoundSegment[]> {
  const waiting = await listSegments(store, search)
  const found: FoundSegment[] = []
  /** The objects that begin at or before `offset`, and are not known to end there. */
  let open: Listed[] = []
  for (let offset = search.startOffset; offset < search.endOffset;) {
    while (waiting.length > 0 && waiting.at(-1)!.baseOffset <= offset) open.push(waiting.pop()!)
    open.sort((a, b) => compareStamps(stampOf(b.name)!, stampOf(a.name)!))
    const last = found.at(-1)?.extent ?? search.before
    const before = last?.endOffset === offset ? last : undefined
    let next: FoundSegment | undefined
    while (next === undefined && open.length > 0) {
      const segment = await examine(store, open[0]!, { ...search, before })
      const endOffset = segment === undefined ? 0 : agreedEndOffset({ ...segment.extent, ...segment }, search.epochs, search.endOffset)
      if (endOffset > offset) next = { ...segment!, extent: { ...segment!.extent, baseOffset: offset, endOffset } }
      open = open.slice(1)
    }
    if (next !== undefined) found.push(next)
    offset = next?.extent.endOffset ?? waiting.at(-1)?.baseOffset ?? search.endOffset
  }
  return found
}

/** Returns the segments and parts, the last one first. */
async function listSegments(store: ObjectStore, search: Search): Promise<Listed[]> {
  const listed: Listed[] = []
  for await (const { name, sizeBytes } of listAll(store, segmentsOfPartition(search))) {
    const baseOffset = baseOffsetOfSegment(name)
    if (baseOffset !== undefined && search.isOwnEpoch(stampOf(name)!.epoch)) listed.push({ name, baseOffset, sizeBytes })
  }
  return listed.reverse()
}

async function examine(store: ObjectStore, listed: Listed, search: Search): Promise<FoundSegment | undefined> {
  const { name, baseOffset } = listed
  const key = `${name} ${listed.sizeBytes}`
  if (search.examined.has(key)) return search.examined.get(key)
  const stored = await unlessLost(readDescription(store, listed))
  const openAtStart = stored?.openAtStart ?? (await openAfter(store, search.before?.endOffset === baseOffset ? search.before : undefined))
  const description = stored?.segment === undefined ? await scan(store, listed, { openAtStart, hasGaps: stored !== undefined }) : stored
  const { epochs, ...facts } = description.segment!
  const { endOffset, stableOffset } = description
  const extent: Extent = { kind: 'segment', name, position: 0, ...facts, baseOffset, endOffset, copiedAtMs: search.nowMs }
  const found = endOffset > baseOffset ? { extent, epochs, stableOffset } : undefined
  search.examined.set(key, found)
  return found
}

/**
 * Describes an object up to its first damage. No checksum covers the offset or the leader epoch of a batch, so they must fit their place.
 * @param o.hasGaps  offsets may be missing, as in a topic that was once compacted
 */
async function scan(
  store: ObjectStore,
  { name, baseOffset }: Listed,
  o: { readonly openAtStart: readonly OpenTransaction[]; readonly hasGaps: boolean },
): Promise<Description> {
  const [summary, describer] = [new BatchSummary(), new Describer(o.openAtStart)]
  const epochs: EpochEntry[] = []
  let endOffset = baseOffset
  await scanObject(store, name, (b, p) => {
    const [offset, epoch, lastEpoch] = [batch.baseOffset(b, p), batch.leaderEpoch(b, p), epochs.at(-1)?.epoch ?? -1]
    const isNext = offset === endOffset || (offset > endOffset ? o.hasGaps : epochs.length === 0)
    if (!isNext || batch.lastOffset(b, p) < endOffset || epoch < lastEpoch) return false
    if (epoch > lastEpoch) epochs.push({ epoch, startOffset: Math.max(offset, baseOffset) })
    summary.add(b, p)
    describer.add(b, p)
    endOffset = batch.lastOffset(b, p) + 1
    return true
  })
  return withFacts(describer.finish(endOffset), { ...summary.facts, epochs })
}
