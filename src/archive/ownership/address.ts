// The store at a node's address, as that node knows it: whether it answers, and whether it is the cluster's archive (standing.ts).
import { KNOWN_ARCHIVE_KEY, NEWEST_NOTE_KEY } from '../../broker/upkeep/archive.ts'
import { type Env, EnvError, type Kv, type KvOperation } from '../../env/env.ts'
import type { Uuid } from '../../util/uuid.ts'
import { newestClaim } from '../format/claims.ts'
import { encodeIdentity, type Identity, readIdentity } from '../format/identity.ts'
import { copyName, IDENTITY, type NoteName, noteName, parseNoteName } from '../format/names.ts'
import { hasNote, listNotes } from '../format/notes.ts'
import { type ArchiveStores, checkKeyOf } from '../format/open.ts'
import { isOwn } from '../writing/fencing.ts'
import {
  type Found,
  isAccepted,
  isNewer,
  type KnownArchive,
  type Remembered,
  type Standing,
  standingOf,
  type ToldArchive,
} from './standing.ts'

const ID_BYTES = 16

interface AddressOptions {
  readonly stores: ArchiveStores
  readonly meta: Kv
  readonly clusterId: Uuid
}

export interface Survey extends Found {
  readonly standing: Standing
}

export class ArchiveAddress {
  readonly #env: Env
  readonly #o: AddressOptions
  #remembered: Remembered
  /** Undefined until the store has answered. */
  #standing: Standing | undefined
  /** When the last survey began, and the result of the last one that has ended; undefined if that has failed. */
  #surveyed: { readonly at: number; readonly standing: Standing | undefined } = { at: Number.NEGATIVE_INFINITY, standing: undefined }

  static async open(env: Env, o: AddressOptions): Promise<ArchiveAddress> {
    const [known, kept] = await Promise.all([o.meta.get(KNOWN_ARCHIVE_KEY), o.meta.get(NEWEST_NOTE_KEY)])
    return new ArchiveAddress(env, o, {
      clusterId: o.clusterId,
      known: known && JSON.parse(String(known)),
      keptNote: parseNoteName(String(kept)),
    })
  }

  private constructor(env: Env, o: AddressOptions, remembered: Remembered) {
    this.#env = env
    this.#o = o
    this.#remembered = remembered
  }

  get standing(): Standing | undefined {
    return this.#standing
  }

  /** True if records may leave the disk for this store. */
  get isConfirmed(): boolean {
    return this.#standing === 'own'
  }

  /** False if the store did not answer the last survey, or had nothing. */
  get hasArchive(): boolean {
    return this.#surveyed.standing !== undefined && this.#standing !== 'empty' && this.#standing !== 'new'
  }

  /** True if the last survey has found the cluster's archive, whatever a writer says. */
  get looksOwn(): boolean {
    return this.#surveyed.standing === 'own'
  }

  get known(): KnownArchive | undefined {
    return this.#remembered.known
  }

  /** The newest note of the cluster's archive that this node has had. */
  get keptNote(): NoteName | undefined {
    return this.#remembered.keptNote
  }

  /** Milliseconds since the last survey began. */
  get ageMs(): number {
    return this.#env.clock.now() - this.#surveyed.at
  }

