// The newest note of this cluster, with its catalogue, as every broker keeps it in memory. Its name is also kept in `meta`
// (../ownership/memory.ts).
import type { Logger } from '../../env/env.ts'
import { shellWord } from '../../util/quote.ts'
import type { Uuid } from '../../util/uuid.ts'
import { applyChanges, type Catalogue, partitionsIn } from '../format/catalogue.ts'
import { type Claim, isHandedOver } from '../format/claims.ts'
import { putTwice, unlessLost } from '../format/envelope.ts'
import { readMetadata } from '../format/metadata.ts'
import { compareStamps, type NoteName, nameOf, noteName } from '../format/names.ts'
import { chainOf, encodeNote, findMoment, headerOf, type Moment, type Note, readMoment, readNote } from '../format/notes.ts'
import type { ArchiveStores } from '../format/open.ts'
import type { ArchiveAddress } from '../ownership/address.ts'
import { isOwn } from './fencing.ts'

interface NewestNoteOptions {
  readonly stores: ArchiveStores
  readonly address: Pick<ArchiveAddress, 'keptNote' | 'keep'>
  readonly clusterId: Uuid
  readonly logger: Logger
}

export class NewestNote {
  readonly #o: NewestNoteOptions
  readonly #listeners: (() => void)[] = []
  /** Null: this broker knows no note that the archive has. Undefined: the store has not answered yet. */
  #moment: Moment | null | undefined
  /** Changes run one after another. Never rejects. */
  #changing: Promise<unknown> = Promise.resolve()

  constructor(o: NewestNoteOptions) {
    this.#o = o
  }

  get isLoaded(): boolean {
    return this.#moment !== undefined
  }

  /** Its catalogue changes in place, so read it again after every `await`. */
  get moment(): Moment | undefined {
    return this.#moment ?? undefined
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Reads the note that this broker had before its start. Later ones may be those of another copy of the data directories, so it goes on
   * only at the word of a writer.
   * @throws EnvError if the store does not answer
   */
  load(): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.isLoaded) this.#publish((await this.#readKept()) ?? null)
    })
  }

  /**
   * Looks for the note on which the writer with this claim builds. Notes from before a hand-over count only if this broker has had them:
   * another copy of the data directories has the same cluster id, and may have other records under the same leader epochs.
   * @throws as `findMoment`
   */
  findFor(claim: Claim): Promise<void> {
    return this.#inTurn(async () => {
      const { plain, store } = this.#o.stores
      const { moment: found } = await findMoment(store)
      const isOurs =
        found?.note.clusterId === claim.clusterId &&
        (await isOwn(plain, found.note)) &&
        !(await isHandedOver(plain, found.note.epoch, claim.epoch))
      const [listed, own] = [isOurs ? found : undefined, this.#moment ?? (await this.#readKept())]
      const isOwnNewer = own !== undefined && (listed === undefined || compareStamps(own.note, listed.note) > 0)
      await this.#set((isOwnNewer ? await this.#readable(own) : undefined) ?? listed ?? null)
    })
  }

  /** Returns false if the store is not the one that has the note. @throws EnvError if the store does not answer */
  async isInStore(): Promise<boolean> {
    return this.moment !== undefined && isOwn(this.#o.stores.plain, this.moment.note)
  }

  /** Reads the chain of the note, and stores the note anew if a part is lost. @throws EnvError if the store does not answer */
  keepReadable(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#moment != null) this.#moment = (await this.#readable(this.#moment)) ?? this.#moment
    })
  }

  /**
   * Goes on to the note that the writer names.
   * @returns the note that this broker has, if it is newer and the archive still has its objects; it stays then
   * @throws as `readMoment`
   */
  moveTo(name: NoteName | null): Promise<NoteName | undefined> {
    return this.#inTurn(async () => {
      const own = this.#moment?.note
      if (own !== undefined && name !== null && noteName(own) === noteName(name)) return undefined
      const isOwnNewer = own !== undefined && (name === null || compareStamps(own, name) > 0)
      if (isOwnNewer && (await this.#readable(this.#moment!)) !== undefined) return own
      if (name === null) await this.#set(null)
      else await this.#add(await readNote(this.#o.stores.store, name))
      return undefined
    })
  }

  /** Goes on to a note that this broker has written. */
  add(note: Note): Promise<void> {
    return this.#inTurn(() => this.#add(note))
  }

  async #add(note: Note): Promise<void> {
    const [before, own] = [chainOf(note).at(-1), this.#moment]
    if (before !== undefined && (own == null || noteName(before) !== noteName(own.note)))
      return this.#set(await readMoment(this.#o.stores.store, note))
    await this.#keepName(note)
    const catalogue: Catalogue = before === undefined ? new Map() : own!.catalogue
    applyChanges(catalogue, note)
    this.#publish({ note: headerOf(note), catalogue })
  }

  async #readKept(): Promise<Moment | undefined> {
    const kept = this.#o.address.keptNote
    const moment = kept && (await unlessLost(readMoment(this.#o.stores.store, kept)))
    return moment?.note.clusterId === this.#o.clusterId ? moment : undefined
  }

  /**
   * If the chain of a moment is damaged, the catalogue in memory may be all that still names segments which have left the disks. It is
   * then stored as a full note, under the same name.
   * @returns undefined if the claim or the metadata of the moment are lost too: the store was emptied, or the moment has expired
   */
  async #readable(moment: Moment): Promise<Moment | undefined> {
    const { stores, logger } = this.#o
    const { note, catalogue } = moment
    if ((await unlessLost(readMoment(stores.store, note))) !== undefined) return moment
    if (!(await isOwn(stores.plain, note)) || (await unlessLost(readMetadata(stores.store, note.metadata))) === undefined) return undefined
    const full = { ...note, chain: [] }
    await putTwice(stores.store, noteName(note), encodeNote({ ...full, changed: [...partitionsIn(catalogue)], dropped: [] }))
    logger.log('warn', 'stored a note of the archive anew', {
      cause: 'it or an earlier one was damaged or deleted',
      advice: `run ottla archive verify ${shellWord(stores.plain.address)}`,
    })
    return { note: full, catalogue }
  }

  async #set(moment: Moment | null): Promise<void> {
    if (moment !== null) await this.#keepName(moment.note)
    this.#publish(moment)
  }

  #publish(moment: Moment | null): void {
    this.#moment = moment
    for (const listener of this.#listeners) listener()
  }

  #keepName(note: NoteName): Promise<void> {
    return this.#o.address.keep(nameOf(note))
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#changing.then(change)
    this.#changing = changed.catch(() => {})
    return changed
  }
}
