// A copy of the vote (epoch and candidate) outside LevelDB, which can silently lose a damaged block of its log.
// The file has two slots, each with a CRC, which are written in turn. After a torn write, the other slot still has the previous vote.
// The copy in `meta` is written and synced first. When the node starts, both must be equal, or the file must be exactly one vote behind:
// then a crash came between the two writes, and nothing depended on the new vote yet. Anything else is damage.

import { type Disk, type DiskFile, isFullDisk, type WhenFull } from '../env/env.ts'
import { flushFile, isMissing } from '../env/files.ts'
import { crc32c } from '../util/crc32c.ts'
import { newerError, PackError, pack, unpack } from '../util/pack.ts'

export interface Vote {
  /** Increases by one with every vote that is written. */
  readonly sequence: number
  readonly epoch: number
  /** The node that got this node's vote in `epoch`; -1 if none did. */
  readonly votedFor: number
  /** All log entries before this offset were on disk when this vote was written. */
  readonly logEndOffset: number
}

/** The file holds the last two votes, each in a *slot* of this size. So writing one vote does not touch the disk sector of the other. */
const SLOT_BYTES = 4096
const HEAD_BYTES = 8
const VOTE = 1
const VERSION = 1

export class VoteFile {
  readonly #file: DiskFile
  readonly #whenFull: WhenFull | undefined

  private constructor(file: DiskFile, whenFull: WhenFull | undefined) {
    this.#file = file
    this.#whenFull = whenFull
  }

  /**
   * Opens or creates the vote file.
   * @param whenFull  called if the disk is full; true retries the write. On a copy-on-write file system, even an overwrite needs space
   */
  static async open(disk: Disk, directory: string, whenFull?: WhenFull): Promise<VoteFile> {
    const path = `${directory}/vote`
    await disk.makeDirectory(directory)
    const file = await disk.open(path, 'readWrite').catch(async error => {
      if (!isMissing(error)) throw error
      const created = await disk.open(path, 'create')
      // Allocate the file at its full size now, so that writing a vote later needs no free space.
      await new Promise<void>((resolve, reject) => {
        created.write([Buffer.alloc(2 * SLOT_BYTES)], 0, failed => (failed === undefined ? resolve() : reject(failed)))
      })
      return created
    })
    // The previous process may have exited between a write and its flush. So flush the file and its directory before trusting the vote.
    const voteFile = new VoteFile(file, whenFull)
    await voteFile.#flush()
    await disk.syncDirectory(directory)
    return voteFile
  }

  /** Reads the newest vote in the file that has a valid CRC; undefined if there is none. */
  read(): Promise<Vote | undefined> {
    return newestIn(this.#file)
  }

  /** Resolves when the vote is on disk. */
  async write(vote: Vote): Promise<void> {
    const body = encodeVote(vote)
    const head = Buffer.alloc(HEAD_BYTES)
    head.writeUInt32BE(body.length, 0)
    head.writeUInt32BE(crc32c(body, 0, body.length), 4)
    for (;;) {
      try {
        return await this.#writeSlot([head, body], (vote.sequence % 2) * SLOT_BYTES)
      } catch (error) {
        if (!isFullDisk(error) || (await this.#whenFull?.(error)) !== true) throw error
      }
    }
  }

  async #writeSlot(chunks: readonly Buffer[], position: number): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#file.write(chunks, position, failed => (failed === undefined ? resolve() : reject(failed)))
    })
    await this.#flush()
  }

  close(): Promise<void> {
    return this.#file.close()
  }

  #flush(): Promise<void> {
    return flushFile(this.#file)
  }
}

/**
 * True if the vote file is consistent with the vote in the `meta` database: equal, or one write behind. Only reads the file.
 * @param stored  the encoded vote from the database; undefined if it has none
 */
export async function fitsVoteFile(disk: Disk, directory: string, stored: Uint8Array | undefined): Promise<boolean> {
  const file = await disk.open(`${directory}/vote`, 'read').catch(error => {
    if (!isMissing(error)) throw error
  })
  const inFile = file === undefined ? undefined : await newestIn(file).finally(() => file.close())
  const ahead = (stored === undefined ? 0 : decodeVote(stored).sequence) - (inFile?.sequence ?? 0)
  return ahead === 0 || ahead === 1
}

async function newestIn(file: DiskFile): Promise<Vote | undefined> {
  const bytes = await file.read(0, 2 * SLOT_BYTES)
  const votes = [readSlot(bytes.subarray(0, SLOT_BYTES)), readSlot(bytes.subarray(SLOT_BYTES))].filter(vote => vote !== undefined)
  return votes.sort((a, b) => b.sequence - a.sequence)[0]
}

export function encodeVote(vote: Vote): Buffer {
  return pack(VOTE, VERSION, [vote.sequence, vote.epoch, vote.votedFor, vote.logEndOffset])
}

/** @throws PackError */
export function decodeVote(bytes: Uint8Array): Vote {
  const { type, version, fields } = unpack(bytes, 'vote')
  if (type !== VOTE || version !== VERSION) throw newerError('vote', { type, version })
  const [sequence, epoch, votedFor, logEndOffset] = fields as readonly number[]
  if (![sequence, epoch, votedFor, logEndOffset].every(Number.isSafeInteger))
    throw new PackError('the stored vote is malformed: expected four integers')
  return { sequence: sequence!, epoch: epoch!, votedFor: votedFor!, logEndOffset: logEndOffset! }
}

function readSlot(slot: Buffer): Vote | undefined {
  if (slot.length < HEAD_BYTES) return undefined
  const length = slot.readUInt32BE(0)
  if (length === 0 || length > slot.length - HEAD_BYTES) return undefined
  const body = slot.subarray(HEAD_BYTES, HEAD_BYTES + length)
  if (crc32c(body, 0, body.length) !== slot.readUInt32BE(4)) return undefined
  return decodeVote(body)
}
