// The clients of the users who are logged in. The console knows no passwords of its own: a login is one at a broker.
import type { SaslOptions } from '../../../../client/api.ts'
import type { NetworkEnv } from '../../../../env/env.ts'
import { hmacSha256 } from '../../../../util/hmac.ts'
import { failureOf, OperationError } from '../../../operations/failure.ts'
import { ANSWER_TIMEOUT_MS } from '../../../operations/records/range-reader.ts'
import type { ConsoleSetup } from '../context.ts'
import type { CallerAddress } from '../proxies.ts'
import { FailedLogins } from './sessions.ts'
import { UserClient } from './user-client.ts'

export interface Credentials {
  readonly username: string
  readonly password: string
}

interface Entry {
  /** `sasl` is the login that has worked. */
  readonly opening: Promise<Opened>
  opened?: Opened
  usedAtMs: number
}

interface Opened {
  readonly client: UserClient
  readonly sasl: SaslOptions | undefined
}

const MOST_USERS = 32
const IDLE_MS = 300_000

export class Clients {
  readonly #env: NetworkEnv
  readonly #setup: ConsoleSetup
  /** By a keyed hash of name and password, so that the time of a look-up says nothing about them. */
  readonly #entries = new Map<string, Entry>()
  readonly #hashKey: Buffer
  readonly #failures = new FailedLogins()

  constructor(env: NetworkEnv, setup: ConsoleSetup) {
    this.#env = env
    this.#setup = setup
    this.#hashKey = env.random.bytes(32)
  }

  /**
   * For credentials that a request has brought.
   * @throws OperationError if they are wrong, or too many were
   */
  async logIn(credentials: Credentials, address: CallerAddress): Promise<UserClient> {
    const attempt = { ...address, username: credentials.username, atMs: this.#env.clock.now() }
    this.#failures.refuseIfTooMany(attempt)
    if (this.#entries.has(this.#keyOf(credentials))) return this.of(credentials)
    // It counts from its beginning, so that many attempts at the same time are limited too.
    this.#failures.add(attempt)
    try {
      const client = await this.of(credentials)
      this.#failures.remove(attempt)
      return client
    } catch (error) {
      if (failureOf(error).kind !== 'login') this.#failures.remove(attempt)
      throw error
    }
  }

  /** @param credentials  undefined if the console asks for no login */
  async of(credentials: Credentials | undefined): Promise<UserClient> {
    const key = this.#keyOf(credentials)
    const entry = this.#entries.get(key) ?? this.#add(key, credentials)
    entry.usedAtMs = this.#env.clock.now()
    return (await entry.opening).client
  }

  /**
   * Closes the clients that nobody uses, and those whose password is no longer valid: brokers leave open connections open.
   * @returns the closed ones
   */
  async sweep(inUse: ReadonlySet<UserClient>): Promise<readonly UserClient[]> {
    const sweepOne = async ([key, entry]: [string, Entry]) => {
      if (entry.opened === undefined) return []
      const { client, sasl } = entry.opened
      const isIdle = !inUse.has(client) && !client.redrives.isRunning && this.#env.clock.now() - entry.usedAtMs > IDLE_MS
      if (!isIdle && (sasl === undefined || (await this.#accepts(sasl).catch(() => true)))) return []
      this.#entries.delete(key)
      await client.close()
      return [client]
    }
    return (await Promise.all([...this.#entries].map(sweepOne))).flat()
  }

  async close(): Promise<void> {
    const entries = [...this.#entries.values()]
    this.#entries.clear()
    await Promise.all(entries.map(({ opened }) => opened?.client.close()))
  }

  #add(key: string, credentials: Credentials | undefined): Entry {
    if (this.#entries.size >= MOST_USERS)
      throw new OperationError(
        'limit',
        `${MOST_USERS} users are working with this console. Try again in a few minutes, or use another node.`,
      )
    const entry: Entry = { opening: this.#open(credentials), usedAtMs: 0 }
    this.#entries.set(key, entry)
    entry.opening.then(
      opened => void (this.#entries.has(key) ? (entry.opened = opened) : opened.client.close()),
      () => this.#entries.delete(key),
    )
    return entry
  }

  async #open(credentials: Credentials | undefined): Promise<Opened> {
    const { connect, registry } = this.#setup
    const sasl = credentials && (await this.#loginOf(credentials))
    return { sasl, client: new UserClient(this.#env, { user: credentials?.username ?? null, connect: () => connect(sasl), registry }) }
  }

  async #loginOf(credentials: Credentials): Promise<SaslOptions> {
    const { mechanisms } = this.#setup
    for (const mechanism of mechanisms) if (await this.#accepts({ mechanism, ...credentials })) return { mechanism, ...credentials }
    const tried = mechanisms.map(name => name.toUpperCase()).join(', ')
    throw new OperationError('login', `The cluster does not accept this user with this password. Mechanisms tried: ${tried}.`)
  }

  /** @throws if no broker answers */
  async #accepts(sasl: SaslOptions): Promise<boolean> {
    await using kafka = this.#setup.connect(sasl)
    try {
      await kafka.admin({ timeoutMs: ANSWER_TIMEOUT_MS }).reach()
      return true
    } catch (error) {
      if (failureOf(error).kind === 'login') return false
      throw error
    }
  }

  #keyOf(credentials: Credentials | undefined): string {
    return hmacSha256(this.#hashKey, [JSON.stringify([credentials?.username, credentials?.password])]).toString('base64')
  }
}
