// The contents of a simulated disk, and the changes that a power cut may undo: unflushed writes, unsynced names and unsynced batches.
// At a power cut the seed decides which changes survive. The results are as bad as the interfaces in src/env/env.ts permit.

import { EnvError, type KvOperation } from '../env.ts'
import { PagedBytes } from '../memory/bytes.ts'
import { copyOfOperation, KvContents } from '../memory/kv-contents.ts'
import { DirectoryNode, type FileNode, FileTree, type NameObserver, type TreeNode } from '../memory/tree.ts'
import type { SeededRandom } from './random.ts'

/** Size of the pages that the page cache writes back. */
const PAGE_BYTES = 4096

type FileChange =
  | { readonly type: 'write'; readonly position: number; readonly bytes: Buffer }
  | { readonly type: 'truncate'; readonly size: number }

/** A file's durable bytes, and the changes since. */
export class FileHistory {
  durable = new PagedBytes()
  /** Changes that were carried out but are not durable. The first one has the number `#firstNumber`. */
  #changes: FileChange[] = []
  #firstNumber = 0
  /** True if the file contains changes that no later flush makes durable, because a flush failed. */
  #forgot = false
  /** Changes that were accepted but not yet carried out. A power cut may leave them half done. */
  readonly underWay = new Set<FileChange>()

  get nextNumber(): number {
    return this.#firstNumber + this.#changes.length
  }

  add(change: FileChange): void {
    this.#changes.push(change)
  }

