// The store at a node's address, as that node knows it: whether it answers, and whether it is the cluster's archive (standing.ts).
import { type Env, EnvError } from '../../env/env.ts'
import type { Uuid } from '../../util/uuid.ts'
import { encodeIdentity, type Identity, readIdentity } from '../format/identity.ts'
import { hasManifest, listManifests } from '../format/manifests.ts'
import { copyName, IDENTITY, type ManifestName } from '../format/names.ts'
import { type ArchiveStores, checkKeyOf } from '../format/open.ts'
import { newestWriterEpoch } from '../format/writer-epochs.ts'
import { isOwn } from '../writing/fencing.ts'
import type { ArchiveMemory } from './memory.ts'
import { type Found, isAccepted, isNewer, type KnownArchive, knownAfter, type Standing, standingOf, type ToldArchive } from './standing.ts'

const ID_BYTES = 16

interface AddressOptions {
  readonly stores: ArchiveStores
  readonly memory: ArchiveMemory
  readonly clusterId: Uuid
}

export interface Survey extends Found {
  readonly standing: Standing
}

export class ArchiveAddress {
  readonly #env: Env
  readonly #o: AddressOptions
  /** Undefined until the store has answered. */
  #standing: Standing | undefined
  /** When the last survey began. */
  #surveyedAt = Number.NEGATIVE_INFINITY
  /** The result of the last survey that has ended; undefined if it has failed. */
  #surveyed: Pick<Survey, 'standing' | 'highestEpoch' | 'hasKeptEpoch'> | undefined

  constructor(env: Env, o: AddressOptions) {
    this.#env = env
    this.#o = o
  }

  get standing(): Standing | undefined {
    return this.#standing
  }

  /** True if the store is the cluster's archive. */
  get isConfirmed(): boolean {
    return this.#standing === 'own'
  }

  /** False if the store did not answer the last survey, or had nothing. */
  get hasArchive(): boolean {
    return this.#surveyed !== undefined && this.#standing !== 'empty' && this.#standing !== 'new'
  }

