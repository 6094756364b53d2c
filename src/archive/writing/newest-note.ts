// The newest note of this cluster, with its catalogue, as every broker keeps it in memory. Its name is also kept in `meta`: a store may
// list a note late, and a broker must not go on from an older one after it has deleted segments that only the newer one names.
import { NEWEST_NOTE_KEY } from '../../broker/upkeep/archive.ts'
import type { Kv } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import type { Uuid } from '../../util/uuid.ts'
import { applyChanges, type Catalogue } from '../format/catalogue.ts'
import { unlessLost } from '../format/envelope.ts'
import { compareStamps, type NoteName, noteName, parseNoteName } from '../format/names.ts'
import { chainOf, findMoment, headerOf, type Moment, type Note, readMoment, readNote } from '../format/notes.ts'

export class NewestNote {
  readonly #o: { readonly store: ObjectStore; readonly meta: Kv; readonly clusterId: Uuid }
  readonly #listeners: (() => void)[] = []
  /** Null: the archive has no note of this cluster. Undefined: that is not known yet. */
  #moment: Moment | null | undefined
  /** Changes run one after another. Never rejects. */
  #changing: Promise<unknown> = Promise.resolve()

  constructor(o: { readonly store: ObjectStore; readonly meta: Kv; readonly clusterId: Uuid }) {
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

  /** Looks for the newest note in the store. @throws as `findMoment` */
  load(): Promise<void> {
    return this.#inTurn(async () => {
      const { moment: listed } = await findMoment(this.#o.store)
      const kept = parseNoteName(String(await this.#o.meta.get(NEWEST_NOTE_KEY)))
      const isNewer = kept !== undefined && (listed === undefined || compareStamps(kept, listed.note) > 0)
      const moment = (isNewer ? await unlessLost(readMoment(this.#o.store, kept)) : undefined) ?? listed
      await this.#set(moment?.note.clusterId === this.#o.clusterId ? moment : null)
    })
  }

  /**
   * Goes on to the note that the writer names.
   * @returns the note that this broker has, if it is newer and can still be read; it stays then
   * @throws as `readMoment`
   */
  moveTo(name: NoteName | null): Promise<NoteName | undefined> {
    return this.#inTurn(async () => {
      const own = this.#moment?.note
      if (own !== undefined && name !== null && noteName(own) === noteName(name)) return undefined
      const isOwnNewer = own !== undefined && (name === null || compareStamps(own, name) > 0)
      if (isOwnNewer && (await unlessLost(readMoment(this.#o.store, own))) !== undefined) return own
      if (name === null) await this.#set(null)
      else await this.#add(await readNote(this.#o.store, name))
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
      return this.#set(await readMoment(this.#o.store, note))
    await this.#keepName(note)
    const catalogue: Catalogue = before === undefined ? new Map() : own!.catalogue
    applyChanges(catalogue, note)
    this.#publish({ note: headerOf(note), catalogue })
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
    return this.#o.meta.batch([{ type: 'put', key: NEWEST_NOTE_KEY, value: Buffer.from(noteName(note)) }], { sync: true })
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#changing.then(change)
    this.#changing = changed.catch(() => {})
    return changed
  }
}
