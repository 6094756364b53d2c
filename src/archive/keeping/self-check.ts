// The writer reads the whole archive again and again (verify.ts), at a limited rate, and repairs what it finds:
// 1. from other objects (damage.ts);
// 2. in place, from the disk of any broker that has the records (patch.ts);
// 3. for the newest restore point only: the leaders copy the records anew, or the writer begins with a new writer epoch.
// The objects of the newest restore point that are left are `damaged`. Their records stay on the disks, and the status names them.
import { EnvError, sleep } from '../../env/env.ts'
import { listAll, type ObjectStore } from '../../env/objects.ts'
import { type PartitionExtent, partitionIn, partitionsIn } from '../format/catalogue.ts'
import { chainOf, manifestNamesOf } from '../format/manifests.ts'
import { manifestName, SEGMENTS, TAILS } from '../format/names.ts'
import { removedTopicsOf } from '../format/open.ts'
import type { ArchiveMemory } from '../ownership/memory.ts'
import type { Problems } from '../writing/problems.ts'
import { archivingBrokers, type RoundParts, retentionMsOf } from '../writing/rounds.ts'
import { checkExtent, checkPair, type Damage, repairFromStore } from './damage.ts'
import { type VerifyOptions, verifyArchive } from './verify.ts'

/** A request counts as at least so many bytes, which limits the rate of requests too. */
const REQUEST_BYTES = 100_000
const LEAST_PERIOD_INTERVALS = 30
const MAX_PERIOD_MS = 30 * 86_400_000
/** A request to the store is repeated so often, because a pass may take days. */
const ATTEMPTS = 10

interface SelfCheckParts extends Pick<RoundParts, 'host' | 'stores' | 'newest' | 'ask'> {
  readonly memory: ArchiveMemory
  readonly problems: Problems
  /** Makes the writer begin with a new writer epoch, a full manifest and new metadata. */
  readonly renew: () => void
}

export class SelfCheck {
  readonly #parts: SelfCheckParts
  /** Damaged records that no broker could store again, by object and position. */
  readonly #lost = new Map<string, PartitionExtent>()
  /** Repairs run one after another, because two of them may change one object. Never rejects. */
  #repairing: Promise<unknown> = Promise.resolve()
  /** In milliseconds since 1970; undefined before the first poll. */
  #dueAtMs: number | undefined
  /** Stands for the pass that is under way. */
  #pass: object | undefined

  constructor(parts: SelfCheckParts) {
    this.#parts = parts
  }

