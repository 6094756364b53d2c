// The connection behind `db.query`. It waits for its turn as those of the programs do, and reads rows as PGlite's own `query` does.

import { types as kinds } from 'node:util'
import type { Env, Socket } from '../../../env/env.ts'
import type { Address } from '../../../util/address.ts'
import { encodeStartup } from '../../chaos/dependencies/postgres/wire.ts'
import type { QueryResult } from '../context.ts'
import type { Codec } from '../sandbox/pglite.ts'

type Answer = Parameters<Codec['parse']['parseResults']>[0]

const BROKEN = 'db.query: the connection to the database has broken.'
const CONNECT_TIMEOUT_MS = 127_000

export class QueryClient {
  readonly #env: Env
  readonly #address: Address
  readonly #codec: Codec
  /** Undefined before the first query, and after the connection has broken. */
  #socket: Socket | undefined
  #last: Promise<unknown> = Promise.resolve()
  #waiting: { readonly answer: Answer; readonly end: (error?: Error) => void } | undefined

  constructor(env: Env, address: Address, codec: Codec) {
    this.#env = env
    this.#address = address
    this.#codec = codec
  }

  /** Queries run in the order of the calls. */
  query<Row>(sql: string, parameters: readonly unknown[]): Promise<QueryResult<Row>> {
    const result = this.#last.then(() => this.#query<Row>(sql, parameters))
    this.#last = result.catch(() => undefined)
    return result
  }

  async #query<Row>(text: string, parameters: readonly unknown[]): Promise<QueryResult<Row>> {
    const { protocol, parse, parsers } = this.#codec
    if (this.#socket === undefined) await this.#connect()
    const answer = parameters.length === 0 ? await this.#ask(protocol.serialize.query(text)) : await this.#askWith(text, parameters)
    const { rows } = parse.parseResults(answer, parsers).at(-1)!
    const { text: tag = '' } = (answer.findLast(({ name }) => name === 'commandComplete') ?? {}) as { readonly text?: string }
    return { rows: copyOf(rows, date => new Date(date.getTime())) as Row[], rowCount: Number(/\d+$/.exec(tag)?.[0] ?? 0) }
  }

  /** The types of the parameters decide how their values are written. */
  async #askWith(text: string, parameters: readonly unknown[]): Promise<Answer> {
    const { protocol, parse, serializers } = this.#codec
    const { serialize } = protocol
    const types = parse.parseDescribeStatementResults(
      await this.#ask(serialize.parse({ text }), serialize.describe({ type: 'S' }), serialize.sync()),
    )
    const values = parameters.map((value, index) =>
      value === null || value === undefined ? null : textOf(value, serializers[types[index]!]),
    )
    return this.#ask(serialize.bind({ values }), serialize.describe({ type: 'P' }), serialize.execute({}), serialize.sync())
  }

  async #connect(): Promise<void> {
    const socket = await this.#env.net.connect({ ...this.#address, timeoutMs: CONNECT_TIMEOUT_MS })
    const parser = new this.#codec.protocol.Parser()
    const broken = (): void => {
      if (this.#socket !== socket) return
      this.#socket = undefined
      socket.destroy()
      this.#waiting?.end(new Error(BROKEN))
    }
    socket.handle({
      data: chunk =>
        parser.parse(new Uint8Array(chunk), message => {
          this.#waiting?.answer.push(message)
          if (message.name === 'readyForQuery') this.#waiting?.end()
        }),
      end: broken,
      close: broken,
    })
    this.#socket = socket
    await this.#ask(encodeStartup({ user: 'postgres' }))
  }

  #ask(...messages: Uint8Array[]): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const answer: Answer = []
      const end = (broken?: Error): void => {
        this.#waiting = undefined
        const error = answer.find(({ name }) => name === 'error') as Error | undefined
        if (error !== undefined) reject(Object.assign(new Error(error.message), error, { name: 'Error' }))
        else if (broken !== undefined) reject(broken)
        else resolve(answer)
      }
      this.#waiting = { answer, end }
      this.#socket?.write([Buffer.concat(messages)])
      if (this.#socket === undefined) end(new Error(BROKEN))
    })
  }
}

/** As with `pg`, a string is sent as it is, and a number may stand for a text. */
function textOf(given: unknown, serialize: ((value: unknown) => string) | undefined): string {
  const value = copyOf(given, date => date.toISOString())
  return typeof value === 'object' && serialize !== undefined ? serialize(value) : String(value)
}

/** Under Jest, the test has another `Date`, `Array` and `Object` than PGlite, and neither side knows those of the other. */
function copyOf(value: unknown, convert: (date: Date) => unknown): unknown {
  if (kinds.isDate(value)) return convert(value)
  if (Array.isArray(value)) return Array.from(value, item => copyOf(item, convert))
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || 'toJSON' in value) return value
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, copyOf(item, convert)]))
}
