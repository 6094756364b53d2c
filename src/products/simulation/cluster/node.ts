// One node of a simulation: it can be started, killed and closed, and started again with the data on its disk.

import type { Broker } from '../../../broker/broker.ts'
import type { Interceptor } from '../../../broker/handler.ts'
import type { OpenArchive } from '../../../broker/maintenance/archive.ts'
import { type Config, parseConfig } from '../../../config/config.ts'
import type { SimHost } from '../../../env/virtual/host.ts'
import type { FolderCopy } from '../../../env/virtual/storage.ts'
import type { SimWorld } from '../../../env/virtual/world.ts'
import type { ImageListener } from '../../../metadata/image/publisher.ts'
import { type Release, THIS_RELEASE } from '../../../metadata/image/release.ts'
import type { Voter } from '../../../node/directory/identity.ts'
import { Node } from '../../../node/node.ts'
import { prepareDirectory } from '../../../node/prepare.ts'
import type { Uuid } from '../../../util/uuid.ts'
import { RELEASE_BEFORE } from '../../testing/next-release.ts'
import type { DiskFault, RefusedBatches } from './faults.ts'

/** The host of a single broker. */
export const BROKER = 'broker'

export const CLIENT_PORT = 9092
export const INTERNAL_PORT = 9192
const SECRET = 'the same for all'
/** Time between two attempts of a node that could not start, because other nodes were down or the disk was full. */
const AGAIN_MS = 100

export const hostOf = (id: number): string => `node-${id}`

export interface ClusterNodeOptions {
  readonly world: SimWorld
  readonly id: number
  /** Name of its host. */
  readonly name: string
  /** Names of the hosts of the voters. Default: `hostOf`. */
  readonly voterHostOf?: (id: number) => string
  /** Node ids in ascending order. */
  readonly voters: readonly number[]
  /** Ids of the voters that are no brokers. Default: none. */
  readonly controllers?: readonly number[]
  /** True if the voters change during the run. Default: false. */
  readonly votersChange?: boolean
  readonly properties?: Readonly<Record<string, string>>
  /** Returns the release for the next start. Default: this release. */
  readonly release?: () => Release
  /** Returns the function that receives the requests of clients, for a new process of this node. */
  readonly intercept?: (id: number) => Interceptor
  /** Hears of the changes of the metadata in each process. */
  readonly imageListener?: ImageListener
  /** Opens the archive that `properties` name. Default: nodes have none. */
  readonly archive?: OpenArchive
  /** Called when the node stops or cannot start for a reason that no fault explains. */
  readonly fail: (reason: string) => void
  /** Called at each power loss. */
  readonly onPowerCut?: () => void
}

export class ClusterNode {
  readonly id: number
  readonly name: string
  /** False for a separate controller. */
  readonly isBroker: boolean
  /** True if the node is a voter when the cluster forms. `node.quorum.voters` has those of now. */
  readonly isFirstVoter: boolean
  #o: ClusterNodeOptions
  #config: Config
  #node: Node | undefined
  readonly #upWaiters: (() => void)[] = []
  #closing: Promise<void> | undefined
  /** Ends the wait for `#closing`, which never settles in a process that was killed. */
  #abandonClosing: (() => void) | undefined
  /** Set if the disk will fail, so that the node is expected to stop. The value is the time until it starts again. */
  #expectedDownMs: number | undefined
  /** The process whose reads were made to fail, and the time for which the node stays down if that stops it. */
  #unreadable: { readonly processNumber: number; downMs: number } | undefined
  /** The last process that found the disk full. */
  #crowdedProcess = 0
  /**
   * The last process whose databases found the disk full. It may fail to start or to stop in order, but while it serves it must continue.
   */
  #refusedProcess = 0
  /** No refusal was planned since the node opened. A write that was refused at the end of the start stops the node only after it. */
  #isRefusalOfStart = false
  /** Release of the current or last process. */
  release: Release = THIS_RELEASE
  /** Data directory. A new disk has another one. */
  directory = '/data'
  /** Directory id of the previous disk, as it was registered. */
  lostDirectoryId: Uuid | undefined
  /** True if a backup replaced the node's data, or a log was damaged. Until the node has caught up, it has fewer records than the others assume. */
  isRestored = false
  /** Number of the current process, or of the next one if the node is down; counts the starts. */
  processNumber = 0

