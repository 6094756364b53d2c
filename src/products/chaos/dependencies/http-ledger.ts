// The effects of the calls to an HTTP service. Pure. As a real service does, it recognizes a repeated call:
// - by its URL, if the method is idempotent (RFC 9110, 9.2.2). The last body counts;
// - else by its idempotency key, within its route. The first call counts, even if a later one is for another input.
import { plainText } from '../../../util/quote.ts'
import type { Fields, StateRow, StateWrite } from '../state/state.ts'
import type { ReusedKey } from '../story/events.ts'
import { type DependencySetting, isLookup, type StoredOutput } from './dependency.ts'

export interface HttpCall {
  readonly method: string
  readonly url: string
  /** See `StoredOutput.store`. */
  readonly store: string
  readonly ids: readonly string[]
  /** Such as `path`, `query.page` and `body.order.id`. */
  readonly fields: Fields
  /** Such as `headers.idempotency-key`. They are no part of the state. */
  readonly headers: Fields
}

export interface KeyRules {
  /** Headers or fields that hold an idempotency key, though their names do not say so. */
  readonly keyNames?: readonly string[] | undefined
  /** The entries of `SampleLine.otherIds`. A key that is made of one repeats because the input does. */
  readonly repeatedIds?: readonly (readonly [field: string, value: string])[] | undefined
}

/** A call, or an item of a batch that has its own key. */
interface Action extends Pick<HttpCall, 'ids' | 'fields'> {
  readonly key: string | undefined
}

const MOST_CALLS = 500_000
const MOST_TEXT_LENGTH = 1000
const IDEMPOTENT = ['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE']
const KEY_NAME = /idempoten(c[ye]|(c[ye]|t)[-_.]?(key|token|u?u?id|ref(erence)?))$/i

export class HttpLedger {
  /** Calls that count as one have the same key in these two. */
  readonly outputs = new Map<string, StoredOutput>()
  readonly rows = new Map<string, StateRow>()
  readonly writes: StateWrite[] = []
  readonly stores = new Set<string>()
  readonly #rules: KeyRules
  readonly #idsIn: DependencySetting['idsIn']

  constructor(rules: KeyRules, idsIn: DependencySetting['idsIn']) {
    this.#rules = rules
    this.#idsIn = idsIn
  }

  /**
   * @returns the key, if the service has ignored an input for it. That input has an output, since the program is done with it, but no row
   * @throws Error if the calls cannot be judged
   */
  add(call: HttpCall, outcome: Pick<StateWrite, 'isCommitted' | 'isHit'>): ReusedKey | undefined {
    const { method, url, store, ids, fields } = call
    if (Math.max(this.outputs.size + this.stores.size, this.writes.length) > MOST_CALLS)
      throw new Error(`there are more than ${MOST_CALLS} calls`)
    const effects = outcome.isCommitted ? this.#actionsOf(call).map(action => this.#apply(call, action)) : []
    if (isLookup(store)) return undefined
    const count = effects.filter(({ isChange }) => isChange).length
    const body = Object.entries(fields).flatMap(([name, value]) => (isOfBody(name) ? `${name.replace(/^body\./, '')}=${value}` : []))
    const text = [method, url, ...body].join(' ').slice(0, MOST_TEXT_LENGTH)
    this.writes.push({ subject: store, text, ids, changes: count === 0 ? {} : { [store]: count }, ...outcome })
    const reused = effects.flatMap(effect => effect.reused ?? [])
    return reused[0] && { ...reused[0], ignoredIds: reused.flatMap(({ ignoredIds }) => ignoredIds) }
  }

  #actionsOf({ method, ids, fields, headers }: HttpCall): Action[] {
    const given = Object.entries({ ...headers, ...fields }).filter(([, value]) => value && !/^(true|false)$/.test(value))
    const bare = (path: string) => `.${path.replace(/\[\d*\]/g, '').toLowerCase()}`
    const named = given.filter(([path]) => this.#rules.keyNames?.some(name => bare(path).endsWith(bare(name))))
    const keys = named.length > 0 ? named : given.filter(([path]) => KEY_NAME.test(path))
    const itemOf = (path: string) => /^body.*\[\d+\]/.exec(path)?.[0]
    // A body may quote the input with its key, so the outermost one counts.
    const [whole] = keys.filter(([path]) => !itemOf(path)).sort(([a], [b]) => a.split('.').length - b.split('.').length)
    if (whole !== undefined || keys.length === 0 || IDEMPOTENT.includes(method)) return [{ ids, fields, key: whole?.[1] ?? undefined }]
    const common = Object.entries(fields).filter(([name]) => !keys.some(([path]) => name.startsWith(itemOf(path)!)))
    return keys.map(([path, key]) => {
      const item = itemOf(path)!
      const own = Object.entries(fields).flatMap(([name, value]) =>
        name.startsWith(item) ? [[name.replace(/\[\d+\]/, ''), value] as const] : [],
      )
      const ownIds = this.#idsIn(own.map(([, value]) => Buffer.from(value ?? '')))
      return { ids: ownIds.length > 0 ? ownIds : ids, fields: Object.fromEntries([...common, ...own]), key: key! }
    })
  }

  #apply({ method, url, store }: HttpCall, { ids, fields, key }: Action): { readonly isChange: boolean; readonly reused?: ReusedKey } {
    const isByUrl = IDEMPOTENT.includes(method)
    const identity = JSON.stringify([store, isByUrl ? url : (key ?? this.writes.length)])
    for (const id of ids) this.outputs.set(`${identity} ${id}`, { id, store })
    this.stores.add(store)
    if (isLookup(store)) return { isChange: false }
    const earlier = this.rows.get(identity)
    if (earlier === undefined || isByUrl) {
      this.rows.set(identity, { place: store, ids, fields, key: isByUrl ? Object.keys(fields).filter(name => !isOfBody(name)) : [] })
      return { isChange: JSON.stringify(earlier?.fields) !== JSON.stringify(fields) }
    }
    const ignoredIds = ids.filter(id => !earlier.ids.includes(id))
    if (ignoredIds.length === 0) return { isChange: false }
    this.#refuseRepeatedId(key!)
    return { isChange: false, reused: { key: key!, firstIds: earlier.ids, ignoredIds } }
  }

  #refuseRepeatedId(key: string): void {
    const words = (text: string) => ` ${text.split(/[^\p{L}\d]+/u).join(' ')} `
    const [field] = this.#rules.repeatedIds?.find(([, value]) => value !== '' && words(key).includes(words(value))) ?? []
    if (field === undefined) return
    throw new Error(
      `different inputs have the idempotency key '${plainText(key)}', and the sample repeats that value in ${field}. ` +
        `If the field is unique in real input, add --id ${field}. If not, a service ignores all of these calls but the first`,
    )
  }
}

const isOfBody = (field: string): boolean => field.startsWith('body')
