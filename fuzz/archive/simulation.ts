// Plays story.ts for one seed on simulated hosts. The seed draws the number of nodes of each cluster, encryption, tiered storage, the
// interval of the archive and how long it keeps backups. Three of four clusters have faults of their nodes and of their store; the others
// show that a healthy archive is at most one interval behind.
// Most seeds have one disaster instead of three, and an operator who makes a slip in each of the two clusters (../operators/slips.ts).
import { manifestNamesOf } from '../../src/archive/format/manifests.ts'
import { copyName, MANIFESTS, manifestName } from '../../src/archive/format/names.ts'
import { openArchive } from '../../src/archive/format/open.ts'
import { verifyArchive } from '../../src/archive/keeping/verify.ts'
import type { RestoreReport } from '../../src/archive/restore/report.ts'
import { type ArchiveRestore, restoreArchive } from '../../src/archive/restore/restore.ts'
import { type Env, EnvError, sleep } from '../../src/env/env.ts'
import { flushFile, writeFile } from '../../src/env/files.ts'
import { HEALTHY_STORE, type SimStore, type StoreFaults } from '../../src/env/virtual/objects.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import type { Fault } from '../../src/products/simulation/cluster/faults.ts'
import { hostOf } from '../../src/products/simulation/cluster/node.ts'
import { newArchiveKeyText } from '../../src/security/archive-key.ts'
import { replicasOf } from '../budget/judge.ts'
import { drawControllers } from '../cluster/cluster-plan.ts'
import { refuseFalseAlarms } from '../operators/advice.ts'
import { Mounts } from '../operators/mounts.ts'
import { Operator } from '../operators/operator.ts'
import { SlipPlan } from '../operators/slips.ts'
import { BUSY_MAINTENANCE } from '../plan.ts'
import { resultOf, type SeedOptions, type SeedResult } from '../result.ts'
import { Shop } from './shop.ts'
import { playStory, type ServingCluster, type Site } from './story.ts'

const DISASTERS = 3
const MAX_MS = 1_800_000
const DIRECTORY = '/data'
const KEY_FILE = '/archive.key'
/** Up to four brokers, and up to three separate controllers. */
const NODE_IDS = [1, 2, 3, 4, 5, 6, 7]
const NODE_COUNTS = [1, 2, 3, 3, 3, 4]
const MAX_FAULT_MS = 5000
/** A healthy round takes less than this. */
const ROUND_MS = 1000
/** Late requests and late listings of a store are over after this time. */
const SETTLING_MS = 60_000
const RESTORE_ATTEMPTS = 20

export async function simulateArchive(seed: number, options: SeedOptions = {}): Promise<SeedResult> {
  const world = new SimWorld(seed)
  world.trace.sink = options.trace
  options.onWorld?.(world)
  const slips = new SlipPlan(world, options.slip)
  const random = world.stream('shop')
  const logs = { maxBurst: 3, maxValueBytes: 400, segmentBytes: random.pick([2048, 8192, 65_536]), isTiered: random.chance(0.4) }
  const site = new SimulatedSite(world, { slips, isTiered: logs.isTiered })
  // A slip takes many intervals, so the clients are slower in these seeds.
  const shop = new Shop(site.office, { ...logs, pauseMs: slips.hasSlips ? site.intervalMs : site.intervalMs / 4 })
  const play = async (): Promise<void> => {
    await site.prepare()
    const broken = await playStory(site, shop, slips.hasSlips ? 1 : DISASTERS)
    if (broken.length > 0) throw new Error(`${broken.length} violated guarantees:\n${broken.slice(0, 10).join('\n')}`)
    await site.end()
  }
  const thrown = await world.run(() => Promise.race([site.failed, play()]), { maxMs: MAX_MS }).catch((error: unknown) => error)
  return resultOf(world, { thrown, hosts: [...NODE_IDS.map(hostOf), 'office'], counts: { ...site.counts, ...shop.counts } })
}

