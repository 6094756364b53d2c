// The archive as a part of one broker (src/broker/upkeep/archive.ts). Every broker copies the records of the partitions that it leads, and
// knows the newest note. One of them writes the notes. While the store is away the broker goes on, and holds nothing back in memory:
// the records wait in its logs.
import { TieringTask } from '../broker/tiering/tiering-task.ts'
import type { ArchivedNode, ArchiveHost, BrokerArchive } from '../broker/upkeep/archive.ts'
import { ConfigError } from '../config/config.ts'
import { type Env, EnvError, type Kv, type Timer, within } from '../env/env.ts'
import type { ObjectStore } from '../env/objects.ts'
import { memoryFor, TIME } from '../limits/budgets.ts'
import { RemoteStorage } from '../log/remote/remote-storage.ts'
import type { ArchiveReport } from '../metrics/node-report.ts'
import type { LocalReplica } from '../replication/local-replica.ts'
import { type ArchivedPartition, partitionIn } from './format/catalogue.ts'
import type { PartitionId } from './format/names.ts'
import { lastWholeOf } from './format/notes.ts'
import { type ArchiveStores, openStores } from './format/open.ts'
import { RemoteSegments } from './remote-segments.ts'
import { askerOf, decodeRequest, encodeAnswer } from './writing/codec.ts'
import { Copier } from './writing/copier.ts'
import { checkKey } from './writing/fencing.ts'
import type { HurryReason, StepRequest } from './writing/messages.ts'
import { NewestNote } from './writing/newest-note.ts'
import { Participant } from './writing/participant.ts'
import { bytesBetween } from './writing/plan.ts'
import { Problems } from './writing/problems.ts'
import { protectionOf } from './writing/rounds.ts'
import { Writer } from './writing/writer.ts'

/** How often a broker looks for closed segments, and for the newest note while it knows none. */
const LOOK_MS = 1000

/** @throws ConfigError if the address or the key file cannot be used */
export async function openBrokerArchive(env: Env, node: ArchivedNode): Promise<NodeArchive> {
  const place = { address: node.config['archive.address']!, keyFile: node.config['archive.key.file'] || undefined }
  try {
    return new NodeArchive(env, node, await openStores(env, place))
  } catch (error) {
    if (!(error instanceof EnvError)) throw error
    const key = error.code === 'ENOKEY' ? 'archive.key.file' : 'archive.address'
    throw new ConfigError(key, `The archive cannot be opened (${key}): ${error.message}`)
  }
}

interface Serving {
  readonly host: ArchiveHost
  readonly copier: Copier
  readonly participant: Participant
  readonly writer: Writer
  readonly tiering: TieringTask | undefined
}

export class NodeArchive implements BrokerArchive {
  readonly remote: RemoteStorage | undefined
  readonly #env: Env
  readonly #meta: Kv
  readonly #stores: ArchiveStores
  readonly #newest: NewestNote
  readonly #problems: Problems
  readonly #fail: (error: Error) => void
  #serving: Serving | undefined
  /** Undefined after `close`. */
  #look: Timer | undefined
  /** Requests for an early note since the last one that has ended. They are sent one at a time. */
  #hurryCount = 0

  constructor(env: Env, { config, clusterId, meta, fail }: ArchivedNode, stores: ArchiveStores) {
    this.#env = env
    this.#meta = meta
    this.#stores = stores
    this.#newest = new NewestNote({ stores, meta, clusterId, logger: env.logger })
    this.#problems = new Problems({ logger: env.logger, now: () => env.clock.now(), fail })
    this.#fail = fail
    if (config['remote.log.storage.system.enable'])
      this.remote = new RemoteStorage(env, { source: new RemoteSegments(this), maxBytes: memoryFor(env, 'remoteRecords') })
    this.#newest.onChange(() => this.#serving?.tiering?.runSoon())
    this.#lookIn(0)
  }

  /** It encrypts and decrypts. */
  get store(): ObjectStore {
    return this.#stores.store
  }

  /** Returns a partition as the newest note has it. */
  partitionOf(id: PartitionId): ArchivedPartition | undefined {
    const { moment } = this.#newest
    return moment && partitionIn(moment.catalogue, id)
  }

