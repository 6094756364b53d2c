// Bad disks: a node is killed, and bytes of its `meta` or of a log are flipped or missing when it starts again. Sometimes all nodes are
// killed together, so that the damaged one may be the first to return. No acknowledged record may be lost, so there is one damage at a
// time, and a log is damaged only if another replica has its records.

import { type Env, sleep } from '../../src/env/env.ts'
import type { FileNode } from '../../src/env/memory/tree.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import type { SimStorage } from '../../src/env/virtual/storage.ts'
import type { StoreHistory } from '../../src/env/virtual/store-history.ts'
import { COPY_FILE } from '../../src/node/directory/meta/copy-file.ts'
import { batchPositions, isInLeaderEpoch } from '../damage.ts'
import type { Stage } from '../workloads.ts'
import { REMEMBERED_MS } from './backups.ts'
import { canSpare, isHeldByTwo, type QuorumWork } from './quorum-operator.ts'

/** The disk of the victim, some time before it is killed. */
interface Disk {
  readonly storage: SimStorage
  readonly directory: string
  readonly random: SeededRandom
  /** Names of the topics whose logs may be damaged. */
  readonly topics: readonly string[]
}

interface Kind {
  readonly isInLog: boolean
  /** Time from the check of the disk to the kill. */
  readonly afterMs: (random: SeededRandom) => number
  /** Looks at the disk. @returns the damage, which is done while the node is down; it returns false if nothing was there to damage */
  readonly prepare: (disk: Disk) => () => boolean
}

const soon = (random: SeededRandom): number => random.pick([5, 100, 1500]) * random.fraction()

const KINDS: readonly Kind[] = [
  { isInLog: false, afterMs: soon, prepare: loseEndOfMeta },
  { isInLog: false, afterMs: soon, prepare: flipInMeta },
  { isInLog: false, afterMs: soon, prepare: damageCopy },
  { isInLog: true, afterMs: soon, prepare: flipInLog },
  { isInLog: true, afterMs: soon, prepare: flipInLog },
  { isInLog: true, afterMs: soon, prepare: loseFirstSegment },
  // Only the stored high watermark shows that the end of a log is missing.
  { isInLog: true, afterMs: () => REMEMBERED_MS, prepare: loseEndOfLog },
]

/** Damages one disk. Must be called while there are no other faults. */
export async function damageDisk(env: Env, stage: Stage, { nodes, random, whatIsMissing, done }: QuorumWork): Promise<void> {
  const victim = random.pick(nodes)
  const hasOtherCopies = victim.isBroker && stage.topics.every(isHeldByTwo) && canSpare(victim)
  const kind = random.pick(KINDS.filter(({ isInLog }) => hasOtherCopies || !isInLog))
  const { storage } = victim.host
  const damage = kind.prepare({ storage, directory: victim.directory, random, topics: stage.topics.map(({ name }) => name) })
  const processNumber = victim.processNumber
  await sleep(env.clock, kind.afterMs(random))
  if (whatIsMissing() !== '' || victim.processNumber !== processNumber) return
  const power = random.chance(0.3)
  const off = () => {
    victim.isRestored ||= kind.isInLog
    if (damage()) done()
  }
  const others = random.chance(0.5) ? nodes.filter(node => node !== victim) : []
  victim.kill({ power, silent: false, downMs: random.pick([0, 100]) * random.fraction(), off })
  for (const node of others) node.kill({ power, silent: false, downMs: random.pick([10, 300, 2000]) * random.fraction() })
}

// ------------------------------------------------------------------------------------------------------------------------------------ meta

/** LevelDB does not notice that the end of its log is missing. */
function loseEndOfMeta(disk: Disk): () => boolean {
  const meta: StoreHistory = disk.storage.store(`${disk.directory}/meta`)
  const older = meta.contents.range({})
  return () => {
    if (copyOf(disk) === undefined) return false
    meta.loseKeys(() => true)
    meta.contents.apply(older.map(([key, value]) => ({ type: 'put', key, value })))
    return true
  }
}

