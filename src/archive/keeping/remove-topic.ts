// Removes the records of a topic from every restore point of an archive. A mark in the store comes first: readers then leave the topic out,
// and its cluster stops copying it. Then its own objects are deleted. Tails hold other topics too, so they are stored again with zeros in
// its place, which leaves all positions as the manifests have them. The work can be repeated at any time.
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { type Env, EnvError, sleep } from '../../env/env.ts'
import { listAll, type ObjectStore } from '../../env/objects.ts'
import { tieredTopicsOf, topicResource } from '../../metadata/image/image.ts'
import type { Uuid } from '../../util/uuid.ts'
import { encodeEnvelope, unlessLost } from '../format/envelope.ts'
import { findRestorePoint, IDLE_MANIFEST_MS, manifestNamesOf } from '../format/manifests.ts'
import { readMetadata } from '../format/metadata.ts'
import { compareStamps, removalName, type Stamp, segmentsOfTopic, stampOf, TAILS } from '../format/names.ts'
import type { OpenedArchive } from '../format/open.ts'
import { tellOfChange } from '../ownership/roll-call.ts'
import { deleteAll } from './clean-up.ts'
import { readHistory } from './history.ts'

/** A running cluster is told of the mark, and drops the topic with its next manifest. */
const WAIT_FOR_CLUSTER_MS = 90_000
const POLL_MS = 1000

export interface FoundTopic {
  /** The ids of all topics that had this name. Empty if no kept manifest has one. */
  readonly topicIds: readonly Uuid[]
  /** True if one of them is in the newest manifest. */
  readonly exists: boolean
}

export interface Removal {
  readonly deletedCount: number
  readonly rewrittenCount: number
  /** True if the newest manifest still has the topic. If its cluster runs, it may have copied more meanwhile. */
  readonly isStillNoted: boolean
}

/** @throws EnvError EINVAL if the topic cannot be removed; the errors of the store */
export async function findTopic({ store }: OpenedArchive, name: string): Promise<FoundTopic> {
  if (isInternalTopic(name)) throw new EnvError('EINVAL', `${name} is an internal topic, which every restore needs.`)
  const objects = new Set<string>()
  for await (const entries of readHistory(store, await manifestNamesOf(store)))
    for (const { manifest } of entries) if (manifest) objects.add(manifest.metadata)
  const topicIds = new Set<Uuid>()
  let newest: { readonly topicId?: Uuid | undefined; readonly isTiered: boolean } = { isTiered: false }
  for (const object of objects) {
    const { image } = (await unlessLost(readMetadata(store, object))) ?? {}
    if (image === undefined) continue
    const topic = image.topics.get(name)
    if (topic !== undefined) topicIds.add(topic.topicId)
    // A recovery of the metadata may have lost the setting. Turning it off needs the second one.
    const isOff = image.configs.get(topicResource(name))?.has('remote.log.delete.on.disable') === true
    const wasTiered = newest.isTiered && topic?.topicId === newest.topicId && !isOff
    newest = { topicId: topic?.topicId, isTiered: topic !== undefined && (wasTiered || tieredTopicsOf(image).includes(topic)) }
  }
  if (newest.isTiered)
    throw new EnvError(
      'EINVAL',
      `${name} has remote.storage.enable, so its cluster reads old records from this archive. Delete the topic first.`,
    )
  return { topicIds: [...topicIds], exists: newest.topicId !== undefined }
}

/** @param o.onWait  is called if a running cluster has to drop the topic first @throws EnvError of the store */
export async function removeTopic(
  env: Pick<Env, 'clock' | 'random'>,
  { plain, store }: OpenedArchive,
  o: { readonly topicIds: readonly Uuid[]; readonly onWait?: () => void },
): Promise<Removal> {
  for (const topicId of o.topicIds) await plain.put(removalName(topicId), encodeEnvelope('removal', [env.clock.wallTime()]))
  const isStillNoted = !(await untilDropped(env, store, o))
  const names: string[] = []
  for (const topicId of o.topicIds) for await (const { name } of listAll(store, segmentsOfTopic(topicId))) names.push(name)
  const { tails, settledBefore } = await tailsOf(store, new Set(o.topicIds))
  let rewrittenCount = 0
  for await (const { name, sizeBytes } of listAll(store, TAILS)) {
    const { own, others } = tails.get(name) ?? { own: [], others: [] }
    // Bytes that no manifest names are those of failed rounds, and may be records of the topic.
    const stamp = stampOf(name)
    const isSettled = stamp !== undefined && settledBefore !== undefined && compareStamps(stamp, settledBefore) < 0
    if (isSettled && others.length === 0) names.push(name)
    else if (await blank(store, name, isSettled ? between(others, sizeBytes) : own)) rewrittenCount++
  }
  await deleteAll(store, names)
  return { deletedCount: names.length, rewrittenCount, isStillNoted }
}