  constructor(o: ClusterNodeOptions) {
    this.id = o.id
    this.name = o.name
    this.isBroker = o.controllers?.includes(o.id) !== true
    this.isFirstVoter = o.voters.includes(o.id)
    this.#o = o
    this.#config = configOf(o)
  }

  get host(): SimHost {
    return this.#o.world.host(this.name)
  }

  /** Undefined while the node is down or starting. */
  get node(): Node | undefined {
    return this.#node
  }

  /** Undefined while the node is down or starting, and for a separate controller. */
  get broker(): Broker | undefined {
    return this.isBroker ? this.#node?.broker : undefined
  }

  get closing(): boolean {
    return this.#closing !== undefined
  }

  /** True if the process runs but does not serve yet. */
  get starting(): boolean {
    return this.host.running && this.#node === undefined
  }

  get serves(): boolean {
    return this.#node !== undefined && this.#closing === undefined
  }

  /** Resolves when the node serves. */
  up(): Promise<void> {
    return this.serves ? Promise.resolve() : new Promise(resolve => this.#upWaiters.push(resolve))
  }

  /** Prepares the data directory before the first start, as `prepareCluster` does. */
  async prepare(o: { readonly clusterId: Uuid; readonly voters: readonly Voter[] }): Promise<void> {
    const env = this.#o.world.env(this.name)
    const addresses = this.#o.voters.map(nodeId => ({ nodeId, host: hostOf(nodeId), port: INTERNAL_PORT }))
    await prepareDirectory(env, {
      ...o,
      directory: this.directory,
      nodeId: this.id,
      secret: SECRET,
      internalPort: INTERNAL_PORT,
      addresses,
    })
  }

  /** Changes these properties from the next start on. */
  configure(changes: Readonly<Record<string, string>>): void {
    this.#o = { ...this.#o, properties: { ...this.#o.properties, ...changes } }
    this.#config = configOf(this.#o)
  }

  /** Returns a node with the same id and settings and a copy of the data, in a cluster on other hosts. It does not run yet. */
  twin(o: Required<Pick<ClusterNodeOptions, 'voterHostOf' | 'archive'>>): ClusterNode {
    const twin = new ClusterNode({ ...this.#o, ...o, name: o.voterHostOf(this.id) })
    twin.host.storage.putFolder(twin.directory, this.copyDisk())
    return twin
  }

  start(): void {
    const processNumber = ++this.processNumber
    if (this.host.storage.full !== false) this.#crowdedProcess = processNumber
    // Space that was not freed before an orderly restart is still missing after it.
    if (this.#refusedProcess === processNumber - 1) this.#refusedProcess = processNumber
    const { world } = this.#o
    const env = processNumber === 1 ? world.env(this.name) : world.restart(this.name)
    this.#closing = undefined
    this.release = this.#o.release?.() ?? THIS_RELEASE
    // Earlier releases keep no copy of `meta`, like a node in memory.
    const ofRelease = this.release === RELEASE_BEFORE ? { ...env, isInMemory: true } : env
    const intercept = this.#o.intercept?.(this.id)
    const { archive, imageListener } = this.#o
    const parts = { imageListener, ...(intercept && { intercept }), ...(archive && { archive }) }
    Node.open(ofRelease, { config: this.#config, directory: this.directory, release: this.release, ...parts }).then(
      node => {
        if (this.processNumber !== processNumber || !this.host.running) return
        this.#node = node
        this.#isRefusalOfStart = true
        for (const waiter of this.#upWaiters.splice(0)) waiter()
        node.failed.then(error => this.#stopped(processNumber, `the node stopped: ${error.stack ?? error.message}`))
      },
      (error: Error) => this.#stopped(processNumber, `the node did not open: ${error.stack ?? error.message}`),
    )
  }

  /** Makes the next operation of this kind fail. A machine with such a disk is switched off before it is used again. */
  breakDisk(o: DiskFault & { readonly downMs: number }): void {
    this.host.storage.failNext({ operation: o.operation, path: o.path, code: 'EIO' })
    this.#expectedDownMs = o.downMs
  }

  /** Makes all reads of segments fail until `healDisk`. A node stops if it cannot read a log that it must truncate, and then stays down. */
  failReads(): void {
    this.host.storage.failNext({ operation: 'read', path: '.log', code: 'EIO', count: Number.POSITIVE_INFINITY })
    this.#unreadable = { processNumber: this.processNumber, downMs: Number.POSITIVE_INFINITY }
  }

  /**
   * Makes the disk full for a time: no file can grow.
   * If a node stops because it cannot start or set damaged bytes aside, it is started again.
   */
  crowdDisk(ms: number): void {
    this.host.storage.full = 'files'
    this.#crowdedProcess = this.processNumber
    this.#o.world.schedule(ms, 'heal', () => {
      this.host.storage.full = false
    })
  }

  refuseBatches({ store, code, writes }: RefusedBatches): void {
    this.host.storage.failNext({ operation: 'batch', path: `/${store}`, code, count: writes })
    this.#refusedProcess = this.processNumber
    if (this.#node?.isClosing !== true) this.#isRefusalOfStart = false
  }

  /** Makes the disk work again. A planned failure is cancelled. A failure that has occurred still has its consequences. */
  healDisk(): void {
    this.host.storage.heal()
    if (this.#unreadable !== undefined) this.#unreadable.downMs = AGAIN_MS
    this.host.hangs.end()
    this.host.diskSlowness = 1
  }

  /**
   * Ends the process without warning, and starts the next one after a time.
   * @param o.downMs  Infinity: the node stays down until `start` is called
   * @param o.off  changes the machine's data while it is off
   */
  kill(o: { readonly power: boolean; readonly silent: boolean; readonly downMs: number; readonly off?: () => void }): void {
    if (!this.host.running) return
    this.#node = undefined
    this.#closing = undefined
    this.#abandonClosing?.()
    // After a failed flush, the page cache contains data that is not on the disk and that no later flush will write.
    // Only a power loss ends this state.
    const power = o.power || this.#expectedDownMs !== undefined
    this.#expectedDownMs = undefined
    this.host.storage.forgetFaults()
    if (power) this.#o.onPowerCut?.()
    this.host.crash({ power, silent: o.silent })
    o.off?.()
    this.#startIn(o.downMs)
  }

  /** Replaces the disk with an empty one and starts the node again. */
  replaceDisk(downMs: number): void {
    const voter = this.#node?.quorum.voters.find(({ nodeId }) => nodeId === this.id)
    this.lostDirectoryId = (this.#node?.image.brokers.get(this.id) ?? voter)?.directoryId
    this.kill({ power: true, silent: false, downMs })
    this.directory = `/data-${this.processNumber}`
  }

  /** Copies the disk while the node runs, as a backup. */
  copyDisk(): FolderCopy {
    return this.host.storage.copyFolder(this.directory)
  }

  /** Replaces the data by a backup. Must be called while the node is down. */
  restoreDisk(backup: FolderCopy): void {
    this.directory = `/data-restored-${this.processNumber}`
    this.host.storage.putFolder(this.directory, backup)
    this.isRestored = true
  }

  /**
   * Closes the node in order, ends the process and starts the next one. Resolves when the node is down.
   * @param off  changes the machine's data; the machine is then switched off in between
   */
  async restart(downMs: number, off?: () => void): Promise<void> {
    if (!(await this.stop({ power: off !== undefined }))) return
    off?.()
    this.#startIn(downMs)
  }

  /** @returns true if the node stopped in order; false if it was killed while it closed, or was not open */
  async stop({ power } = { power: false }): Promise<boolean> {
    const [node, processNumber] = [this.#node, this.processNumber]
    if (node === undefined || this.#closing !== undefined) return false
    this.#closing = node.close()
    try {
      await Promise.race([this.#closing, new Promise<void>(resolve => (this.#abandonClosing = resolve))])
    } catch (error) {
      this.#o.fail(`${this.name}: the node did not close: ${(error as Error).stack}`)
    }
    // While it was closing, the node may have found a broken disk, or may have been killed.
    if (this.processNumber !== processNumber || !this.host.running || this.#node !== node) return false
    if (this.#expectedDownMs !== undefined) {
      this.kill({ power: true, silent: false, downMs: this.#expectedDownMs })
      return false
    }
    this.#node = undefined
    this.#closing = undefined
    this.host.crash({ power })
    return true
  }

  #startIn(downMs: number): void {
    if (!Number.isFinite(downMs)) return
    this.#o.world.schedule(downMs, 'restart', () => {
      if (!this.host.running) this.start()
    })
  }

  #stopped(processNumber: number, reason: string): void {
    if (this.processNumber !== processNumber || !this.host.running) return
    if (this.#expectedDownMs !== undefined) this.kill({ power: true, silent: false, downMs: this.#expectedDownMs })
    else if (this.#unreadable?.processNumber === processNumber && /read \S+\.log: EIO/.test(reason))
      this.kill({ power: false, silent: false, downMs: this.#unreadable.downMs })
    else if ((hasOthers(this.#o) && isForWantOfOthers(reason)) || this.#foundNoSpace(processNumber, reason))
      this.kill({ power: false, silent: false, downMs: AGAIN_MS })
    else this.#o.fail(`${this.name}: ${reason}`)
  }

  #foundNoSpace(processNumber: number, reason: string): boolean {
    if (this.#crowdedProcess === processNumber && /no space left|quota exceeded/.test(reason)) return true
    // Damaged bytes that cannot be set aside must not be deleted either, so the node stops, and tries again at its next start.
    if (reason.includes('/set-aside/') && reason.includes('ENOSPC')) return true
    const isRefused = this.#refusedProcess === processNumber && /ENOSPC|EDQUOT/.test(reason)
    return isRefused && (this.#node === undefined || this.#closing !== undefined || this.#isRefusalOfStart)
  }
}

function configOf(o: ClusterNodeOptions): Config {
  const voters = o.voters.map(id => `${id}@${(o.voterHostOf ?? hostOf)(id)}:${INTERNAL_PORT}`).join(',')
  const isVoter = o.voters.includes(o.id)
  const { controllers = [] } = o
  const isBroker = !controllers.includes(o.id)
  const mayVote = isVoter || (o.votersChange && controllers.length === 0)
  return parseConfig({
    'node.id': String(o.id),
    ...(isBroker ? { listeners: `PLAINTEXT://${o.name}:${CLIENT_PORT}` } : { 'process.roles': 'controller' }),
    ...(!hasOthers(o)
      ? {}
      : {
          ...(isVoter || !o.votersChange
            ? { 'controller.quorum.voters': voters }
            : { 'controller.quorum.bootstrap.servers': voters.replaceAll(/\d+@/g, '') }),
          'internal.host': o.name,
          'internal.port': String(INTERNAL_PORT),
          'cluster.secret': SECRET,
        }),
    ...(mayVote ? {} : { 'process.roles': 'broker' }),
    ...o.properties,
  })
}

function hasOthers({ voters, controllers = [] }: ClusterNodeOptions): boolean {
  return voters.length > 1 || controllers.length > 0
}

/**
 * True if the start failed because the other nodes could not be reached, or because they still know the node with its previous disk.
 * An operator would start it again.
 */
function isForWantOfOthers(reason: string): boolean {
  const causes = /ETIMEDOUT|REQUEST_TIMED_OUT|NOT_CONTROLLER|BROKER_NOT_AVAILABLE|with another data directory is connected/
  return /the node did not open/.test(reason) && causes.test(reason)
}