class SimulatedSite implements Site {
  readonly counts = {
    'restore points of deleted data': 0,
    'of them with a misbehaving store': 0,
    'restores to an earlier time': 0,
    'restores of a manifest that is not consistent': 0,
    'open transactions ended': 0,
    'logs with records only in the archive': 0,
    'separate controllers': 0,
    'faults of nodes': 0,
    'faults of stores': 0,
    'requests to delete an object': 0,
  }
  readonly office: Env
  readonly intervalMs: number
  /** Is rejected when a node stops for no reason. */
  readonly failed: Promise<never>
  #fail!: (error: unknown) => void
  readonly #world: SimWorld
  readonly #random: SeededRandom
  readonly #keyFile: string | undefined
  readonly #retentionMs: number
  readonly #slips: SlipPlan
  readonly #isTiered: boolean
  readonly #key: Buffer
  #cluster!: SimulatedCluster
  #operator!: Operator
  /** The time at which the operator had corrected a slip in this cluster. Earlier restore points may be damaged or missing. */
  #correctedMs = 0
  #clusterCount = 0
  #nodeCount: number
  /** The time at which the data were deleted, if the cluster had no fault. */
  #calmEndMs: number | undefined
  #destroyedMs = 0
  /** The objects in the store at that time. */
  #objectsAtEnd: ReadonlySet<string> = new Set()

