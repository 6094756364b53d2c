// After `ottla quorum recover`, a log with tiered storage takes its range from the archive.
//
// Only `meta` says that records of a log have left the disk. If it has lost its end, or a partition begins again on another node, the log
// looks empty or lacks its first segments. It would then lose its remote records, and give their offsets to new ones. So the recovery
// leaves a file, and the next start sets the start and the leader epochs of such logs before it opens them.
import type { ArchivedLogs, BrokerArchive } from '../../broker/maintenance/archive.ts'
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { type Disk, type Env, EnvError, type Kv, sleep } from '../../env/env.ts'
import { flushFile, writeFile } from '../../env/files.ts'
import { type DurableLogState, DurableState, loadDurableStates, logId, noDurableState } from '../../log/directory/durable-state.ts'
import { FolderNames, isFolderName, type LogName } from '../../log/directory/folder-names.ts'
import { readIdentity } from '../../log/directory/log-directory.ts'
import { listIfThere } from '../../log/directory/set-aside.ts'
import { baseOffsetOf } from '../../log/segments/segment.ts'
import { type MetadataImage, tieredTopicsOf } from '../../metadata/image/image.ts'
import { TIERING_FEATURE } from '../../metadata/image/release.ts'

/** An operator deletes it to start without the archive. */
const MARK_FILE = 'recovered-logs-need-the-archive'
const MAX_MARK_BYTES = 1024
const ATTEMPTS = 10
const PAUSE_MS = 1000

/** Returns whether the metadata show that a broker had tiered storage. */
export function hadTiering(image: MetadataImage): boolean {
  return [...image.brokers.values()].some(({ features }) => features.some(({ name }) => name === TIERING_FEATURE.name))
}

/** The file has the words of the losses that did not happen, so a damaged one stands for both. */
const NO_LOSS = { isSalvaged: 'metadata are whole', startsEmpty: 'no partition begins again' } as const

type Losses = Readonly<Record<keyof typeof NO_LOSS, boolean>>

export async function markLogsInDoubt(disk: Disk, directory: string, losses: Losses): Promise<void> {
  const lines = [
    'The next start takes the ranges of logs with tiered storage from the archive, and deletes this file.',
    ...(losses.isSalvaged ? [] : [NO_LOSS.isSalvaged]),
    ...(losses.startsEmpty ? [] : [NO_LOSS.startsEmpty]),
  ]
  const file = await disk.open(`${directory}/${MARK_FILE}`, 'create')
  try {
    await writeFile(file, Buffer.from(`${lines.join('\n')}\n`))
    await flushFile(file)
  } finally {
    await file.close()
  }
  await disk.syncDirectory(directory)
}

interface Options {
  readonly directory: string
  readonly meta: Kv
  readonly nodeId: number
  readonly image: MetadataImage
  readonly archive: BrokerArchive | undefined
}

/** A log whose files do not begin where `meta` says. */
interface Doubtful extends LogName {
  readonly state: DurableLogState
  /** The base offset of its first segment; undefined if it has none. */
  readonly firstOffset: number | undefined
}

/**
 * Does nothing unless the directory was recovered since its last start.
 * @throws EnvError if the node has or had tiered storage, and the archive cannot be asked
 */
export async function takeRangesFromArchive(env: Env, o: Options): Promise<void> {
  const { disk } = env
  const { directory, image, archive } = o
  if (!(await listIfThere(disk, directory)).some(({ name }) => name === MARK_FILE)) return
  if (archive?.remote !== undefined || hadTiering(image)) {
    const doubtful = await doubtfulLogs(disk, o, await readLosses(disk, directory))
    try {
      await withArchivedLogs(env, archive, archived => mend(env, o, { archived, doubtful }))
    } catch (error) {
      if (!(error instanceof EnvError)) throw error
      const advice = `Start the node with its archive. Delete ${directory}/${MARK_FILE} only if the archive is permanently lost.`
      throw new EnvError(
        'EINVAL',
        `After the recovery, the node needs the archive to find its remote segments, but ${error.message}. ${advice}`,
      )
    }
  }
  await disk.remove(`${directory}/${MARK_FILE}`)
  await disk.syncDirectory(directory)
}

async function withArchivedLogs(
  env: Env,
  archive: BrokerArchive | undefined,
  work: (archived: ArchivedLogs) => Promise<void>,
): Promise<void> {
  if (archive?.remote === undefined)
    throw new EnvError('ENOENT', 'the node was started without --archive or remote.log.storage.system.enable=true')
  for (let attempt = 1; ; attempt++) {
    try {
      return await work(await archive.archivedLogs())
    } catch (error) {
      if (!(error instanceof EnvError) || ['ENOENT', 'ENOKEY'].includes(error.code) || attempt === ATTEMPTS) throw error
      await sleep(env.clock, PAUSE_MS)
    }
  }
}

