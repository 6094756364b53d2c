// Names of the logs' folders. As in Kafka a partition's folder is `<topic>-<partition>`. Two kinds of topics get the folder `<hex of the
// topic id>~<topic>-<partition>` instead, a name that no topic can have:
// - Topics whose name differs only by case from an existing folder (`Orders` beside `orders`): macOS and Windows treat both as the same
//   name.
// - Topics with a name that Windows reserves for devices, whatever follows after a dot (`aux.events`).
// The rule is the same on every system, so that a data directory can be moved between them. Existing folders keep their names. Unicode
// forms, and dots and spaces at the end, need no rule: topic names are ASCII, and a folder's name ends with a digit.

import { type Uuid, uuidToBytes } from '../../util/uuid.ts'

/** Longest part of a topic name that fits after the topic id: a file name has at most 255 bytes. */
const MAX_TOPIC_LENGTH = 230
const ID_BYTES = 4

export interface LogName {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
}

/** Kafka's name for the folder of a partition. */
export function folderNameOf(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

/** Whether the name has the form `<topic>-<partition>`. */
export function isFolderName(name: string): boolean {
  return /^.+-\d+$/.test(name)
}

/** Tracks the folder names in use under `logs/`: existing folders, and names reserved by open logs that have no folder yet. */
export class FolderNames {
  readonly #existing: Set<string>
  readonly #reserved = new Set<string>()
  /** All names in lower case, and how often each occurs. */
  readonly #folded = new Map<string, number>()

  constructor(existing: readonly string[]) {
    this.#existing = new Set(existing)
    for (const name of this.#existing) this.#count(name, 1)
  }

  /** The folder name of a log. It stays the same while the name is reserved or the folder exists. */
  of({ topic, topicId, partition }: LogName): string {
    const name = folderNameOf(topic, partition)
    const id = uuidToBytes(topicId).toString('hex', 0, ID_BYTES)
    const ownName = folderNameOf(`${id}~${topic.slice(0, MAX_TOPIC_LENGTH)}`, partition)
    if (this.#isTaken(ownName)) return ownName
    const isFree = !this.#folded.has(name.toLowerCase()) && !isDevice(name)
    return isFree || this.#isTaken(name) ? name : ownName
  }

  /** Whether there may be a folder of this name. */
  has(name: string): boolean {
    return this.#existing.has(name)
  }

  /** The sorted names of the log folders that may exist on disk. */
  all(): string[] {
    return [...this.#existing].sort()
  }

  reserve(name: string): void {
    if (!this.#reserved.has(name)) this.#count(name, 1)
    this.#reserved.add(name)
  }

  release(name: string): void {
    if (this.#reserved.delete(name)) this.#count(name, -1)
  }

  made(name: string): void {
    if (!this.#existing.has(name)) this.#count(name, 1)
    this.#existing.add(name)
  }

  removed(name: string): void {
    if (this.#existing.delete(name)) this.#count(name, -1)
  }

  #isTaken(name: string): boolean {
    return this.#existing.has(name) || this.#reserved.has(name)
  }

  #count(name: string, by: 1 | -1): void {
    const folded = name.toLowerCase()
    const count = (this.#folded.get(folded) ?? 0) + by
    if (count === 0) this.#folded.delete(folded)
    else this.#folded.set(folded, count)
  }
}

/** Whether Windows reserves the name for a device. See "Naming Files, Paths, and Namespaces" in its documentation. */
function isDevice(name: string): boolean {
  return /^(con|prn|aux|nul|com\d|lpt\d)\./i.test(name)
}
