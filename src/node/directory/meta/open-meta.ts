// Opens `meta`. Everything that deletes records relies on it, and LevelDB does not notice when the end of its log is missing. So `meta` has
// a copy outside LevelDB, and a start compares the two (docs/internals/damaged-data.md):
// - `meta` is behind the copy, or differs from it: it is repaired from the copy.
// - `meta` is ahead, an older release has written to it, or the copy is damaged: the copy is made anew.
// - The files of `meta` are damaged: they are set aside, and `meta` is restored from the copy. Without one the node does not start.
import { type Env, EnvError, isFullDisk, type Kv, type KvOperation, type WhenFull } from '../../../env/env.ts'
import { memoryFor } from '../../../limits/budgets.ts'
import { setAsideDatabase } from '../../../log/directory/set-aside.ts'
import { VOTE_KEY } from '../../../raft/store.ts'
import { fitsVoteFile } from '../../../raft/vote-file.ts'
import { CLEAN_KEY, decodeCleanMark, refuseLostIdentity } from '../identity.ts'
import { CopiedMeta } from './copied-meta.ts'
import { COPY_FILE, type Copy, type Entries, isWhole, readCopy } from './copy-file.ts'

export interface MetaOptions {
  /** The node's data directory. */
  readonly directory: string
  readonly whenFull?: WhenFull | undefined
}

/** @throws EnvError ECORRUPT if `meta` is damaged and its copy does not help; ELOCKED if another process has it open */
export async function openMeta(env: Env, o: MetaOptions): Promise<Kv> {
  if (env.isInMemory === true) return openDatabase(env, o)
  await refuseMissingFolder(env, o.directory)
  const meta = await openDatabase(env, o).catch(async (error: Error) => {
    if (!(error instanceof EnvError) || error.code !== 'ECORRUPT') throw error
    await setAside(env, o.directory, error)
    return openDatabase(env, o)
  })
  try {
    return await withCopy(env, o.directory, meta)
  } catch (error) {
    await meta.close()
    throw error
  }
}

/** LevelDB writes a table when it opens. If a disk quota is used up, that write is the first to fail. */
async function openDatabase(env: Env, { directory, whenFull }: MetaOptions): Promise<Kv> {
  const options = { urgent: true, checksLog: true, writeBufferBytes: memoryFor(env, 'databaseWrites'), ...(whenFull && { whenFull }) }
  const open = () => env.kv.open(`${directory}/meta`, options)
  try {
    return await open()
  } catch (error) {
    if (!isFullDisk(error) || (await whenFull?.(error)) !== true) throw error
    return open()
  }
}

/** No disk loses a whole folder. Somebody has removed it, or has restored a part of the directory, and should know. */
async function refuseMissingFolder({ disk }: Env, directory: string): Promise<void> {
  const names = (await disk.list(directory).catch(() => [])).map(({ name }) => name)
  if (!names.includes(COPY_FILE) || names.some(name => /^meta(\.damaged-\d+)?$/.test(name))) return
  const advice = `If nothing else is missing, make an empty folder ${directory}/meta: the next start fills it from ${COPY_FILE}. `
  await refuseLostIdentity(disk, directory, advice)
}

/** Moves the damaged files away, provided that the copy can take their place. */
async function setAside(env: Env, directory: string, cause: EnvError): Promise<void> {
  const { disk, logger } = env
  const copy = await readCopy(env, directory)
  if (copy === undefined || !isWhole(copy)) throw refusal(directory, { damage: cause.message, copy: 'missing or damaged too' })
  if (!(await fitsVote(disk, directory, copy.entries))) throw refusal(directory, { damage: cause.message, copy: 'out of date' })
  const to = await setAsideDatabase(disk, directory, 'meta')
  logger.log('error', 'set aside damaged metadata', { cause: cause.message, to, advice: 'check the disk' })
}

function refusal(directory: string, { damage, copy }: { readonly damage: string; readonly copy: string }): EnvError {
  return new EnvError(
    'ECORRUPT',
    `This node's metadata is damaged (${damage}), and its copy ${directory}/${COPY_FILE} is ${copy}. The node cannot start. ` +
      'No records were changed. ' +
      'For a single node, restore the directory from a backup, or continue with the remaining metadata (ottla quorum recover). In a ' +
      'cluster, move the directory away, start with an empty one, and add the node as a voter again (ottla quorum remove, then add).',
  )
}

async function withCopy(env: Env, directory: string, meta: Kv): Promise<Kv> {
  const [stored, copy] = await Promise.all([entriesOf(meta), readCopy(env, directory)])
  const { brokerEpoch, number } = markIn(stored)
  const lastNumber = Math.max(number ?? 0, copy?.number ?? 0, copy?.settled ?? 0)
  if (copy !== undefined && !isWhole(copy) && number !== undefined && number < copy.settled)
    throw refusal(directory, { damage: `${directory}/meta ends at write ${number} of ${copy.settled}`, copy: 'damaged too' })
  if (copy === undefined || !isWhole(copy) || !(await isCurrent(env, directory, { copy, stored })))
    return new CopiedMeta(env, meta, { directory, lastNumber, cleanEpoch: brokerEpoch, found: undefined })
  const repairs = differences(stored, copy.entries)
  if (repairs.length > 0) {
    await meta.batch(repairs, { sync: true })
    const fields = { directory, entries: repairs.length, lastWrite: number ?? 0, lastWriteOfCopy: copy.number }
    // After a crash the copy may have the writes that were under way.
    if (number !== undefined && number >= copy.settled) env.logger.log('info', 'completed the metadata from their copy', fields)
    else env.logger.log('error', 'restored lost metadata from their copy', fields)
  }
  return new CopiedMeta(env, meta, { directory, lastNumber, cleanEpoch: markIn(copy.entries).brokerEpoch, found: copy })
}

/** Whether the copy has every write that `meta` has. */
async function isCurrent(env: Env, directory: string, { copy, stored }: { copy: Copy; stored: Entries }): Promise<boolean> {
  const { number } = markIn(stored)
  if (number !== undefined) return number <= copy.number
  // An older release has written to `meta`, or it has lost every write of this release. In the second case it lacks the last vote.
  const isLost = stored.size === 0 || !(await fitsVote(env.disk, directory, stored))
  if (isLost && (await fitsVote(env.disk, directory, copy.entries))) return true
  if (stored.size > 0) env.logger.log('info', 'found that an older release has used the data directory', { directory })
  return false
}

const markIn = (entries: Entries): ReturnType<typeof decodeCleanMark> => decodeCleanMark(entries.get(CLEAN_KEY.toString('latin1')))

const fitsVote = (disk: Env['disk'], directory: string, entries: Entries): Promise<boolean> =>
  fitsVoteFile(disk, directory, entries.get(VOTE_KEY.toString('latin1')))

async function entriesOf(meta: Kv): Promise<Entries> {
  const entries: Entries = new Map()
  for await (const [key, value] of meta.entries({})) entries.set(key.toString('latin1'), value)
  return entries
}

/** Returns the operations that make `stored` equal to `wanted`. */
function differences(stored: Entries, wanted: Entries): KvOperation[] {
  const operations: KvOperation[] = []
  for (const key of stored.keys()) if (!wanted.has(key)) operations.push({ type: 'delete', key: Buffer.from(key, 'latin1') })
  for (const [key, value] of wanted)
    if (stored.get(key)?.equals(value) !== true) operations.push({ type: 'put', key: Buffer.from(key, 'latin1'), value })
  return operations
}
