// Free space on the disk with the data directory.
// Below a minimum (log.dir.free.bytes.min), produce requests are refused. The rest is for the metadata log and the index:
// if they could not be written, the node would stop, and with it the reads and deletions that still work on a full disk.
// Changes of metadata are refused only when almost no space is left.
// Measuring the space is a system call, so appended bytes are counted instead. The space is measured again after half of the bytes above
// the minimum were appended, 5 s after a write (other programs also use the disk), and every second while produce is refused.
// If a log still finds the disk full, because of a quota or another program, its append fails.
// The log accepts records again after the next check that finds space.
// The free space does not show a quota, so the disk counts as full until a trial write succeeds.
// If a write of `meta` or of a vote finds the disk full, the reserve is deleted.
// If that does not help, the write is retried until it succeeds, and produce and metadata changes are refused meanwhile.
import { type Env, EnvError, isFullDisk, sleep, type Timer } from '../env/env.ts'
import { writeFile } from '../env/files.ts'
import { LastKnown } from '../env/last-known.ts'
import { KAFKA_STORAGE_ERROR, KafkaError } from '../protocol/errors.ts'
import { DiskReserve } from './disk-reserve.ts'

const MIB = 1024 * 1024
/** Free space needed for changes of metadata. LevelDB from time to time writes its buffer of 4 MiB into a table. */
export const SPACE_TO_CHANGE_BYTES = 8 * MIB
/** Free space needed to delete topics or records, which frees more space. */
export const SPACE_TO_DELETE_BYTES = 64 * 1024
const CHECK_AFTER_WRITE_MS = 5000
const CHECK_WHILE_REFUSED_MS = 1000
/** The reserve is created this long after the start, so that it does not delay the start. */
const RESERVE_AFTER_START_MS = 3000
/**
 * Time for which metadata is refused after a failed attempt.
 * Longer than the time until the next attempt, so that there is no gap between two refusals.
 */
const REFUSED_AFTER_TRY_MS = 2 * CHECK_WHILE_REFUSED_MS
/** Below this free space the reserve is deleted, because a write of `meta` may fail soon. */
const RELEASE_BELOW_BYTES = 4 * MIB
/** The file in the data directory that a trial write creates and deletes. Earlier releases ignore hidden files. */
const TRIAL_FILE = '.trial'

export interface Space {
  readonly totalBytes: number
  readonly freeBytes: number
}

/** Used by logs before and after they append. */
export interface AppendSpace {
  /** Error message for appends while they are refused; undefined if they are allowed. */
  readonly refusal: string | undefined
  appended(bytes: number): void
  /** Reports that a log found the disk full. @param refusedAppend  the error, if the log could not write records */
  metFullDisk(refusedAppend?: Error): void
}

export interface DiskSpaceOptions {
  readonly directory: string
  /** Minimum free space in bytes until `serve` is called. */
  readonly floorBytes: number
  /** Size in bytes of the file that is deleted when the disk is full; 0 for none. */
  readonly reserveBytes: number
  /** True if the node has a disk budget, which a large trial write would exceed. */
  readonly hasBudget?: boolean
  readonly fail: (error: Error) => void
  /** True while the node closes. No operation then waits for space. */
  readonly isClosing: () => boolean
}

/** Functions of the broker whose logs are on this disk. */
export interface LogsOnDisk {
  readonly floorBytes: () => number
  /** Called when there is space again, so that logs that found the disk full can retry. */
  readonly spaceFreed: () => void
}

export class DiskSpace implements AppendSpace {
  /** For callers that must not wait for the disk. Both sizes are -1 until the first measurement has ended. */
  readonly reported: LastKnown<Space>
  readonly #env: Env
  readonly #o: DiskSpaceOptions
  readonly #reserve: DiskReserve
  #logs: LogsOnDisk
  /** The running measurement. Callers that come meanwhile share its result. */
  #asked: Promise<Space> | undefined
  #refusal: string | undefined
  /** Error message of the last refused write of metadata. Valid until the next attempt has ended. */
  #metadataRefusal: { readonly text: string; readonly until: number } | undefined
  /** The error of the last append or trial that found no space. A trial that succeeds clears it. */
  #refusedWrite: Error | undefined
  /** The start of the last trial write. `wanted`: the next check makes one. */
  #triedAt: number | 'wanted' = Number.NEGATIVE_INFINITY
  /** True if a log waits for space. */
  #isAwaited = false
  /** Number of bytes that can be appended until the next check. */
  #leftBytes = MIB
  #reserveFrom = 0
  #timer: Timer | undefined
  /** When the timer calls. */
  #checkAt = 0
  #checking: Promise<void> | undefined
  #closed = false