  /** The names of the objects of the newest restore point that are damaged or missing. */
  get damaged(): string[] {
    for (const [key, lost] of this.#lost) if (!this.#isInNewest(lost)) this.#lost.delete(key)
    return [...new Set([...this.#lost.values()].map(({ extent }) => extent.name))]
  }

  /** Begins a pass if one is due. */
  poll(): void {
    const { host, newest, problems } = this.#parts
    const { config, env } = host.broker
    if (this.#pass !== undefined || newest.restorePoint === undefined || config['archive.verify.bytes.per.second'] === 0) return
    if (env.clock.wallTime() < (this.#dueAtMs ?? 0)) return
    const pass = (this.#pass = {})
    void problems.quietly(() => this.#run(pass)).then(() => this.#pass === pass && (this.#pass = undefined))
  }

  /** This broker is no longer the writer. */
  stop(): void {
    this.#pass = undefined
  }

  /** The cluster's archive is back, so the damage was that of another store. Findings that are still under way are checked again. */
  forget(): void {
    this.#lost.clear()
    void this.checkNow([])
  }

  /** Takes over the damage that earlier writers have found. It counts until a check says otherwise. */
  inherit(names: readonly string[]): void {
    const damaged = new Set(names)
    const places = this.#placesOfNewest().filter(({ extent }) => damaged.has(extent.name) && !this.#lost.has(placeOf(extent)))
    for (const place of places) this.#lost.set(placeOf(place.extent), place)
    if (places.length > 0) void this.checkNow([])
  }

  /** Checks extents at which a reader has failed. Never rejects. */
  suspect(suspects: readonly PartitionExtent[]): Promise<void> {
    const isNew = ({ extent }: PartitionExtent) => !this.#lost.has(placeOf(extent))
    return this.#inTurn(async () => this.#repair(await this.#check(suspects.filter(isNew))))
  }

  /** Checks these extents, all that are known as lost, and the metadata and manifests of the newest restore point. Never rejects. */
  checkNow(damaged: readonly PartitionExtent[]): Promise<void> {
    return this.#inTurn(async () => {
      const { stores, newest } = this.#parts
      const all = new Map([...this.#lost.values(), ...damaged].map(each => [placeOf(each.extent), each]))
      const damages = await this.#check([...all.values()])
      for (const name of newest.restorePoint === undefined ? [] : this.#pairsOfNewest())
        damages.push(...[await checkPair(stores.store, name)].filter(each => each !== undefined))
      for (const key of all.keys())
        if (!damages.some(each => each.kind === 'records' && placeOf(each.extent) === key)) this.#lost.delete(key)
      await this.#repair(damages)
    })
  }

  async #run(pass: object): Promise<void> {
    const { host, stores, memory } = this.#parts
    const { clock } = host.broker.env
    const [startMs, intervalMs] = [clock.wallTime(), host.broker.config['archive.interval.ms']]
    // Damage is to be found while earlier restore points and the disks still have the records, and soon in a new archive.
    const periodOf = (ageMs: number) =>
      Math.min(MAX_PERIOD_MS, retentionMsOf(host) / 2, Math.max(LEAST_PERIOD_INTERVALS * intervalMs, ageMs / 2))
    const { address } = stores.plain
    const { nextCheck } = memory.facts
    if (this.#dueAtMs === undefined) {
      // The archive may have moved, and not all of it.
      if (nextCheck?.address !== address) await this.#checkListing()
      const keptMs = nextCheck?.address === address ? nextCheck.dueAtMs : 0
      this.#dueAtMs = Math.max(startMs + periodOf(0), Math.min(keptMs, startMs + periodOf(Number.POSITIVE_INFINITY)))
      return
    }
    this.#dueAtMs = startMs + periodOf(0)
    await this.#checkListing()
    const [plain, store] = [this.#paced(stores.plain, pass), this.#paced(stores.store, pass)]
    const oldestMs = (await manifestNamesOf(store)).at(-1)?.timeMs ?? startMs
    const onDamage: VerifyOptions['onDamage'] = (damages, { hasExpired }) =>
      this.#inTurn(() => this.#repair(hasExpired ? damages.filter(damage => this.#concernsNewest(damage)) : damages))
    await verifyArchive(
      { plain, store, removedTopics: await removedTopicsOf(plain) },
      { isNewestOnly: false, objectsAtOnce: 1, isForRepair: true, onDamage },
    )
    if (this.#lost.size > 0) await this.checkNow([])
    this.#dueAtMs = startMs + periodOf(startMs - oldestMs)
    if (this.#pass === pass) await memory.change({ nextCheck: { address, dueAtMs: this.#dueAtMs } })
  }

  /** The same store at the rate of archive.verify.bytes.per.second. It fails when the pass is stopped. */
  #paced(store: ObjectStore, pass: object): ObjectStore {
    const { env, config } = this.#parts.host.broker
    const paced = async <T>(request: () => Promise<T>, bytesOf: (result: T) => number): Promise<T> => {
      for (let attempt = 1; ; attempt++) {
        if (this.#pass !== pass) throw new EnvError('ECANCELED', 'the check of the archive was stopped')
        const startedAt = env.clock.now()
        const [result] = await Promise.allSettled([request()])
        const isAway = result.status === 'rejected' && !['ENOENT', 'ECORRUPT'].includes(result.reason.code) && attempt < ATTEMPTS
        const bytes = Math.max(REQUEST_BYTES, result.status === 'fulfilled' ? bytesOf(result.value) : 0)
        const pauseMs = isAway ? config['archive.interval.ms'] : (1000 * bytes) / config['archive.verify.bytes.per.second']
        await sleep(env.clock, Math.max(0, startedAt + pauseMs - env.clock.now()))
        if (result.status === 'fulfilled') return result.value
        if (!isAway) throw result.reason
      }
    }
    return {
      address: store.address,
      get: (name, range) =>
        paced(
          () => store.get(name, range),
          bytes => bytes.length,
        ),
      list: options =>
        paced(
          () => store.list(options),
          () => 0,
        ),
      put: (name, body, options) => store.put(name, body, options),
      delete: name => store.delete(name),
      close: () => store.close(),
    }
  }

  async #check(extents: readonly PartitionExtent[]): Promise<Damage[]> {
    const damages: Damage[] = []
    for (const place of extents) {
      const { restorePoint } = this.#parts.newest
      const partition = restorePoint && partitionIn(restorePoint.catalogue, place)
      const damage = partition && (await checkExtent(this.#parts.stores.store, { partition, extent: place.extent }))
      if (damage !== undefined) damages.push(damage)
    }
    return damages
  }

  async #repair(damages: readonly Damage[]): Promise<void> {
    const { host, stores, renew } = this.#parts
    if (damages.length === 0 || !(await this.#parts.newest.isInStore())) return
    const tell = ({ cause }: Damage, effect: string) => host.broker.env.logger.log('warn', 'found damage in the archive', { cause, effect })
    const objects = new Map<string, (Damage & PartitionExtent)[]>()
    for (const damage of damages) {
      if (damage.kind === 'records') objects.set(damage.name, [...(objects.get(damage.name) ?? []), damage])
      else if (await repairFromStore(stores.store, damage)) {
        if (damage.kind !== 'one of two' || !damage.isMissing) tell(damage, 'it is stored again')
      } else if (damage.kind === 'both of two' && this.#concernsNewest(damage)) {
        tell(damage, 'the newest restore point is written again')
        renew()
      }
    }
    for (const extents of objects.values()) {
      // The drive may have been unmounted for a moment, and have come back before `isInStore`.
      if (extents.every(each => this.#isInNewest(each)) && (await this.#check(extents)).length === 0) continue
      const left = await this.#patch(extents)
      const isKnown = left.length > 0 && left.every(({ extent }) => this.#lost.has(placeOf(extent)))
      for (const { extent } of extents) this.#lost.delete(placeOf(extent))
      const inNewest = left.filter(each => this.#isInNewest(each))
      for (const { topicId, partition, extent } of inNewest) this.#lost.set(placeOf(extent), { topicId, partition, extent })
      if (left.length === 0) tell(extents[0]!, 'it is stored again')
      else if (!isKnown)
        tell(
          extents[0]!,
          inNewest.length > 0
            ? 'it cannot be repaired, because no broker has the same bytes on disk'
            : 'only earlier restore points lack these records',
        )
    }
  }

  /** Asks one broker after another. @returns the extents that none of them could store again */
  async #patch(extents: readonly PartitionExtent[]): Promise<readonly PartitionExtent[]> {
    const { host, ask } = this.#parts
    let left = extents.map(({ topicId, partition, extent }) => ({ topicId, partition, extent }))
    for (const brokerId of archivingBrokers(host.broker.image)) {
      let answer: Awaited<ReturnType<typeof ask<'patch'>>> = 'busy'
      while (answer === 'busy' && left.length > 0) answer = await ask(brokerId, 'patch', { damaged: left })
      const patched = answer === 'busy' ? [] : (answer ?? [])
      left = left.filter(({ extent }) => !patched.includes(extent.position))
    }
    return left
  }

  #placesOfNewest(): PartitionExtent[] {
    const partitions = partitionsIn(this.#parts.newest.restorePoint?.catalogue ?? new Map())
    return [...partitions].flatMap(({ topicId, partition, extents }) => extents.map(extent => ({ topicId, partition, extent })))
  }

  /** Finds missing objects at once, which a pass may reach only after days. */
  async #checkListing(): Promise<void> {
    const places = this.#placesOfNewest()
    const unlisted = new Set(places.map(({ extent }) => extent.name))
    for (const prefix of [SEGMENTS, TAILS]) for await (const { name } of listAll(this.#parts.stores.plain, prefix)) unlisted.delete(name)
    await this.suspect(places.filter(place => unlisted.has(place.extent.name) && this.#isInNewest(place)))
  }

  #concernsNewest(damage: Damage): boolean {
    if (damage.kind === 'records') return this.#isInNewest(damage)
    return damage.kind === 'description'
      ? this.#isInNewest({ ...damage.partition, extent: damage.extent })
      : this.#pairsOfNewest().includes(damage.name)
  }

  #pairsOfNewest(): string[] {
    const manifest = this.#parts.newest.restorePoint?.manifest
    return manifest === undefined ? [] : [manifest.metadata, ...[...chainOf(manifest), manifest].map(manifestName)]
  }

  #isInNewest(place: PartitionExtent): boolean {
    const { restorePoint } = this.#parts.newest
    return (
      (restorePoint && partitionIn(restorePoint.catalogue, place))?.extents.some(extent => placeOf(extent) === placeOf(place.extent)) ===
      true
    )
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#repairing.then(() => this.#parts.problems.quietly(work))
    this.#repairing = done
    return done
  }
}

function placeOf({ name, position }: PartitionExtent['extent']): string {
  return `${name} ${position}`
}