  /** A flush that began at `number` has succeeded: all earlier changes are durable. */
  makeDurable(number: number): void {
    const count = Math.max(0, number - this.#firstNumber)
    for (const change of this.#changes.splice(0, count)) applyChange(this.durable, change)
    this.#firstNumber += count
  }

  /** A flush that began at `number` has failed: the kernel forgets all earlier changes, and no later flush makes them durable. */
  forget(number: number): void {
    const count = Math.max(0, number - this.#firstNumber)
    this.#changes.splice(0, count)
    this.#firstNumber += count
    this.#forgot ||= count > 0
  }

  /** The process was killed during writes. A random number of them are in the file, and perhaps a part of the next one. */
  killed(random: SeededRandom, current: PagedBytes): void {
    let kept = this.underWay.size === 0 ? 0 : random.integer(this.underWay.size + 1)
    for (let change of this.underWay) {
      if (kept-- <= 0) {
        if (change.type !== 'write' || random.chance(0.7)) break
        change = { ...change, bytes: change.bytes.subarray(0, random.integer(change.bytes.length + 1)) }
        kept = -1
      }
      applyChange(current, change)
      this.add(change)
      if (kept < 0) break
    }
    this.underWay.clear()
  }

  /**
   * @param random  undefined: the worst case, in which only durable bytes survive
   * @returns the contents of the file after the power cut, all of them durable
   */
  powerCut(random: SeededRandom | undefined, current: PagedBytes): PagedBytes {
    const changes = [...this.#changes, ...this.underWay]
    if (changes.length === 0 && !this.#forgot) return current
    this.#forgot = false
    if (changes.length > 0 && random !== undefined) {
      const way = random.fraction()
      if (way < 0.2) for (const change of changes) applyChange(this.durable, change)
      else if (way < 0.85) {
        const whole = this.underWay.size === 0 && changes.every(change => change.type === 'write')
        if (way < 0.6 || !whole) this.#loseSuffix(random, changes)
        else this.#losePages(random, changes, current)
      }
    }
    this.#firstNumber += this.#changes.length
    this.#changes = []
    this.underWay.clear()
    return copyOf(this.durable)
  }

  /** A random number of the first changes survives, and perhaps a part of the next one. */
  #loseSuffix(random: SeededRandom, changes: readonly FileChange[]): void {
    const kept = random.integer(changes.length + 1)
    for (const change of changes.slice(0, kept)) applyChange(this.durable, change)
    const torn = changes[kept]
    if (torn?.type !== 'write' || random.chance(0.3)) return
    const length = random.integer(torn.bytes.length + 1)
    applyChange(this.durable, { type: 'write', position: torn.position, bytes: torn.bytes.subarray(0, length) })
    // The file may have its new length before the bytes are there.
    if (random.chance(0.3)) this.durable.truncate(Math.max(this.durable.size, torn.position + torn.bytes.length))
  }

  /**
   * Each dirty page survives or is lost by itself, so later bytes may survive without earlier ones.
   * A lost page shows its old bytes, or zeros.
   */
  #losePages(random: SeededRandom, changes: readonly FileChange[], current: PagedBytes): void {
    const dirty = new Set<number>()
    for (const change of changes) {
      if (change.type !== 'write' || change.bytes.length === 0) continue
      const last = Math.floor((change.position + change.bytes.length - 1) / PAGE_BYTES)
      for (let page = Math.floor(change.position / PAGE_BYTES); page <= last; page++) dirty.add(page)
    }
    const share = random.pick([0.1, 0.5, 0.9])
    for (const page of dirty) {
      if (random.chance(share)) this.durable.write(current.read(page * PAGE_BYTES, PAGE_BYTES), page * PAGE_BYTES)
    }
    if (random.chance(0.5) && current.size > this.durable.size) this.durable.truncate(current.size)
  }
}

function applyChange(bytes: PagedBytes, change: FileChange): void {
  if (change.type === 'write') bytes.write(change.bytes, change.position)
  else bytes.truncate(change.size)
}

function copyOf(bytes: PagedBytes): PagedBytes {
  const copy = new PagedBytes()
  copy.write(bytes.read(0, bytes.size), 0)
  copy.truncate(bytes.size)
  return copy
}

interface NameChange {
  readonly directory: DirectoryNode
  readonly name: string
  /** Undefined: the name was removed. */
  readonly node: TreeNode | undefined
  /** The other half of a move between two folders. Either both halves survive or neither. */
  twin?: NameChange
  decided?: boolean
}

/** A folder's durable names, and the changes since. */
interface NameHistory {
  readonly durable: Map<string, TreeNode>
  changes: NameChange[]
}

/** One record of a simulated LevelDB's log files. */
interface LogRecord {
  readonly operations: readonly KvOperation[]
  /** Operations that undo this record. */
  readonly undo: readonly KvOperation[]
  readonly log: number
  /** The record follows a failed append in its log file. The next opening drops it, unless it is in a table by then. */
  readonly isMisplaced: boolean
  /** Its sync failed: the caller got an error, but the next opening may find the record. */
  readonly isRefused: boolean
  isSynced: boolean
}

/** The contents of a store, and the records that are in no table yet. Later events decide which of these the next opening finds. */
export class StoreHistory {
  readonly contents: KvContents
  #records: LogRecord[] = []
  #firstNumber = 0
  #completedNumber = -1
  #log = 0
  /** True after a failed append to the current log file: LevelDB counted its bytes as written. */
  #isLogBroken = false

  /** @param contents  all of them durable */
  constructor(contents = new KvContents()) {
    this.contents = contents
  }

  /** @returns the record's number */
  apply(operations: readonly KvOperation[]): number {
    const own = operations.map(copyOfOperation)
    this.#append({ operations: own, undo: this.contents.apply(own), isRefused: false })
    return this.lastNumber
  }

  syncFailed(operations: readonly KvOperation[]): void {
    this.#append({ operations: operations.map(copyOfOperation), undo: [], isRefused: true })
  }

  appendFailed(): void {
    this.#isLogBroken = true
  }

  /** @returns the number of the previous log file */
  beginLog(): number {
    this.#isLogBroken = false
    return this.#log++
  }

  /** A table contains every record of this log file and of earlier ones. */
  tableWritten(log: number): void {
    const next = this.#records.findIndex(record => record.log > log)
    this.#drop(next === -1 ? this.#records.length : next)
  }

  /** The log file of this record was synced up to it. Older log files were not synced. */
  synced(number: number): void {
    const last = this.#records[number - this.#firstNumber]
    if (last === undefined) return
    for (const record of this.#records.slice(0, number + 1 - this.#firstNumber)) if (record.log === last.log) record.isSynced = true
    this.#dropDurable()
  }

  /** This record and all earlier ones are durable, whichever log file they are in. */
  makeDurable(number: number): void {
    for (const record of this.#records.slice(0, Math.max(0, number + 1 - this.#firstNumber))) record.isSynced = true
    this.#dropDurable()
  }

  get lastNumber(): number {
    return this.#firstNumber + this.#records.length - 1
  }

  /** This record and all earlier ones have reached the kernel. */
  completed(number: number): void {
    this.#completedNumber = Math.max(this.#completedNumber, number)
  }

  /** When LevelDB opens, it replays its log files and writes them into a table. */
  opened(): void {
    this.#keep(record => !record.isMisplaced)
    this.#drop(this.#records.length)
    this.beginLog()
  }

  /** Deletes these keys without any error, as LevelDB does when it skips a damaged block of its log. */
  loseKeys(isLost: () => boolean): void {
    const keys = [...this.contents.range({})].map(([key]) => key).filter(isLost)
    this.opened()
    this.contents.apply(keys.map(key => ({ type: 'delete', key })))
  }

  /**
   * Without a power cut, some of the last records may be lost if they were still under way. With one, any unsynced record may be lost.
   * @param random  undefined: the worst case, in which only durable records survive
   */
  processDied(random: SeededRandom | undefined, options: { readonly power: boolean }): void {
    if (options.power) this.#cutPower(random)
    else {
      const atRisk = Math.min(this.#records.length, Math.max(0, this.lastNumber - this.#completedNumber))
      const lost = random === undefined || random.chance(0.3) ? atRisk : random.integer(atRisk + 1)
      this.#keep((_, index) => index < this.#records.length - lost)
    }
    this.opened()
  }

  #cutPower(random: SeededRandom | undefined): void {
    const unsyncedCount = this.#records.filter(({ isSynced }) => !isSynced).length
    if (unsyncedCount === 0) return
    const way = random?.fraction() ?? 0
    // Dirty pages reach the disk in any order, and LevelDB continues to read after a damaged block.
    const hasHoles = way > 0.7
    let left = way < 0.3 ? 0 : random!.integer(unsyncedCount + 1)
    this.#keep(({ isSynced }) => isSynced || (hasHoles ? random!.chance(0.5) : left-- > 0))
  }

  /** Rebuilds the contents from the records that stay. */
  #keep(stays: (record: LogRecord, index: number) => boolean): void {
    const kept = this.#records.filter(stays)
    if (kept.length === this.#records.length && !kept.some(({ isRefused }) => isRefused)) return
    for (const { undo } of this.#records.toReversed()) this.contents.apply(undo)
    for (const { operations } of kept) this.contents.apply(operations)
    this.#records = kept
  }

  #append(record: Pick<LogRecord, 'operations' | 'undo' | 'isRefused'>): void {
    this.#records.push({ ...record, log: this.#log, isMisplaced: this.#isLogBroken, isSynced: false })
  }

  /** Forgets records that every later opening will find. */
  #dropDurable(): void {
    const next = this.#records.findIndex(({ isSynced, isMisplaced, isRefused }) => !isSynced || isMisplaced || isRefused)
    this.#drop(next === -1 ? this.#records.length : next)
  }

  #drop(count: number): void {
    this.#records.splice(0, count)
    this.#firstNumber += count
  }
}

export type FaultyOperation =
  | 'open'
  | 'list'
  | 'makeDirectory'
  | 'rename'
  | 'remove'
  | 'syncDirectory'
  | 'space'
  | 'write'
  | 'flush'
  | 'read'
  | 'truncate'
  | 'batch'
  | 'openStore'

export interface Fault {
  readonly operation: FaultyOperation
  /** The fault applies only to paths that contain this. */
  readonly path?: string
  readonly code: 'EIO' | 'ENOSPC' | 'EDQUOT' | 'EROFS' | 'ECORRUPT'
  /** Number of operations that fail. Default: 1. */
  readonly count?: number
}

/** The contents of a folder at one moment, like a file system snapshot. */
export interface FolderCopy {
  readonly folders: readonly string[]
  readonly files: readonly { readonly path: string; readonly bytes: Buffer }[]
  readonly stores: readonly { readonly path: string; readonly operations: readonly KvOperation[] }[]
}

export class SimStorage {
  readonly tree: FileTree
  readonly #faults: { readonly fault: Fault; left: number }[] = []
  /** True if writes and new files are refused with ENOSPC. `files`: there is still space for the databases. */
  full: boolean | 'files' = false
  /** True if the limit is a quota: the disk has free space that this process may not use. The code is then EDQUOT. */
  hasQuota = false
  /** True for a file system that copies on write: overwriting needs free space too. */
  copiesOnWrite = false
  /** Flushes of files whose path contains this report success but do nothing. A test uses it to show that a simulation notices. */
  flushesLieFor: string | undefined
  readonly #random: SeededRandom
  readonly #files = new WeakMap<FileNode, FileHistory>()
  readonly #names = new WeakMap<DirectoryNode, NameHistory>()

  constructor(random: SeededRandom) {
    this.#random = random
    const note = (change: NameChange) => this.#namesOf(change.directory).changes.push(change)
    const observer: NameObserver = {
      linking: (directory, name, node) => note({ directory, name, node }),
      unlinking: (directory, name) => note({ directory, name, node: undefined }),
      moving: (from, fromName, to, toName, node) => {
        const gone: NameChange = { directory: from, name: fromName, node: undefined }
        const come: NameChange = { directory: to, name: toName, node, twin: gone }
        gone.twin = come
        note(gone)
        note(come)
      },
    }
    this.tree = new FileTree(observer)
  }

  /** The next operations of this kind fail. */
  failNext(fault: Fault): void {
    this.#faults.push({ fault, left: fault.count ?? 1 })
  }

  heal(): void {
    this.forgetFaults()
    this.full = false
  }

  forgetFaults(): void {
    this.#faults.length = 0
  }

  /**
   * The error for an operation that starts now; undefined if it succeeds.
   * @param inPlace  the write only replaces bytes that the file already has, so it needs no space
   */
  fault(operation: FaultyOperation, path: string, inPlace = false): EnvError | undefined {
    if (
      this.full !== false &&
      (!inPlace || this.copiesOnWrite) &&
      (operation === 'write' || operation === 'open' || (operation === 'batch' && this.full === true))
    ) {
      return this.#fullError(`${operation} ${path}`)
    }
    const index = this.#faults.findIndex(({ fault }) => fault.operation === operation && path.includes(fault.path ?? ''))
    const found = this.#faults[index]
    if (found === undefined) return undefined
    if (--found.left === 0) this.#faults.splice(index, 1)
    return new EnvError(found.fault.code, `${operation} ${path}: ${found.fault.code} (simulated)`)
  }

  tableFault(path: string): EnvError | undefined {
    return this.full === true ? this.#fullError(`write a table in ${path}`) : undefined
  }

  #fullError(doing: string): EnvError {
    if (this.hasQuota) return new EnvError('EDQUOT', `${doing}: quota exceeded (simulated)`)
    return new EnvError('ENOSPC', `${doing}: no space left (simulated)`)
  }

  fileHistory(node: FileNode): FileHistory {
    let history = this.#files.get(node)
    if (history === undefined) this.#files.set(node, (history = new FileHistory()))
    return history
  }

  /** The store in this folder. A missing folder is created durably, with its parents. */
  store(path: string): StoreHistory {
    const folder = this.tree.makeDirectory(path)
    let directory: DirectoryNode = this.tree.root
    for (const name of path.split('/')) {
      if (name === '' || name === '.') continue
      const child = directory.entries.get(name)
      if (child?.kind !== 'directory') break
      // Only this name becomes durable, not other changes in the same folder.
      this.#makeNamesDurable(directory, change => change.name === name)
      directory = child
    }
    folder.store ??= new StoreHistory()
    return folder.store as StoreHistory
  }

  syncDirectory(directory: DirectoryNode): void {
    this.#makeNamesDurable(directory, () => true)
  }

  /** Closes all stores. With `power`, changes that are not durable may be lost: `all` of them, or as many as the seed decides. */
  processDied(options: { readonly power: boolean; readonly all?: boolean }): void {
    const random = options.all === true ? undefined : this.#random
    if (options.power) this.#cutNames(this.tree.root, { random, seen: new Set() })
    this.#visit(this.tree.root, node => {
      if (node.kind === 'file') {
        const history = this.fileHistory(node)
        if (options.power) node.bytes = history.powerCut(random, node.bytes)
        else history.killed(this.#random, node.bytes)
      } else if (node.store !== undefined) {
        const store = node.store as StoreHistory
        store.contents.openedBy = undefined
        store.processDied(random, options)
      }
    })
  }

  /** The paths in the copy are relative to the folder. */
  copyFolder(path: string): FolderCopy {
    const copy = { folders: [] as string[], files: [] as FolderCopy['files'][number][], stores: [] as FolderCopy['stores'][number][] }
    const add = (node: TreeNode, below: string) => {
      if (node.kind === 'file') {
        copy.files.push({ path: below, bytes: Buffer.from(node.bytes.read(0, node.bytes.size)) })
        return
      }
      copy.folders.push(below)
      if (node.store !== undefined) {
        const entries = (node.store as StoreHistory).contents.range({})
        copy.stores.push({ path: below, operations: entries.map(([key, value]) => ({ type: 'put', key, value })) })
      }
      for (const [name, child] of node.entries) add(child, `${below}/${name}`)
    }
    add(this.tree.directory(path, 'copy'), '')
    return copy
  }

  /** Creates the folder again with the copied contents, all of them durable. */
  putFolder(path: string, { folders, files, stores }: FolderCopy): void {
    for (const below of folders) this.tree.makeDirectory(`${path}${below}`)
    for (const { path: below, bytes } of files) {
      const node = this.tree.openFile(`${path}${below}`, 'create')
      node.bytes.write(bytes, 0)
      this.fileHistory(node).durable.write(bytes, 0)
    }
    for (const { path: below, operations } of stores) {
      const store = this.store(`${path}${below}`)
      store.makeDurable(store.apply(operations))
    }
    this.syncDirectory(this.tree.root)
    this.#visit(this.tree.directory(path, 'restore'), node => {
      if (node.kind === 'directory') this.syncDirectory(node)
    })
  }

  #namesOf(directory: DirectoryNode): NameHistory {
    let history = this.#names.get(directory)
    if (history === undefined) this.#names.set(directory, (history = { durable: new Map(directory.entries), changes: [] }))
    return history
  }

  #makeNamesDurable(directory: DirectoryNode, which: (change: NameChange) => boolean): void {
    const history = this.#namesOf(directory)
    const due = history.changes.filter(which)
    history.changes = history.changes.filter(change => !due.includes(change))
    for (const change of due) {
      applyName(history.durable, change)
      if (change.twin === undefined || change.twin.directory === directory) continue
      const other = this.#namesOf(change.twin.directory)
      if (!other.changes.includes(change.twin)) continue
      other.changes = other.changes.filter(candidate => candidate !== change.twin)
      applyName(other.durable, change.twin)
    }
  }

  /** In each folder, a random number of the first name changes survives. */
  #cutNames(directory: DirectoryNode, o: { readonly random: SeededRandom | undefined; readonly seen: Set<DirectoryNode> }): void {
    if (o.seen.has(directory)) return
    o.seen.add(directory)
    const history = this.#namesOf(directory)
    const kept = o.random === undefined || o.random.chance(0.4) ? 0 : o.random.integer(history.changes.length + 1)
    history.changes.forEach((change, i) => {
      const survives = change.twin?.decided ?? i < kept
      change.decided = survives
      if (survives) applyName(history.durable, change)
    })
    history.changes = []
    directory.entries.clear()
    for (const [name, node] of history.durable) directory.entries.set(name, node)
    for (const node of directory.entries.values()) if (node.kind === 'directory') this.#cutNames(node, o)
  }

  #visit(node: TreeNode, see: (node: TreeNode) => void): void {
    see(node)
    if (node instanceof DirectoryNode) for (const child of node.entries.values()) this.#visit(child, see)
  }
}

function applyName(names: Map<string, TreeNode>, change: NameChange): void {
  if (change.node === undefined) names.delete(change.name)
  else names.set(change.name, change.node)
}