async function untilDropped(
  env: Pick<Env, 'clock' | 'random'>,
  store: ObjectStore,
  o: Parameters<typeof removeTopic>[2],
): Promise<boolean> {
  const { clock } = env
  const until = clock.now() + WAIT_FOR_CLUSTER_MS
  for (let pollCount = 0; ; pollCount++) {
    const { restorePoint } = await findRestorePoint(store)
    if (restorePoint === undefined || !o.topicIds.some(topicId => restorePoint.catalogue.has(topicId))) return true
    const mayBeRunning = clock.wallTime() - restorePoint.manifest.timeMs < 2 * IDLE_MANIFEST_MS
    if (!mayBeRunning || clock.now() >= until) return false
    if (pollCount === 0) o.onWait?.()
    // Again each time, because the store may list the mark late.
    await tellOfChange(env, store)
    await sleep(clock, Math.min(5, pollCount + 1) * POLL_MS)
  }
}

/** From the first byte to the one after the last. */
type Range = readonly [start: number, end: number]

interface Tails {
  /** The bytes that manifests name, by object; ascending and joined where they touch. */
  readonly tails: ReadonlyMap<string, { readonly own: Range[]; readonly others: Range[] }>
  /** No later manifest names a tail with an earlier stamp. Undefined if some manifests cannot be read. */
  readonly settledBefore: Stamp | undefined
}

async function tailsOf(store: ObjectStore, topicIds: ReadonlySet<Uuid>): Promise<Tails> {
  const tails = new Map<string, { own: Range[]; others: Range[] }>()
  let [settledBefore, isComplete]: [Stamp | undefined, boolean] = [undefined, true]
  for await (const entries of readHistory(store, await manifestNamesOf(store))) {
    for (const { manifest } of entries) {
      isComplete &&= manifest !== undefined
      settledBefore = manifest && { epoch: manifest.epoch, sequence: manifest.acceptsFrom }
      for (const { topicId, extents } of manifest?.changed ?? []) {
        const whose = topicIds.has(topicId) ? 'own' : 'others'
        for (const { name, position, sizeBytes } of extents.filter(({ kind }) => kind === 'tail')) {
          const ranges = tails.get(name) ?? { own: [], others: [] }
          tails.set(name, { ...ranges, [whose]: joined([...ranges[whose], [position, position + sizeBytes]]) })
        }
      }
    }
  }
  return { tails, settledBefore: isComplete ? settledBefore : undefined }
}

function joined(ranges: Range[]): Range[] {
  const result: Range[] = []
  for (const [start, end] of ranges.sort((a, b) => a[0] - b[0])) {
    const last = result.at(-1)
    if (last === undefined || start > last[1]) result.push([start, end])
    else result[result.length - 1] = [last[0], Math.max(last[1], end)]
  }
  return result
}

function between(ranges: readonly Range[], sizeBytes: number): Range[] {
  const gaps = [...ranges, [sizeBytes, sizeBytes] as const].map(([start], i): Range => [ranges[i - 1]?.[1] ?? 0, start])
  return gaps.filter(([start, end]) => start < end)
}

/** @returns false if the ranges had only zeros */
async function blank(store: ObjectStore, name: string, ranges: readonly Range[]): Promise<boolean> {
  const bytes = ranges.length === 0 ? undefined : await unlessLost(store.get(name))
  const parts = ranges.flatMap(([start, end]) => bytes?.subarray(start, end) ?? [])
  if (bytes === undefined || parts.every(part => part.every(byte => byte === 0))) return false
  for (const part of parts) part.fill(0)
  await store.put(name, bytes)
  return true
}
