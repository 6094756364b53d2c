// A connection to the real server: its login, and then either Ottla's own queries, or the messages of the program.
import type { Socket } from 'node:net'
import type { Random } from '../../../../env/env.ts'
import { dial, limitSilence, type SocketAddress } from '../../../../env/real/loopback.ts'
import { clientFirst, provesServer, replyTo } from '../../../../security/sasl/scram.ts'
import { plainMessage } from '../../../../util/quote.ts'
import { encode, encodeStartup, FROM_CLIENT, FROM_SERVER, fieldsOf, type Message, MessageReader, message, readValues } from './wire.ts'

/** Plain JSON. */
export interface Login {
  readonly address: SocketAddress
  readonly user: string
  readonly password: string
  readonly database: string
}

/** An error that the server has sent. */
export class PostgresError extends Error {
  readonly code: string
  readonly response: Message

  constructor(response: Message) {
    const { C: code = '', M: text = '', D: detail } = fieldsOf(response)
    super(plainMessage(detail === undefined ? text : `${text} (${detail})`))
    this.code = code
    this.response = response
  }
}

const PASSWORD = 'p'
const AUTHENTICATION = { done: 0, cleartext: 3, sasl: 10 }
const SCRAM = 'SCRAM-SHA-256'
const LOGIN_MS = 30_000
const QUERY_MS = 300_000

export class Session {
  readonly socket: Socket
  /** The server's messages after the login, up to ReadyForQuery. */
  readonly welcome: Message[] = [message(FROM_SERVER.authentication, AUTHENTICATION.done)]
  /** As of the end of the last query. */
  isInTransaction = false
  readonly #chunks: AsyncIterator<Buffer>
  readonly #reader = new MessageReader()
  #unread: Message[] = []

  /** @param parameters  of the startup; those of `login` replace its user and its database */
  static async open(
    random: Random,
    login: Login,
    parameters: Readonly<Record<string, string>> = { client_encoding: 'UTF8' },
  ): Promise<Session> {
    const session = new Session(limitSilence(dial(login.address), LOGIN_MS))
    try {
      session.socket.write(encodeStartup({ ...parameters, user: login.user, database: login.database }))
      await session.#authenticate(random, login.password)
      while (session.welcome.at(-1)!.type !== FROM_SERVER.ready) session.welcome.push(await session.#nextOfLogin())
      limitSilence(session.socket, 0)
      return session
    } catch (error) {
      session.close()
      throw error
    }
  }

  private constructor(socket: Socket) {
    // `read` reports the errors.
    this.socket = socket.on('error', () => {}).on('timeout', () => socket.destroy(new Error('Postgres does not respond')))
    this.#chunks = socket[Symbol.asyncIterator]()
  }

  /** Resolves with at least one message. @throws Error when the connection ends */
  async read(): Promise<Message[]> {
    while (this.#unread.length === 0) {
      const { done, value } = await this.#chunks.next()
      if (done) throw new Error('Postgres has closed the connection')
      this.#unread = this.#reader.push(value)
    }
    return this.#unread.splice(0)
  }

  /**
   * Calls must not overlap.
   * @param data  for COPY FROM STDIN
   * @returns the rows as texts
   * @throws PostgresError
   */
  async query(sql: string, data = ''): Promise<string[][]> {
    const rows: string[][] = []
    let failure: PostgresError | undefined
    limitSilence(this.socket, QUERY_MS).write(encode([message(FROM_CLIENT.query, sql)]))
    let next = await this.#next()
    for (; next.type !== FROM_SERVER.ready; next = await this.#next()) {
      if (next.type === FROM_SERVER.row) rows.push(readValues(next.body).map(value => value?.toString() ?? ''))
      if (next.type === FROM_SERVER.error) failure ??= new PostgresError(next)
      if (next.type === FROM_SERVER.copyIn)
        this.socket.write(encode([message(FROM_CLIENT.copyData, Buffer.from(data)), message(FROM_CLIENT.copyDone)]))
    }
    this.isInTransaction = next.body.toString() !== 'I'
    limitSilence(this.socket, 0)
    if (failure !== undefined) throw failure
    return rows
  }

  close(): void {
    this.socket.destroy()
  }

  async #next(): Promise<Message> {
    if (this.#unread.length === 0) this.#unread = await this.read()
    if (this.#unread[0]!.type === '') throw new Error('the server does not speak the protocol of Postgres')
    return this.#unread.shift()!
  }

  async #nextOfLogin(): Promise<Message> {
    const next = await this.#next()
    if (next.type === FROM_SERVER.error) throw new PostgresError(next)
    return next
  }

  /** Sends the fields, if there are any, and returns the server's next step of the login. */
  async #exchange(...fields: (string | number | Buffer)[]): Promise<{ readonly method: number; readonly data: Buffer }> {
    if (fields.length > 0) this.socket.write(encode([message(PASSWORD, ...fields)]))
    for (;;) {
      const { type, body } = await this.#nextOfLogin()
      if (type === FROM_SERVER.authentication) return { method: body.readInt32BE(), data: body.subarray(4) }
    }
  }

  async #authenticate(random: Random, password: string): Promise<void> {
    const { method } = await this.#exchange()
    if (method === AUTHENTICATION.done) return
    if (method === AUTHENTICATION.cleartext) return void (await this.#exchange(password))
    if (method !== AUTHENTICATION.sasl) throw new Error('Postgres asks for a login other than scram-sha-256, password or trust')
    const first = clientFirst('', random.bytes(18).toString('base64'))
    const opening = Buffer.from(first.header + first.bare)
    const reply = replyTo(SCRAM, first, { password, message: (await this.#exchange(SCRAM, opening.length, opening)).data })
    if (typeof reply === 'string') throw new Error(`the login to Postgres has failed: ${reply}`)
    if (!provesServer(reply, (await this.#exchange(reply.message)).data))
      throw new Error('Postgres did not prove that it knows the password')
    await this.#exchange()
  }
}

/** @param settings  these win over the defaults of the database and the role */
export async function inSession<T>(
  random: Random,
  login: Login,
  work: (session: Session) => Promise<T>,
  settings: Readonly<Record<string, string>> = {},
): Promise<T> {
  const session = await Session.open(random, login, { client_encoding: 'UTF8', ...settings })
  try {
    return await work(session)
  } finally {
    session.close()
  }
}