  /** True if logs may look for their segments here. Without the kept writer epoch, these may be of another copy of the cluster. */
  get isSearched(): boolean {
    return this.hasArchive && (this.#standing === 'own' || this.#standing === 'handed over' || this.#surveyed!.hasKeptEpoch)
  }

  /** True if the last survey has found the cluster's archive, whatever a writer says. */
  get looksOwn(): boolean {
    return this.#surveyed?.standing === 'own'
  }

  get known(): KnownArchive | undefined {
    return this.#o.memory.facts.known
  }

  get keptManifest(): ManifestName | undefined {
    return this.#o.memory.facts.keptManifest
  }

  /** True if the store has a writer epoch after the kept manifest. Another copy of the cluster may then delete what that manifest names. */
  get isOvertaken(): boolean {
    return (this.#surveyed?.highestEpoch ?? 0) > (this.keptManifest?.epoch ?? 0)
  }

  /** Returns whether an object of this epoch may have been stored by this copy of the cluster. */
  isOwnEpoch(epoch: number): boolean {
    const { known, keptManifest, isSetBack } = this.#o.memory.facts
    if (keptManifest !== undefined && isSetBack === undefined && epoch > keptManifest.epoch) return false
    return known?.foreignEpochs.some(([first, last]) => first <= epoch && epoch <= last) !== true
  }

  /** Milliseconds since the last survey began. */
  get ageMs(): number {
    return this.#env.clock.now() - this.#surveyedAt
  }

  /** @throws EnvError if the store does not answer; ENOKEY if an archive of this cluster has another key */
  async survey(): Promise<Survey> {
    const { stores, clusterId } = this.#o
    const before = { clusterId, known: this.known, keptManifest: this.keptManifest, standing: this.#standing }
    this.#surveyedAt = this.#env.clock.now()
    try {
      const found = await findIn(stores, before.keptManifest)
      const standing = standingOf(before, found)
      // Otherwise a writer has spoken meanwhile.
      if (this.#standing === before.standing && this.known === before.known) this.#standing = standing
      if (found.writerEpoch?.clusterId === clusterId) checkKeyOf(stores, found.writerEpoch)
      this.#surveyed = { ...found, standing }
      return { ...found, standing }
    } catch (error) {
      this.#surveyed = undefined
      throw error
    }
  }

  /** Manifests of another archive are not remembered. */
  async keep(keptManifest: ManifestName): Promise<void> {
    if (this.isConfirmed) await this.#o.memory.change({ keptManifest, isSetBack: undefined, isLeft: undefined })
  }

  /** Takes over what another broker knows, if that is newer. @returns true if the address must then be judged anew */
  async learn(known: KnownArchive | null): Promise<boolean> {
    const before = this.known
    if (known === null || !isNewer(known, before)) return false
    await this.#remember(known, { isSameArchive: before === undefined ? known.generation === 1 : before.id === known.id })
    return before?.id !== known.id
  }

  /** Takes the word of a writer whose epoch this node has seen in its own store. */
  async follow({ known, isConfirmed }: ToldArchive, epoch: number): Promise<void> {
    await this.learn(known)
    if (isConfirmed && known?.id === this.known?.id) this.#standing = 'own'
    else if (this.#standing !== 'older copy') this.#standing = 'another'
    this.#surveyed = { standing: this.#standing, hasKeptEpoch: false, ...this.#surveyed, highestEpoch: epoch }
  }

  /**
   * For the writer, before it takes its epoch: gives the archive an identity, and takes it for the cluster's own if the survey allows that.
   * @param lastOwnEpoch  as in `knownAfter`
   * @throws EnvError of the store
   */
  async settle(survey: Survey, lastOwnEpoch: number | undefined): Promise<void> {
    const { standing, identity } = survey
    const { known, keptManifest } = this
    if (!isAccepted(standing)) {
      // An older copy parts from its original here.
      const other = identity === undefined ? await this.#firstIdentity() : identity.id === known?.id ? this.#newIdentity() : identity
      if (other.id === known?.id) throw new EnvError('EBUSY', `${this.#o.stores.plain.address} has just become available again`)
      if (other !== identity) await this.#putIdentity(other)
      this.#standing = standing === 'empty' ? 'another' : standing
      return
    }
    const own =
      standing === 'own' && known !== undefined ? { id: known.id, timeMs: known.sinceMs } : (identity ?? (await this.#firstIdentity()))
    if (own.id !== identity?.id) await this.#putIdentity(own)
    const after = knownAfter({ known, keptManifest }, survey, { id: own.id, nowMs: this.#env.clock.wallTime(), lastOwnEpoch })
    if (after !== known) await this.#remember(after, { isSameArchive: own.id === known?.id || survey.hasKeptEpoch })
    this.#standing = 'own'
  }

  /** Another broker may get here at the same moment, and a drive may have been mounted since the survey. */
  async #firstIdentity(): Promise<Identity> {
    const { plain } = this.#o.stores
    const identity = this.#newIdentity()
    await plain.put(IDENTITY, encodeIdentity(identity), { onlyIfAbsent: true })
    return (await readIdentity(plain)) ?? identity
  }

  #newIdentity(): Identity {
    return { id: this.#env.random.bytes(ID_BYTES).toString('hex'), timeMs: this.#env.clock.wallTime() }
  }

  /** The copy comes last. After a failure in between, the next survey finds the new identity. */
  async #putIdentity(identity: Identity): Promise<void> {
    for (const name of [IDENTITY, copyName(IDENTITY)]) await this.#o.stores.plain.put(name, encodeIdentity(identity))
  }

  #remember(known: KnownArchive, { isSameArchive }: { readonly isSameArchive: boolean }): Promise<void> {
    return this.#o.memory.change(
      isSameArchive ? { known } : { known, keptManifest: undefined, joinedEpoch: undefined, damaged: undefined, nextCheck: undefined },
    )
  }
}

/** Reads only names and objects that are never encrypted. */
async function findIn({ plain }: ArchiveStores, keptManifest: ManifestName | undefined): Promise<Found> {
  const [writerEpochs, identity] = await Promise.all([newestWriterEpoch(plain), readIdentity(plain)])
  const hasKeptManifest = keptManifest !== undefined && (await hasManifest(plain, keptManifest))
  if (keptManifest === undefined || hasKeptManifest)
    return { ...writerEpochs, identity, hasKeptManifest, hasKeptEpoch: hasKeptManifest, reachesKeptManifest: hasKeptManifest }
  const { value: newest } = await listManifests(plain).next()
  const hasKeptEpoch = await isOwn(plain, keptManifest)
  const isNear =
    newest === undefined ||
    newest.epoch > keptManifest.epoch ||
    (newest.epoch === keptManifest.epoch ? newest.sequence : -1) >= keptManifest.sequence - 1
  return {
    ...writerEpochs,
    identity,
    hasKeptManifest,
    hasKeptEpoch,
    reachesKeptManifest: hasKeptEpoch && (writerEpochs.highestEpoch > keptManifest.epoch || isNear),
  }
}
