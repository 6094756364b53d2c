// The story of fuzz/archive/story.ts with real processes, started and restored by the command line as users do.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ServingCluster, Site } from '../../../../fuzz/archive/story.ts'
import type { RestoreReport } from '../../../../src/archive/restore/report.ts'
import { type Env, sleep } from '../../../../src/env/env.ts'
import { realEnv } from '../../../../src/env/real/env.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { doorsOf } from '../../../../src/products/testing/embedded/doors.ts'
import { NodeProcess } from '../../../../src/products/testing/embedded/node-process.ts'
import { Links } from '../../../../src/products/testing/faults/links.ts'
import { type Broker, localClusterPids, ottla, settingFlags, startBroker } from '../../../harness/broker.ts'
import { ProcessError } from '../../../harness/process.ts'

export interface RealSiteOptions {
  /** For data directories. */
  readonly folder: string
  /** Each cluster has its archive below this address. */
  readonly store: string
  readonly keyFile: string | undefined
}

export interface Place {
  readonly directory: string
  readonly archive: string
  readonly nodeCount: number
}

const ARCHIVE_INTERVAL_MS = 2000
const START_MS = 120_000

export class RealSite implements Site {
  readonly office: Env = realEnv({ logger: silentLogger })
  /** For each disaster, the milliseconds between the restored time and the kill. */
  readonly lostMs: number[] = []
  readonly #options: RealSiteOptions
  /** The clusters that may still run, with their directories. The one of the story is the first. */
  readonly #running = new Map<Broker, Place>()
  #place: Place
  #clients: NodeProcess | undefined
  #killedAtMs = 0

  constructor(options: RealSiteOptions) {
    this.#options = options
    this.#place = this.placeFor('cluster-0', 3)
  }

  /** The cluster of the story, while it runs. */
  get current(): Place & ServingCluster {
    const [cluster] = this.#running.keys()
    return { ...this.#place, bootstrapServers: cluster!.bootstrap }
  }

  placeFor(name: string, nodeCount: number): Place {
    return { directory: join(this.#options.folder, name), archive: `${this.#options.store}/${name}`, nodeCount }
  }

  async start(): Promise<ServingCluster> {
    await this.startAt(this.#place)
    return this.current
  }

  async startAt(place: Place): Promise<Broker> {
    const { directory, archive, nodeCount } = place
    const settings = [
      `archive.interval.ms=${ARCHIVE_INTERVAL_MS}`,
      'log.retention.check.interval.ms=1000',
      'log.cleaner.backoff.ms=500',
      'remote.log.storage.system.enable=true',
    ]
    const words = ['--data', directory, '--port', '0', '--console', 'off', '--archive', archive, ...this.#keyWords]
    const cluster = await startBroker([...words, ...(nodeCount > 1 ? ['-n', `${nodeCount}`] : []), ...settingFlags(settings)], START_MS)
    this.#running.set(cluster, place)
    return cluster
  }

  newProcess(): Env {
    const { clock } = this.office
    this.#clients = new NodeProcess(clock, () => {})
    return doorsOf(this.#clients, this.office, { id: 0, links: new Links(), internalPorts: new Map(), clock, nodeCount: 1 }).env
  }

  preview(archive: string = this.#place.archive): Promise<RestoreReport | undefined> {
    return this.#restore(archive, ['--data', join(this.#options.folder, 'preview')]).catch(error => {
      if (!(error instanceof ProcessError && /no archive|no backup yet/.test(error.message))) throw error
      return undefined
    })
  }

  /** Now and then, one node of several dies some time before the others. */
  async wait(): Promise<void> {
    const { clock, random } = this.office
    await sleep(clock, random.integer(3 * ARCHIVE_INTERVAL_MS))
    const pids = pidsOfNodes(this.#place)
    if (pids.length < 3 || random.fraction() < 0.5) return
    process.kill(pids[random.integer(pids.length)]!, 'SIGKILL')
    await sleep(clock, random.integer(3 * ARCHIVE_INTERVAL_MS))
  }

  async destroy(): Promise<void> {
    this.#killedAtMs = Date.now()
    await this.killAll()
    rmSync(this.#place.directory, { recursive: true, maxRetries: 10 })
  }

  async restore(): Promise<RestoreReport> {
    const { archive } = this.#place
    this.#place = this.placeFor(`cluster-${this.lostMs.length + 1}`, this.office.random.fraction() < 0.3 ? 1 : 3)
    const report = await this.restoreTo(this.#place, archive)
    this.lostMs.push(this.#killedAtMs - report.timeMs)
    return report
  }

  restoreTo({ directory, nodeCount }: Place, archive: string): Promise<RestoreReport> {
    return this.#restore(archive, ['--data', directory, '-n', `${nodeCount}`, '-r', `${nodeCount}`, '--execute'])
  }

  /** @throws ProcessError if the archive is damaged */
  async verify(archive: string): Promise<void> {
    await ottla(['archive', 'verify', archive, ...this.#keyWords])
  }

  async killAll(): Promise<void> {
    const running = [...this.#running]
    this.#running.clear()
    // The nodes first: they would stop in order when their parent is gone.
    for (const pid of running.flatMap(([, place]) => pidsOfNodes(place))) killUnlessGone(pid)
    this.#clients?.end()
    await Promise.all(running.map(([cluster]) => cluster.kill()))
  }

  get #keyWords(): string[] {
    const { keyFile } = this.#options
    return keyFile === undefined ? [] : ['--archive-key-file', keyFile]
  }

  async #restore(archive: string, words: readonly string[]): Promise<RestoreReport> {
    return JSON.parse(await ottla(['restore', archive, '--json', ...this.#keyWords, ...words]))
  }
}

/** Empty for a single node, which is the process that was started. */
function pidsOfNodes({ directory, nodeCount }: Place): number[] {
  return nodeCount === 1 ? [] : localClusterPids(directory)
}

function killUnlessGone(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}