async function readLosses(disk: Disk, directory: string): Promise<Losses> {
  const file = await disk.open(`${directory}/${MARK_FILE}`, 'read')
  const text = String(await file.read(0, Math.min(file.size, MAX_MARK_BYTES)).finally(() => file.close()))
  return { isSalvaged: !text.includes(NO_LOSS.isSalvaged), startsEmpty: !text.includes(NO_LOSS.startsEmpty) }
}

async function doubtfulLogs(disk: Disk, { directory, meta, nodeId, image }: Options, losses: Losses): Promise<Doubtful[]> {
  const states = await loadDurableStates(meta)
  const folders = new FolderNames((await listIfThere(disk, `${directory}/logs`)).map(({ name }) => name).filter(isFolderName))
  const tiered = new Set(tieredTopicsOf(image))
  const doubtful: Doubtful[] = []
  for (const each of [...image.topics.values()].filter(({ name }) => !isInternalTopic(name))) {
    for (const { partition } of each.partitions.filter(({ replicas }) => replicas.includes(nodeId))) {
      const name = { topic: each.name, topicId: each.topicId, partition }
      const folder = `${directory}/logs/${folders.of(name)}`
      const hasFolder = (await readIdentity(disk, folder)) === each.topicId
      const [firstOffset] = (hasFolder ? await listIfThere(disk, folder) : [])
        .flatMap(file => baseOffsetOf(file.name) ?? [])
        .sort((a, b) => a - b)
      const state = states.get(logId(each.topicId, partition).toString('hex')) ?? noDurableState()
      // A log without a folder is new here. Its records may be in the archive only if the topic has tiered storage.
      const isNew = losses.startsEmpty && !hasFolder && tiered.has(each) && state.localStartOffset === 0 && !state.marks.has('created')
      if (isNew || (losses.isSalvaged && hasFolder && (firstOffset ?? Number.POSITIVE_INFINITY) > state.localStartOffset))
        doubtful.push({ ...name, state, firstOffset })
    }
  }
  return doubtful
}

async function mend(
  { logger }: Env,
  { meta, image }: Options,
  o: { archived: ArchivedLogs; doubtful: readonly Doubtful[] },
): Promise<void> {
  const { tieredTopics } = o.archived
  const tieredHere = new Set(tieredTopicsOf(image).map(({ topicId }) => topicId))
  const lost: string[] = []
  for (const { topic, topicId, partition, state, firstOffset } of o.doubtful) {
    if (!tieredHere.has(topicId) && tieredTopics?.some(each => each.topicId === topicId) === false) continue
    const known = state.epochs.toSorted((a, b) => a.epoch - b.epoch)
    const archived = await o.archived.logOf({ topicId, partition }, { epochs: known })
    const localStartOffset = firstOffset ?? archived?.endOffset ?? 0
    if (firstOffset === undefined && (archived?.archivedOffset ?? 0) > Math.max(localStartOffset, state.localStartOffset))
      lost.push(`${topic}-${partition} from offset ${localStartOffset} on`)
    if (archived === undefined || localStartOffset <= state.localStartOffset) continue
    const logStartOffset = Math.min(localStartOffset, Math.max(archived.logStartOffset, state.remoteStartOffset ?? state.localStartOffset))
    const put = archived.epochs.filter(({ startOffset }) => startOffset < localStartOffset)
    // If no remote records are left, only `meta` has the epoch of the first local ones.
    const before = put.length === 0 ? [] : known.filter(({ startOffset }) => startOffset < localStartOffset)
    const replaced = before.filter(({ epoch }) => !put.some(each => each.epoch === epoch))
    const durable = new DurableState(meta, logId(topicId, partition))
    await durable.setStart({ logStartOffset, localStartOffset }, { put, remove: replaced.map(({ epoch }) => epoch) })
    logger.log('warn', 'took the range of a log from the archive', { topic, partition, logStartOffset, localStartOffset })
  }
  for (const { name, topicId, partitionCount } of tieredTopics ?? []) {
    const leftCount = image.topicsById.get(topicId)?.partitions.length ?? 0
    if (leftCount < partitionCount) lost.push(leftCount === 0 ? name : `${name} from partition ${leftCount} on`)
  }
  if (lost.length > 0)
    await o.archived.makeReadOnly(
      `has records of tiered topics that were lost in the recovery (${lost.join(', ')}). \`ottla restore\` brings them back`,
    )
}