/** The door finds a flipped bit in the files of LevelDB before it opens them. */
function flipInMeta(disk: Disk): () => boolean {
  return () => {
    if (copyOf(disk) === undefined) return false
    disk.storage.failNext({ operation: 'openStore', path: `${disk.directory}/meta`, code: 'ECORRUPT' })
    return true
  }
}

function damageCopy(disk: Disk): () => boolean {
  return () => {
    const file = copyOf(disk)
    if (file === undefined) return false
    const at = disk.random.integer(file.bytes.size)
    if (disk.random.chance(0.5)) flip(disk, file, at)
    else truncate(disk, file, at)
    return true
  }
}

/** Undefined after a full disk, until the node has made a new one. */
function copyOf({ storage, directory }: Disk): FileNode | undefined {
  const file = storage.tree.find(`${directory}/${COPY_FILE}`)
  return file?.kind === 'file' ? file : undefined
}

// ------------------------------------------------------------------------------------------------------------------------------------ logs

/** Without the index, the start reads the whole log, and has no checkpoint that tells damage from a torn end. */
function flipInLog(disk: Disk): () => boolean {
  return () => {
    const { random, storage, directory } = disk
    const file = someLog(disk).at(-1)?.file
    const positions = file === undefined ? [] : batchPositions(file.bytes.read(0, file.bytes.size))
    if (file === undefined || positions.length < 2) return false
    const index = positions.length - 2 - random.integer(Math.min(positions.length - 1, random.pick([3, 1000])))
    const at = random.integer(positions[index + 1]! - positions[index]!)
    if (isInLeaderEpoch(at)) return false
    flip(disk, file, positions[index]! + at)
    storage.store(`${directory}/index`).loseKeys(() => true)
    return true
  }
}

function loseFirstSegment(disk: Disk): () => boolean {
  return () => {
    const [first, second] = someLog(disk)
    if (first === undefined || second === undefined) return false
    const { storage } = disk
    storage.tree.remove(first.path)
    storage.syncDirectory(storage.tree.directory(first.path.slice(0, first.path.lastIndexOf('/')), 'damage'))
    return true
  }
}

function loseEndOfLog(disk: Disk): () => boolean {
  const last = someLog(disk).at(-1)
  const sizeBytes = last?.file.bytes.size ?? 0
  return () => {
    if (last === undefined || sizeBytes === 0 || disk.storage.tree.find(last.path) !== last.file) return false
    truncate(disk, last.file, disk.random.integer(Math.min(sizeBytes, last.file.bytes.size)))
    return true
  }
}

/** Returns the segment files of a random log, oldest first. */
function someLog({ storage, directory, random, topics }: Disk): { readonly path: string; readonly file: FileNode }[] {
  const logs = storage.tree.directory(`${directory}/logs`, 'damage')
  const names = [...logs.entries.keys()].filter(name => topics.includes(name.slice(0, name.lastIndexOf('-')))).sort()
  if (names.length === 0) return []
  const folder = `${directory}/logs/${random.pick(names)}`
  return [...storage.tree.directory(folder, 'damage').entries]
    .flatMap(([name, file]) => (file.kind === 'file' && name.endsWith('.log') ? [{ path: `${folder}/${name}`, file }] : []))
    .sort((a, b) => (a.path < b.path ? -1 : 1))
}

function flip({ storage, random }: Disk, file: FileNode, at: number): void {
  const byte = Buffer.from([file.bytes.read(at, 1)[0]! ^ (1 << random.integer(8))])
  const history = settled(storage, file)
  for (const bytes of [file.bytes, history.durable]) bytes.write(byte, at)
}

function truncate({ storage }: Disk, file: FileNode, sizeBytes: number): void {
  const history = settled(storage, file)
  for (const bytes of [file.bytes, history.durable]) bytes.truncate(sizeBytes)
}

/** The kernel has written the file to the disk by the time that it is damaged. */
function settled(storage: SimStorage, file: FileNode): ReturnType<SimStorage['fileHistory']> {
  const history = storage.fileHistory(file)
  history.makeDurable(history.nextNumber)
  return history
}
