// The archive as a part of one broker (src/broker/maintenance/archive.ts). Every broker copies the records of the partitions that it leads,
// and knows the newest manifest. One of them writes the manifests. While the store is away the broker goes on, and holds nothing back in
// memory: the records wait in its logs.

import type { ArchivedLogs, ArchivedNode, ArchiveHost, BrokerArchive } from '../broker/maintenance/archive.ts'
import { TieringTask } from '../broker/tiering/tiering-task.ts'
import { ConfigError } from '../config/config.ts'
import { type Env, EnvError, type Timer, within } from '../env/env.ts'
import type { ObjectStore } from '../env/objects.ts'
import { memoryFor, TIME } from '../limits/budgets.ts'
import { RemoteStorage } from '../log/remote/remote-storage.ts'
import type { ArchiveReport } from '../metrics/node-report.ts'
import type { LocalReplica } from '../replication/local-replica.ts'
import { type ArchivedPartition, type PartitionExtent, partitionIn } from './format/catalogue.ts'
import { compareStamps, type PartitionId } from './format/names.ts'
import { type ArchiveStores, openStores } from './format/open.ts'
import { ArchiveAddress } from './ownership/address.ts'
import { ArchiveMemory } from './ownership/memory.ts'
import { noticesOf, type ReportParts, reportOf } from './report.ts'
import { archivedLogsOf } from './tiered/range.ts'
import { type NodeView, RemoteSegments } from './tiered/remote-segments.ts'
import { RemoteWatch } from './tiered/remote-watch.ts'
import { askerOf, decodeRequest, encodeAnswer } from './writing/codec.ts'
import { Copier } from './writing/copier.ts'
import type { BrokerStanding, HurryReason, StepRequest } from './writing/messages.ts'
import { NewestManifest } from './writing/newest-manifest.ts'
import { Participant } from './writing/participant.ts'
import { Problems } from './writing/problems.ts'
import { Writer } from './writing/writer.ts'

/** How often a broker looks for closed segments, and asks a store that has not answered. */
const POLL_MS = 1000
/** A node that has no confirmed archive at its address looks again after so many intervals. */
const SURVEY_INTERVALS = 3
/** Segments at which readers have failed, and of which the writer is told in the next round. */
const MAX_SUSPECTS = 16

/** @throws ConfigError if the address or the key file cannot be used */
export async function openBrokerArchive(env: Env, node: ArchivedNode): Promise<NodeArchive> {
  const place = { address: node.config['archive.address']!, keyFile: node.config['archive.key.file'] || undefined }
  const stores = await openStores(env, place).catch((error: unknown) => {
    if (!(error instanceof EnvError)) throw error
    const key = error.code === 'ENOKEY' ? 'archive.key.file' : 'archive.address'
    throw new ConfigError(key, `The archive cannot be opened (${key}): ${error.message}`)
  })
  return new NodeArchive(env, node, { stores, memory: await ArchiveMemory.open(node.meta) })
}

interface Serving extends ReportParts {
  readonly copier: Copier
  readonly tiering: TieringTask | undefined
}

export class NodeArchive implements BrokerArchive, NodeView {
  readonly remote: RemoteStorage | undefined
  readonly #env: Env
  readonly #node: ArchivedNode
  readonly #stores: ArchiveStores
  readonly #memory: ArchiveMemory
  readonly #address: ArchiveAddress
  readonly #newest: NewestManifest
  readonly #problems: Problems
  readonly #source = new RemoteSegments(this)
  /** By the name of the object. */
  readonly #suspects = new Map<string, PartitionExtent>()
  #serving: Serving | undefined
  /** Undefined after `close`. */
  #poll: Timer | undefined
  /** Requests for an early manifest since the last one that has ended. They are sent one at a time. */
  #hurryCount = 0

