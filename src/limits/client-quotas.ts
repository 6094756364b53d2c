// The quotas of clients: how much each user, client id or address may use. Pure. KIP-13, KIP-55, KIP-546, KIP-599, KIP-612.
// Facts: org.apache.kafka.server.quota.ClientQuotaManager. The first of these that has a quota for the key decides:
//   user and client id · user and any client id · user · any user and client id · any user and any client id · any user · client id · any
//   client id
// A quota for "any" counts each user or client id for itself.
// A client may use up the quota of WINDOW_SECONDS at once. Then it waits until the rate has caught up, as Kafka's average over its samples
// demands.
import { fullHost } from '../util/address.ts'
import { hashOf } from '../util/hmac.ts'
import { type Debt, settle } from './rate-debt.ts'

export const ENTITY_TYPES = ['user', 'client-id', 'ip'] as const

/** Null stands for every user, client id or address without a quota of its own. Users and client ids can be combined. */
export type QuotaEntity = { readonly [Type in (typeof ENTITY_TYPES)[number]]?: string | null }

/** Quotas of users and client ids: bytes per second, percent of one processor core, partitions per second. */
export type ClientQuotaKey = 'producer_byte_rate' | 'consumer_byte_rate' | 'request_percentage' | 'controller_mutation_rate'

export const CONNECTION_RATE = 'connection_creation_rate'

export interface QuotaClient {
  readonly user: string
  readonly clientId: string
}

/** Equal for equal entities only. */
export function keyOfEntity(entity: QuotaEntity): string {
  return JSON.stringify(ENTITY_TYPES.filter(type => type in entity).map(type => [type, entity[type]]))
}

/** Kafka's answers have the order of its hash maps, and the tests of clients rely on it. For the parts of an entity, it is the alphabet. */
export function inKafkasOrder<Part extends { readonly entityType: string }>(parts: readonly Part[]): Part[] {
  return parts.toSorted((a, b) => (a.entityType < b.entityType ? -1 : 1))
}

const WINDOW_SECONDS = 10
/** Beyond this number, the accounts of clients that owe nothing are forgotten. */
const MAX_IDLE_ACCOUNTS = 10_000
/** Clients choose their ids, which may have 32 KB. A longer name is kept as its hash. */
const MAX_ACCOUNT_LENGTH = 300

interface Limit {
  /** All clients with this account share the quota. */
  readonly account: string
  readonly ratePerSecond: number
}

export class ClientQuotas {
  /** Values by entity, then by quota. There are no empty inner maps. */
  readonly #quotas = new Map<string, Map<string, number>>()
  readonly #debts = new Map<string, Debt & { ratePerSecond: number }>()
  #forgetsAt = MAX_IDLE_ACCOUNTS

  get isEmpty(): boolean {
    return this.#quotas.size === 0
  }

  /**
   * @param entity  an address may have any of its forms
   * @param value  undefined removes the quota
   */
  set(entity: QuotaEntity, key: string, value: number | undefined): void {
    const id = keyOfEntity(typeof entity.ip === 'string' ? { ip: fullHost(entity.ip) } : entity)
    const values = this.#quotas.get(id) ?? new Map<string, number>()
    if (value === undefined) values.delete(key)
    else values.set(key, value)
    if (values.size === 0) this.#quotas.delete(id)
    else this.#quotas.set(id, values)
  }

  /**
   * Counts an amount that the client has used.
   * @returns how long it has to wait, in milliseconds; 0 within its quota
   */
  charge(key: ClientQuotaKey, client: QuotaClient, o: { readonly amount: number; readonly now: number }): number {
    return this.#charge(this.#limitOf(key, client), o)
  }

  /** The most that the client may use at once. */
  atOnce(key: ClientQuotaKey, client: QuotaClient): number {
    const limit = this.#limitOf(key, client)
    return limit === undefined ? Number.POSITIVE_INFINITY : limit.ratePerSecond * WINDOW_SECONDS
  }

  /** Counts a new connection from an address in its full form. Returns false if there were too many. */
  mayConnect(ip: string, now: number): boolean {
    const ratePerSecond = this.#valueOf(CONNECTION_RATE, { ip }) ?? this.#valueOf(CONNECTION_RATE, { ip: null })
    if (ratePerSecond === undefined) return true
    const limit = { account: `${CONNECTION_RATE} ${ip}`, ratePerSecond }
    if (this.#charge(limit, { amount: 1, now }) === 0) return true
    this.#charge(limit, { amount: -1, now })
    return false
  }

  #charge(limit: Limit | undefined, { amount, now }: { readonly amount: number; readonly now: number }): number {
    if (limit === undefined) return 0
    const { ratePerSecond } = limit
    const account =
      limit.account.length > MAX_ACCOUNT_LENGTH ? hashOf('sha256', Buffer.from(limit.account)).toString('base64') : limit.account
    const debt = this.#debts.get(account) ?? { amount: 0, atMs: now, ratePerSecond }
    debt.ratePerSecond = ratePerSecond
    settle(debt, { ratePerSecond, now })
    debt.amount += amount
    if (this.#debts.size >= this.#forgetsAt && !this.#debts.has(account)) this.#forget(now)
    this.#debts.set(account, debt)
    return Math.max(0, (debt.amount / ratePerSecond - WINDOW_SECONDS) * 1000)
  }

  #forget(now: number): void {
    for (const [account, debt] of this.#debts) {
      settle(debt, { ratePerSecond: debt.ratePerSecond, now })
      if (debt.amount === 0) this.#debts.delete(account)
    }
    // So it is rarely done in vain when very many clients owe something.
    this.#forgetsAt = Math.max(MAX_IDLE_ACCOUNTS, 2 * this.#debts.size)
  }

  #limitOf(key: ClientQuotaKey, { user, clientId }: QuotaClient): Limit | undefined {
    const [both, ofUser, ofId] = [JSON.stringify([user, clientId]), `user ${user}`, `client ${clientId}`]
    const candidates: readonly (readonly [QuotaEntity, string])[] = [
      [{ user, 'client-id': clientId }, both],
      [{ user, 'client-id': null }, both],
      [{ user }, ofUser],
      [{ user: null, 'client-id': clientId }, both],
      [{ user: null, 'client-id': null }, both],
      [{ user: null }, ofUser],
      [{ 'client-id': clientId }, ofId],
      [{ 'client-id': null }, ofId],
    ]
    for (const [entity, account] of candidates) {
      const ratePerSecond = this.#valueOf(key, entity)
      if (ratePerSecond !== undefined) return { account: `${key} ${account}`, ratePerSecond }
    }
    return undefined
  }

  #valueOf(key: string, entity: QuotaEntity): number | undefined {
    return this.#quotas.get(keyOfEntity(entity))?.get(key)
  }
}