  serve(host: ArchiveHost): void {
    if (this.#look === undefined) return
    const [stores, newest, problems] = [this.#stores, this.#newest, this.#problems]
    const copier = new Copier(this.#env, {
      nodeId: host.broker.nodeId,
      store: stores.store,
      problems,
      notedOf: replica => this.partitionOf(replica),
      triedSegment: (replica, sizeBytes) => this.#triedSegment(replica, sizeBytes),
    })
    const participant = new Participant({ host, stores, newest, copier, problems })
    const tiering = this.remote && new TieringTask(host.broker, { counts: this.remote.counts, fail: this.#fail })
    const writer = new Writer({ host, stores, newest, meta: this.#meta, ask: askerOf(host), problems })
    this.#serving = { host, copier, participant, tiering, writer }
  }

  async answer(payload: Buffer): Promise<Buffer> {
    const request = decodeRequest(payload)
    return encodeAnswer(request && this.#serving && (await answerOf(this.#serving, request)))
  }

  report(): ArchiveReport | undefined {
    if (this.#serving === undefined) return undefined
    const { host, participant, writer } = this.#serving
    const { image, replicas, config } = host.broker
    const note = this.#newest.moment?.note
    const missing = replicas
      .all()
      .filter(replica => replica.isServing && !participant.removed.has(replica.topicId))
      .map(replica => {
        const { log, highWatermark } = replica
        const from = Math.min(highWatermark, Math.max(log.logStartOffset, this.partitionOf(replica)?.endOffset ?? 0))
        return { records: highWatermark - from, bytes: bytesBetween(log, from, highWatermark) }
      })
    const wholeAtMs = Math.max(participant.wholeAtMs, (note && lastWholeOf(note))?.timeMs ?? 0)
    return {
      address: this.#stores.plain.address,
      writerId: writer.writerId ?? -1,
      intervalMs: config['archive.interval.ms'],
      wholeAgeMs: wholeAtMs === 0 ? -1 : Math.max(0, this.#env.clock.wallTime() - wholeAtMs),
      missingRecords: missing.reduce((sum, { records }) => sum + records, 0),
      missingBytes: missing.reduce((sum, { bytes }) => sum + bytes, 0),
      lacksCredentials: image.scramCredentials.size > 0 && protectionOf({ host, stores: this.#stores }).by === 'leaving out',
      problem: this.#problems.first ?? null,
    }
  }

  async stop({ isOrderly }: { readonly isOrderly: boolean }): Promise<void> {
    if (this.#serving === undefined) return
    const { writer, participant, copier, tiering } = this.#serving
    tiering?.close()
    if (isOrderly) await within(this.#env.clock, TIME.archiveAtEnd.size, hurry(this.#serving, 'stop'))
    this.#serving = undefined
    this.#problems.close()
    writer.close()
    participant.close()
    copier.close()
  }

  close(): Promise<void> {
    this.#look?.cancel()
    this.#look = undefined
    this.#problems.close()
    return this.#stores.store.close()
  }

  #lookIn(delayMs: number): void {
    this.#look = this.#env.clock.setTimer(delayMs, async () => {
      if (!this.#newest.isLoaded) await this.#problems.watch('reading notes', () => checkKey(this.#stores).then(() => this.#newest.load()))
      this.#serving?.copier.lookForClosedSegments()
      if (this.#look !== undefined) this.#lookIn(LOOK_MS)
    })
  }

  /** A segment of a topic with tiered storage may leave the disk once a note names it. */
  #triedSegment({ topic, log }: LocalReplica, sizeBytes: number | undefined): void {
    if (log.config.tiering === undefined) return
    this.remote?.counts.note('copy', topic, sizeBytes)
    if (sizeBytes !== undefined) void this.#hurryForSegments()
  }

  async #hurryForSegments(): Promise<void> {
    if (this.#hurryCount++ > 0) return
    while (this.#hurryCount > 0) {
      const count = this.#hurryCount
      if (this.#serving !== undefined) await hurry(this.#serving, 'segment')
      this.#hurryCount -= count
    }
  }
}

async function answerOf({ writer, participant }: Serving, request: StepRequest): Promise<unknown> {
  if (request.step === 'isFailing') return writer.isFailing
  return request.step === 'hurry' ? writer.hurry(request.reason).then(() => true) : participant.answer(request)
}

async function hurry({ host, writer: { writerId } }: Serving, reason: HurryReason): Promise<void> {
  if (writerId !== undefined) await askerOf(host)(writerId, 'hurry', { reason })
}