  constructor(world: SimWorld, { slips, isTiered }: { readonly slips: SlipPlan; readonly isTiered: boolean }) {
    const random = world.stream('disasters')
    this.#world = world
    this.#random = random
    this.office = world.env('office')
    this.failed = new Promise((_, reject) => (this.#fail = reject))
    this.intervalMs = random.chance(0.05) && !slips.hasSlips ? 10_000 : random.pick([500, 1000])
    this.#retentionMs = random.pick([2, 4, slips.hasSlips ? 20 : 1000]) * this.intervalMs
    this.#keyFile = random.chance(0.5) ? KEY_FILE : undefined
    this.#nodeCount = random.pick(slips.nodeCounts(NODE_COUNTS))
    this.#slips = slips
    this.#isTiered = isTiered
    this.#key = Buffer.from(newArchiveKeyText(random))
  }

  /** Gives the key to every host. */
  async prepare(): Promise<void> {
    for (const env of [this.office, ...NODE_IDS.map(id => this.#world.env(hostOf(id)))]) await this.#giveKey(env)
  }

  async start(): Promise<ServingCluster> {
    this.#clusterCount++
    const properties = {
      ...BUSY_MAINTENANCE,
      'transaction.state.log.num.partitions': '2',
      'remote.log.storage.system.enable': 'true',
      'archive.address': this.#store.address,
      'archive.key.file': this.#keyFile ?? '',
      'archive.interval.ms': String(this.intervalMs),
      'archive.retention.ms': String(this.#retentionMs),
    }
    const mounts = new Mounts(this.#store.address, { isOneMachine: this.#random.chance(0.5) })
    const fail = (reason: string): void => this.#fail(new Error(reason))
    // A restore makes every node a broker and a voter.
    const controllers = this.#clusterCount === 1 && this.#nodeCount > 1 ? drawControllers(this.#world.stream('layout')) : 0
    this.counts['separate controllers'] += controllers
    this.#cluster = new SimulatedCluster(this.#world, { nodes: this.#nodeCount, controllers, properties, archive: mounts.opener(), fail })
    await this.#cluster.start()
    while (this.#cluster.whatIsMissing() !== '') await this.#sleep(100)
    if (this.#correctedMs > 0) await this.#operator.audit({ nodes: this.#cluster.nodes })
    this.#correctedMs = 0
    this.#operator = new Operator(this.office, String(this.#clusterCount), {
      cluster: this.#cluster,
      mounts,
      keyFile: this.#keyFile,
      giveKey: env => this.#giveKey(env),
      intervalMs: this.intervalMs,
      retentionMs: this.#retentionMs,
      isTiered: this.#isTiered,
      deletedBefore: new Map(),
      counts: this.counts,
      fail: this.#fail,
    })
    if (this.#random.chance(0.2)) this.#store.faults = { ...HEALTHY_STORE, lostResponseChance: 0.1, halfWriteChance: 0.2 }
    return { bootstrapServers: this.#cluster.brokers.join(), nodeCount: this.#nodeCount }
  }

  newProcess(): Env {
    return this.#world.env(`clients-${this.#clusterCount}`)
  }

  preview(): Promise<RestoreReport | undefined> {
    return this.#restore({ target: { directory: DIRECTORY, nodeCount: 1 }, executes: false }).catch(unlessOfStore)
  }

  async wait(): Promise<void> {
    const random = this.#random
    if (this.#slips.hasSlips) {
      await this.#slips.underLoad(this.#operator)
      this.#correctedMs = this.office.clock.wallTime()
    }
    const endsAt = this.#world.now + random.between(0, 6 * this.intervalMs + 4000)
    const isCalm = this.#store.faults === HEALTHY_STORE && random.chance(0.3)
    while (this.#world.now < endsAt) {
      if (!isCalm) this.#causeFault()
      await this.#sleep(Math.min(endsAt - this.#world.now, random.between(0, 3 * this.intervalMs)))
      await refuseFalseAlarms(this.#operator, { isCalm })
    }
    this.#calmEndMs = isCalm ? this.office.clock.wallTime() : undefined
  }

  async destroy(): Promise<void> {
    const world = this.#world
    this.#destroyedMs = this.office.clock.wallTime()
    this.#objectsAtEnd = new Set(this.#store.contents.range({}).map(([name]) => name))
    this.counts['restore points of deleted data']++
    if (this.#store.faults !== HEALTHY_STORE) this.counts['of them with a misbehaving store']++
    this.counts['requests to delete an object'] += this.#store.requests.delete
    const logs = this.#cluster.nodes.flatMap(replicasOf).map(({ log }) => log)
    this.counts['logs with records only in the archive'] += logs.filter(log => log.localStartOffset > log.logStartOffset).length
    world.crash(`clients-${this.#clusterCount}`, { power: true })
    for (const node of this.#cluster.nodes) node.kill({ power: true, silent: false, downMs: Number.POSITIVE_INFINITY })
    this.#cluster.heal()
    for (const { name } of this.#cluster.nodes) world.restart(name)
    // The faults that were under way find the hosts running, and so start no old node.
    await this.#sleep(MAX_FAULT_MS)
    await this.#deleteData()
  }

  async restore(fromMs: number): Promise<RestoreReport> {
    const random = this.#random
    const nowMs = this.office.clock.wallTime()
    const atMs = random.chance(0.25)
      ? Math.ceil(random.between(Math.max(fromMs, this.#correctedMs, nowMs - MAX_FAULT_MS - this.#retentionMs), nowMs))
      : undefined
    this.#nodeCount = random.pick(this.#slips.nodeCounts(NODE_COUNTS))
    const report = await this.#restoreNodes(atMs)
    const wantedMs = Math.min(atMs ?? nowMs, this.#calmEndMs ?? 0)
    if (report.timeMs > (atMs ?? nowMs)) throw new Error(`a restore to ${atMs} brought the later time ${report.timeMs}`)
    // A round in which a log was compacted is not consistent (src/archive/writing/copier.ts), so the one before it may count.
    if (wantedMs - Math.min(report.timeMs, report.consistentTimeMs! + this.intervalMs) > this.intervalMs + ROUND_MS)
      throw new Error(`a healthy archive lacks ${wantedMs - report.consistentTimeMs!} ms before ${wantedMs}`)
    if (report.consistentTimeMs === null) throw new Error('the archive has lost its consistent manifests')
    if (atMs !== undefined) this.counts['restores to an earlier time']++
    if (report.consistentTimeMs !== report.timeMs) this.counts['restores of a manifest that is not consistent']++
    this.counts['open transactions ended'] += report.transactions.committed + report.transactions.aborted
    await this.#verify()
    // A restore that has ended must survive a power cut.
    for (const name of NODE_IDS.map(hostOf)) {
      this.#world.crash(name, { power: true })
      this.#world.restart(name)
    }
    return report
  }

  /** Call it when the clients of the last cluster have ended. */
  async end(): Promise<void> {
    if (this.#slips.hasSlips) await this.#slips.atEnd(this.#operator)
  }

  async #giveKey({ disk }: Env): Promise<void> {
    const file = await disk.open(KEY_FILE, 'create')
    await writeFile(file, this.#key)
    await flushFile(file)
    await file.close()
    await disk.syncDirectory('/')
  }

  get #store(): SimStore {
    return this.#world.objects.store(`s3://bucket/cluster-${this.#clusterCount}`)
  }

  /** The store goes on misbehaving, but an outage ends. Like an operator, this tries again after an error of the store. */
  async #restoreNodes(atMs: number | undefined): Promise<RestoreReport> {
    const store = this.#store
    store.faults = { ...store.faults, refusalChance: Math.min(0.05, store.faults.refusalChance) }
    const nodes = NODE_IDS.slice(0, this.#nodeCount).map(nodeId => ({ env: this.#world.env(hostOf(nodeId)), nodeId, directory: DIRECTORY }))
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#restore({ target: { nodes }, replicationFactor: Math.min(3, nodes.length), atMs, executes: true })
      } catch (error) {
        if (attempt === RESTORE_ATTEMPTS || !(error instanceof EnvError && ['EIO', 'ETIMEDOUT'].includes(error.code))) throw error
        await this.#deleteData()
      }
    }
  }

  /** No fault may leave a manifest whose objects are missing or damaged. */
  async #verify(): Promise<void> {
    const store = this.#store
    store.faults = HEALTHY_STORE
    await this.#sleep(SETTLING_MS)
    const archive = await openArchive(this.office, { address: store.address, keyFile: this.#keyFile })
    const manifests = await manifestNamesOf(archive.store)
    const expired = manifests.filter(({ timeMs }) => timeMs < this.#destroyedMs - this.#retentionMs).map(manifestName)
    // A late request can bring back a manifest whose chain a clean-up has deleted. Only the next clean-up would delete it again.
    for (const name of expired) if (!this.#objectsAtEnd.has(name)) store.set(name, undefined)
    const halves = this.#halvesOf(expired)
    const { faults } = await verifyArchive(archive, { isNewestOnly: false }).finally(() => archive.store.close())
    // The store may have kept half of the newest manifest, and its writer has died before the next attempt.
    const [newest] = store.list({ prefix: MANIFESTS, limit: 1 }).objects
    // An older restore point may need an object that the operator has damaged, and whose records no disk has any more.
    const damaged = [...this.#operator.damaged.keys(), ...halves]
    const damage = faults.filter(fault => !fault.startsWith(newest!.name) && !damaged.some(name => fault.includes(name)))
    if (damage.length > 0) throw new Error(`the archive is damaged:\n${damage.join('\n')}`)
  }

  /**
   * If a clean-up has deleted only one of an expired manifest and its copy, the self-check stores that one again. The store may keep half
   * of it, and the cluster may die before the next attempt.
   */
  #halvesOf(expired: readonly string[]): string[] {
    const sizeOf = (name: string): number => this.#store.contents.get(name)?.length ?? 0
    const halves = (one: string, other: string): string[] =>
      this.#store.contents.get(one) !== undefined && sizeOf(one) < sizeOf(other) ? [one] : []
    return expired.flatMap(name => [...halves(copyName(name), name), ...halves(name, copyName(name))])
  }

  #restore(options: Omit<ArchiveRestore, 'archive'>): Promise<RestoreReport> {
    return restoreArchive(this.office, { ...options, archive: this.#store.address, keyFile: this.#keyFile })
  }

  async #deleteData(): Promise<void> {
    for (const { disk } of NODE_IDS.map(id => this.#world.env(hostOf(id)))) {
      await disk.remove(DIRECTORY)
      await disk.syncDirectory('/')
    }
  }

  #causeFault(): void {
    const random = this.#random
    if (random.chance(0.5)) {
      this.counts['faults of stores']++
      this.#store.faults = drawStoreFaults(random, this.#store)
    } else if (this.#cluster.nodes.every(node => node.serves)) {
      this.counts['faults of nodes']++
      this.#cluster.apply(drawFault(random, this.#cluster))
    }
  }

  #sleep(ms: number): Promise<void> {
    return sleep(this.office.clock, ms)
  }
}

function drawStoreFaults(random: SeededRandom, { sizeBytes }: SimStore): StoreFaults {
  const kinds: readonly Partial<StoreFaults>[] = [
    { latencyMs: [20, 600] },
    { refusalChance: random.pick([0.1, 0.3, 1]) },
    { lostResponseChance: 0.15 },
    { lateEffectChance: 0.2 },
    { halfWriteChance: 0.25 },
    { listingDelayMs: random.pick([2000, 30_000]) },
    { capacityBytes: sizeBytes + random.integer(20_000) },
  ]
  return { ...HEALTHY_STORE, ...random.pick(kinds), ...random.pick(kinds) }
}

function drawFault(random: SeededRandom, { nodes }: SimulatedCluster): Fault {
  const host = random.pick(nodes).name
  const peers = nodes.map(({ name }) => name).filter(name => name !== host)
  const ms = random.integer(MAX_FAULT_MS)
  return random.pick<Fault>([
    { type: 'kill', host, power: random.chance(0.5), silent: random.chance(0.3), downMs: ms },
    { type: 'restart', host, downMs: ms },
    { type: 'pause', host, ms },
    { type: 'cut', host, peers, inward: true, outward: true, refusing: false, ms, resendMs: 200 },
    { type: 'slowLink', host, peers, delayMs: random.integer(300), jitterMs: 50, ms },
  ])
}

function unlessOfStore(error: unknown): undefined {
  if (!(error instanceof EnvError)) throw error
}