  constructor(env: Env, options: DiskSpaceOptions) {
    this.#env = env
    this.#o = options
    this.reported = new LastKnown(env.clock, { totalBytes: -1, freeBytes: -1 }, () => this.#measure())
    this.#logs = { floorBytes: () => options.floorBytes, spaceFreed: () => {} }
    this.#reserve = new DiskReserve(env, { directory: options.directory, sizeBytes: options.reserveBytes })
  }

  /** Must be called before anything is appended. */
  serve(logs: LogsOnDisk): void {
    this.#logs = logs
  }

  get refusal(): string | undefined {
    return this.#refusal ?? this.#refusalOfMetadata
  }

  /** Says why the disk counts as full; undefined if it has space. */
  get whyFull(): string | undefined {
    return this.refusal ?? this.#refusedWrite?.message
  }

  /** Finds out whether the disk would take records. A broker that appends nothing would not notice that its disk is full. */
  probe(): void {
    if (this.#triedAt !== 'wanted' && this.#env.clock.now() >= this.#triedAt + CHECK_AFTER_WRITE_MS) this.#triedAt = 'wanted'
    this.#check()
  }

  get #refusalOfMetadata(): string | undefined {
    const refusal = this.#metadataRefusal
    return refusal !== undefined && this.#env.clock.now() < refusal.until ? refusal.text : undefined
  }

  /**
   * Called when a write of the index finds the disk full.
   * The write is not retried later, because it may belong to a deletion that will free space.
   */
  readonly indexRefused = (): Promise<boolean> => this.#reserve.release()

  /**
   * Called when a write of metadata finds the disk full.
   * @returns true if the write should be retried. False while the node starts, because the start must not hang, and while it closes
   */
  readonly metadataRefused = async (error: EnvError): Promise<boolean> => {
    if (this.#o.isClosing()) return false
    if (await this.#reserve.release()) return true
    if (this.#reserveFrom === 0) return false
    const { clock, logger } = this.#env
    if (this.#refusalOfMetadata === undefined)
      logger.log('error', 'refused produce: metadata cannot be written to the disk', { error: error.message })
    const text = `The broker cannot write metadata to its disk (${error.code}). Free up space, or raise the quota`
    this.#metadataRefusal = { text, until: clock.now() + REFUSED_AFTER_TRY_MS }
    await sleep(clock, CHECK_WHILE_REFUSED_MS)
    return !this.#o.isClosing()
  }

  appended(bytes: number): void {
    this.#leftBytes -= bytes
    if (this.#leftBytes < 0) this.#check()
    else this.#checkIn(CHECK_AFTER_WRITE_MS)
  }

  metFullDisk(refusedAppend?: Error): void {
    this.#refusedWrite = refusedAppend ?? this.#refusedWrite
    this.#isAwaited = true
    this.#checkIn(CHECK_WHILE_REFUSED_MS)
  }

  /**
   * Does not wait for a disk that hangs: the quorum replaces such a controller only when it holds up an entry.
   * @throws KafkaError KAFKA_STORAGE_ERROR if less than `bytes` are free
   */
  async require(bytes: number): Promise<void> {
    const refusal = this.#refusalOfMetadata
    if (refusal !== undefined) throw new KafkaError(KAFKA_STORAGE_ERROR, `${refusal}.`)
    const { freeBytes } = await this.reported.read()
    if (freeBytes >= bytes || freeBytes === -1) return
    this.#env.logger.log('info', 'refused a metadata change: the disk is nearly full', { freeBytes, neededBytes: bytes })
    throw new KafkaError(
      KAFKA_STORAGE_ERROR,
      `The broker's disk has ${freeBytes} bytes left, but metadata changes need ${bytes}. Free up space, or delete topics.`,
    )
  }

  #measure(): Promise<Space> {
    this.#asked ??= this.#env.disk.space(this.#o.directory).finally(() => void (this.#asked = undefined))
    return this.#asked
  }

  /** Starts the periodic checks and creates the reserve. Called when the node serves. */
  start(): void {
    this.#reserveFrom = this.#env.clock.now() + RESERVE_AFTER_START_MS
    this.#check()
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#checking
  }

  #checkIn(delayMs: number): void {
    if (this.#closed || this.#checking !== undefined) return
    const { clock } = this.#env
    const checkAt = clock.now() + delayMs
    if (this.#timer !== undefined && this.#checkAt <= checkAt) return
    this.#timer?.cancel()
    this.#checkAt = checkAt
    this.#timer = clock.setTimer(delayMs, () => {
      this.#timer = undefined
      this.#check()
    })
  }

  #check(): void {
    if (this.#closed || this.#checking !== undefined) return
    this.#timer?.cancel()
    this.#timer = undefined
    this.#checking = this.#judge().then(
      () => {
        this.#checking = undefined
        if (this.#refusal !== undefined || this.#refusedWrite !== undefined || this.#isAwaited) this.#checkIn(CHECK_WHILE_REFUSED_MS)
        else if (this.#reserve.isWanted) this.#checkIn(RESERVE_AFTER_START_MS)
      },
      (error: Error) => this.#o.fail(error),
    )
  }

  async #judge(): Promise<void> {
    this.reported.value = await this.#measure()
    const { freeBytes } = this.reported.value
    const floorBytes = this.#logs.floorBytes()
    this.#leftBytes = Math.max(MIB, (freeBytes - floorBytes) / 2)
    // Produce is allowed again only somewhat above the minimum, so that the state does not change with every freed block.
    const neededBytes = this.#refusal === undefined ? floorBytes : floorBytes + floorBytes / 8
    this.#refuse(freeBytes < neededBytes ? { freeBytes, floorBytes } : undefined)
    if (freeBytes < RELEASE_BELOW_BYTES) await this.#reserve.release()
    if (this.#refusal !== undefined) return
    if (this.#refusedWrite !== undefined || this.#triedAt === 'wanted') await this.#tryWrite()
    if (this.#isAwaited) {
      this.#isAwaited = false
      this.#logs.spaceFreed()
    }
    if (this.#env.clock.now() >= this.#reserveFrom) await this.#reserve.restore({ freeBytes: freeBytes - floorBytes })
  }

  /** Writes as many bytes as the largest batch has by default. They are deleted without a flush, so most disks never see them. */
  async #tryWrite(): Promise<void> {
    const { disk, clock } = this.#env
    const path = `${this.#o.directory}/${TRIAL_FILE}`
    this.#triedAt = clock.now()
    try {
      await disk.remove(path)
      const file = await disk.open(path, 'create')
      const bytes = Buffer.alloc(this.#o.hasBudget === true ? 1 : MIB)
      await writeFile(file, bytes, 0).finally(() => file.close().finally(() => disk.remove(path)))
      this.#refusedWrite = undefined
    } catch (error) {
      // Other errors say nothing about the space. The next write of data meets them too.
      if (!(error instanceof EnvError)) throw error
      if (isFullDisk(error)) this.#refusedWrite ??= error
    }
  }

  #refuse(low: { freeBytes: number; floorBytes: number } | undefined): void {
    const before = this.#refusal
    this.#refusal =
      low && `The broker's disk has ${low.freeBytes} bytes left; new records need at least ${low.floorBytes} (log.dir.free.bytes.min)`
    if (low !== undefined && before === undefined) this.#env.logger.log('error', 'refused produce: the disk is nearly full', low)
    if (low === undefined && before !== undefined) this.#env.logger.log('info', 'accepted produce again: the disk has free space')
  }
}