  /** @throws EnvError if the store does not answer; ENOKEY if an archive of this cluster has another key */
  async survey(): Promise<Survey> {
    const { stores, clusterId } = this.#o
    const before = { remembered: this.#remembered, standing: this.#standing }
    this.#surveyed = { ...this.#surveyed, at: this.#env.clock.now() }
    try {
      const found = await findIn(stores, before.remembered.keptNote)
      const standing = standingOf(before.remembered, found)
      // Otherwise a writer has spoken meanwhile.
      if (this.#standing === before.standing && this.#remembered.known === before.remembered.known) this.#standing = standing
      if (found.claim?.clusterId === clusterId) checkKeyOf(stores, found.claim)
      this.#surveyed = { ...this.#surveyed, standing }
      return { ...found, standing }
    } catch (error) {
      this.#surveyed = { ...this.#surveyed, standing: undefined }
      throw error
    }
  }

  /** A store may list a note late, and a node must not go on from an older one after it has deleted segments that only the newer one names. */
  async keep(note: NoteName): Promise<void> {
    if (!this.isConfirmed) return
    await this.#o.meta.batch([{ type: 'put', key: NEWEST_NOTE_KEY, value: Buffer.from(noteName(note)) }], { sync: true })
    this.#remembered = { ...this.#remembered, keptNote: note }
  }

  /** Takes over what another broker knows, if that is newer. @returns true if the address must then be judged anew */
  async learn(known: KnownArchive | null): Promise<boolean> {
    const before = this.known
    if (known === null || !isNewer(known, before)) return false
    await this.#remember(known, { keepsNote: before === undefined && known.generation === 1 })
    return true
  }

  /** Takes the word of a writer whose claim this node has seen in its own store. */
  async follow({ known, isConfirmed }: ToldArchive): Promise<void> {
    await this.learn(known)
    if (isConfirmed && known?.id === this.known?.id) this.#standing = 'own'
    else if (this.#standing !== 'older copy') this.#standing = 'another'
    this.#surveyed = { ...this.#surveyed, standing: this.#surveyed.standing ?? this.#standing }
  }

  /**
   * For the writer, before its claim: gives the archive an identity, and takes it for the cluster's own if the survey allows that.
   * @throws EnvError of the store
   */
  async settle(survey: Survey): Promise<void> {
    const { standing, identity } = survey
    const { known } = this
    if (!isAccepted(standing)) {
      // An older copy parts from its original here.
      const other = identity === undefined ? await this.#firstIdentity() : identity.id === known?.id ? this.#newIdentity() : identity
      if (other.id === known?.id) throw new EnvError('EBUSY', `${this.#o.stores.plain.address} has come back at this moment`)
      if (other !== identity) await this.#putIdentity(other)
      this.#standing = standing === 'empty' ? 'another' : standing
      return
    }
    const own =
      standing === 'own' && known !== undefined ? { id: known.id, timeMs: known.sinceMs } : (identity ?? (await this.#firstIdentity()))
    if (own.id !== identity?.id) await this.#putIdentity(own)
    const generation = (known?.generation ?? Number(standing === 'handed over' && this.keptNote !== undefined && !survey.hasKeptClaim)) + 1
    if (own.id !== known?.id)
      await this.#remember({ id: own.id, generation, sinceMs: this.#env.clock.wallTime() }, { keepsNote: survey.hasKeptClaim })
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

  /** @param o.keepsNote  false if the kept note is one of the archive before */
  async #remember(known: KnownArchive, { keepsNote }: { readonly keepsNote: boolean }): Promise<void> {
    const operations: KvOperation[] = [{ type: 'put', key: KNOWN_ARCHIVE_KEY, value: Buffer.from(JSON.stringify(known)) }]
    if (!keepsNote) operations.push({ type: 'delete', key: NEWEST_NOTE_KEY })
    await this.#o.meta.batch(operations, { sync: true })
    this.#remembered = { ...this.#remembered, known, keptNote: keepsNote ? this.keptNote : undefined }
  }
}

/** Reads only names and objects that are never encrypted. */
async function findIn({ plain }: ArchiveStores, keptNote: NoteName | undefined): Promise<Found> {
  const [claims, identity] = await Promise.all([newestClaim(plain), readIdentity(plain)])
  const hasKeptNote = keptNote !== undefined && (await hasNote(plain, keptNote))
  if (keptNote === undefined || hasKeptNote)
    return { ...claims, identity, hasKeptNote, hasKeptClaim: hasKeptNote, reachesKeptNote: hasKeptNote }
  const { value: newest } = await listNotes(plain).next()
  const hasKeptClaim = await isOwn(plain, keptNote)
  const isNear =
    newest === undefined ||
    newest.epoch > keptNote.epoch ||
    (newest.epoch === keptNote.epoch ? newest.sequence : -1) >= keptNote.sequence - 1
  return {
    ...claims,
    identity,
    hasKeptNote,
    hasKeptClaim,
    reachesKeptNote: claims.highestEpoch > keptNote.epoch || (hasKeptClaim && isNear),
  }
}