  constructor(env: Env, node: ArchivedNode, { stores, memory }: { readonly stores: ArchiveStores; readonly memory: ArchiveMemory }) {
    const { config, clusterId, fail } = node
    const address = new ArchiveAddress(env, { stores, memory, clusterId })
    this.#env = env
    this.#memory = memory
    this.#node = node
    this.#stores = stores
    this.#address = address
    this.#newest = new NewestManifest({ stores, address, clusterId, logger: env.logger })
    this.#problems = new Problems({ logger: env.logger, now: () => env.clock.now(), fail })
    if (config['remote.log.storage.system.enable'])
      this.remote = new RemoteStorage(env, { source: this.#source, maxBytes: memoryFor(env, 'remoteRecords') })
    this.#newest.onChange(() => this.#serving?.tiering?.runSoon())
    this.#pollIn(0)
  }

  /** It encrypts and decrypts. */
  get store(): ObjectStore {
    return this.#stores.store
  }

  get isLoading(): boolean {
    return !this.#newest.isLoaded
  }

  get isConfirmed(): boolean {
    const { isConfirmed, hasArchive, isOvertaken } = this.#address
    return isConfirmed && hasArchive && !isOvertaken && this.#isManifestKept
  }

  /** The manifest in memory may be one of another archive. Only those of the cluster's own are kept. */
  get #isManifestKept(): boolean {
    const [{ keptManifest }, manifest] = [this.#address, this.#newest.restorePoint?.manifest]
    return manifest !== undefined && keptManifest?.writerId === manifest.writerId && compareStamps(keptManifest, manifest) >= 0
  }

  get damaged(): ReadonlySet<string> {
    return this.#serving?.participant.damaged ?? NO_NAMES
  }

  /** Returns a partition as the newest manifest has it. */
  partitionOf(id: PartitionId): ArchivedPartition | undefined {
    const { restorePoint } = this.#newest
    return restorePoint && partitionIn(restorePoint.catalogue, id)
  }

  ownPartitionOf(id: PartitionId): ArchivedPartition | undefined {
    return this.#isManifestKept ? this.partitionOf(id) : undefined
  }

  isOwnEpoch(epoch: number): boolean {
    return this.#address.isOwnEpoch(epoch)
  }

  readFailed(suspect: PartitionExtent | undefined): void {
    this.#surveySoon()
    if (suspect !== undefined && this.#suspects.size < MAX_SUSPECTS) this.#suspects.set(suspect.extent.name, suspect)
  }

  async archivedLogs(): Promise<ArchivedLogs> {
    const { address } = this.#stores.plain
    const { writerEpoch } = await this.#address.survey()
    if (writerEpoch?.clusterId !== this.#node.clusterId || !(this.#address.isConfirmed || writerEpoch.broker === null))
      throw new EnvError('ENOENT', `${address} is not the archive that this cluster had`)
    const logs = await archivedLogsOf(this.#env.clock, this.store, epoch => this.isOwnEpoch(epoch))
    return {
      ...logs,
      makeReadOnly: cause =>
        this.#memory.change({ refusal: { epoch: writerEpoch.epoch, writerId: writerEpoch.writerId, cause: `${address} ${cause}` } }),
    }
  }

  serve(host: ArchiveHost): void {
    if (this.#poll === undefined) return
    const { broker } = host
    const parts = {
      host,
      stores: this.#stores,
      memory: this.#memory,
      address: this.#address,
      newest: this.#newest,
      problems: this.#problems,
    }
    const watched = { source: this.#source, replicas: () => broker.replicas.all(), intervalMs: this.#intervalMs, problems: this.#problems }
    const watch = this.remote && new RemoteWatch(this.#env.clock, watched)
    const copier = new Copier(this.#env, {
      nodeId: broker.nodeId,
      store: this.store,
      problems: this.#problems,
      listedOf: replica => this.partitionOf(replica),
      isConsistent: () => this.#newest.restorePoint?.manifest.isConsistent === true,
      foundOf: replica => watch?.coverOf(replica)?.unlisted ?? [],
      checkStore: () => participant.checkStore(),
      triedSegment: (replica, sizeBytes) => this.#triedSegment(replica, sizeBytes),
    })
    const takeSuspects = () => [...this.#suspects.values()].filter(({ extent }) => this.#suspects.delete(extent.name))
    const participant: Participant = new Participant({ ...parts, copier, takeSuspects, lackingCount: () => watch?.lackingCount ?? 0 })
    const tiering = this.remote && new TieringTask(broker, { counts: this.remote.counts, fail: this.#node.fail })
    const writer = new Writer({ ...parts, ask: askerOf(host) })
    this.#serving = { ...parts, copier, participant, tiering, watch, writer }
  }

  async answer(payload: Buffer): Promise<Buffer> {
    const request = decodeRequest(payload)
    return encodeAnswer(request && this.#serving && (await this.#answerOf(this.#serving, request)))
  }

  unreadableCount(replica: LocalReplica): number {
    const { logStartOffset, localStartOffset } = replica.log
    const cover = this.#address.hasArchive ? this.#serving?.watch?.coverOf(replica) : undefined
    return cover?.unreadable.reduce((sum, range) => sum + range.endOffset - range.startOffset, 0) ?? localStartOffset - logStartOffset
  }

  async checkStore(): Promise<void> {
    if (this.#address.ageMs >= POLL_MS || !this.#address.hasArchive) await this.#problems.quietly(() => this.#address.survey())
  }

  report(): ArchiveReport | undefined {
    return this.#serving && reportOf(this.#serving)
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
    this.#poll?.cancel()
    this.#poll = undefined
    this.#problems.close()
    return this.#stores.store.close()
  }

  get #intervalMs(): number {
    return this.#node.config['archive.interval.ms']
  }

  #pollIn(delayMs: number): void {
    const [address, newest] = [this.#address, this.#newest]
    this.#poll = this.#env.clock.setTimer(delayMs, async () => {
      const isInDoubt = !(address.isConfirmed && address.hasArchive) && address.ageMs >= SURVEY_INTERVALS * this.#intervalMs
      if (!newest.isLoaded) await this.#problems.watch('reading manifests', () => address.survey().then(() => newest.load()))
      else if (isInDoubt) await this.#problems.quietly(() => address.survey())
      const serving = this.#serving
      serving?.copier.lookForClosedSegments()
      if (newest.isLoaded && address.isSearched) void serving?.watch?.search()
      if (serving !== undefined) this.#problems.notice(noticesOf(serving))
      if (this.#poll !== undefined) this.#pollIn(POLL_MS)
    })
  }

  /** The drive of a folder may be gone. */
  #surveySoon(): void {
    if (this.#address.ageMs >= this.#intervalMs) void this.#problems.quietly(() => this.#address.survey())
  }

  async #answerOf(serving: Serving, request: StepRequest): Promise<unknown> {
    const { writer, participant } = serving
    if (request.step === 'isFailing') return writer.isFailing
    if (request.step === 'standing') return this.#standingOf(serving)
    if (request.step === 'hurry') return writer.hurry(request.reason).then(() => true)
    const answer = await participant.answer(request)
    if (answer === undefined) this.#surveySoon()
    return answer
  }

  #standingOf({ host, writer, participant }: Serving): BrokerStanding {
    const { isConfirmed, hasArchive } = this.#address
    const { known = null, refusal = null, damaged = [], joinedEpoch = 0, isSetBack } = this.#memory.facts
    const { keptManifest = null, writerIncarnations = [] } = isSetBack ? {} : this.#memory.facts
    const { incarnationId, stoppedBrokerEpoch } = this.#node
    if (host.broker.nodeId !== writer.writerId) this.#surveySoon()
    return {
      incarnationId,
      stoppedBrokerEpoch,
      met: participant.met,
      known,
      keptNote: keptManifest,
      claimedAs: writerIncarnations,
      joinedEpoch,
      refusal,
      damaged,
      canWrite: isConfirmed && hasArchive && !writer.isFailing,
    }
  }

  /** A segment of a topic with tiered storage may leave the disk once a manifest names it. */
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

const NO_NAMES: ReadonlySet<string> = new Set()

async function hurry({ host, writer: { writerId } }: Serving, reason: HurryReason): Promise<void> {
  if (writerId !== undefined) await askerOf(host)(writerId, 'hurry', { reason })
}
