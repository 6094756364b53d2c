// The messages of PostgreSQL's protocol, version 3: https://www.postgresql.org/docs/current/protocol-message-formats.html
// Chaos runs and simulations read only the fields that they aim by. The database reads the rest.

/** A message after the startup. Clients and servers use some letters for different messages. */
export interface Message {
  readonly type: string
  readonly body: Buffer
}

export const FROM_CLIENT = {
  query: 'Q',
  parse: 'P',
  bind: 'B',
  describe: 'D',
  execute: 'E',
  close: 'C',
  flush: 'H',
  sync: 'S',
  copyData: 'd',
  copyDone: 'c',
  copyFail: 'f',
  terminate: 'X',
} as const

export const FROM_SERVER = {
  authentication: 'R',
  parameterStatus: 'S',
  backendKey: 'K',
  ready: 'Z',
  row: 'D',
  complete: 'C',
  suspended: 's',
  emptyQuery: 'I',
  error: 'E',
  notice: 'N',
  notification: 'A',
  copyIn: 'G',
  negotiateVersion: 'v',
} as const

/** The status in ReadyForQuery outside of a transaction. */
export const IDLE = 'I'
const LENGTH_BYTES = 4
const HEADER_BYTES = 1 + LENGTH_BYTES
/** A longer message counts as invalid. */
const MAX_MESSAGE_BYTES = 256 * 1024 * 1024

/** A string is written with a zero after it, and a number as 32 bits. */
export function message(type: string, ...fields: readonly (string | number | Uint8Array)[]): Message {
  const parts = fields.map(field =>
    typeof field === 'string' ? Buffer.from(`${field}\0`) : typeof field === 'number' ? int32(field) : field,
  )
  return { type, body: Buffer.concat(parts) }
}

export function readyMessage(status: string): Message {
  return message(FROM_SERVER.ready, Buffer.from(status))
}

/** @param code  an SQLSTATE */
export function errorMessage(severity: 'ERROR' | 'FATAL', code: string, text: string): Message {
  return message(FROM_SERVER.error, `S${severity}`, `V${severity}`, `C${code}`, `M${text}`, '')
}

export function encode(messages: readonly Message[]): Buffer {
  return Buffer.concat(messages.flatMap(({ type, body }) => [Buffer.from(type), int32(LENGTH_BYTES + body.length), body]))
}

/** Returns the whole messages at the start of the bytes, and the bytes after them. A length below its own size gives the type ''. */
export function decode(bytes: Buffer): { readonly messages: Message[]; readonly rest: Buffer } {
  const messages: Message[] = []
  let at = 0
  while (at + HEADER_BYTES <= bytes.length) {
    const end = at + 1 + bytes.readInt32BE(at + 1)
    if (end < at + HEADER_BYTES) return { messages: [...messages, message('')], rest: Buffer.alloc(0) }
    if (end > bytes.length) break
    messages.push({ type: String.fromCharCode(bytes[at]!), body: bytes.subarray(at + HEADER_BYTES, end) })
    at = end
  }
  return { messages, rest: bytes.subarray(at) }
}

/** Cuts a stream into messages. A long message is copied once, when it is whole. */
export class MessageReader {
  #chunks: Buffer[] = []
  #missingBytes = 0

  push(chunk: Buffer): Message[] {
    this.#chunks.push(chunk)
    this.#missingBytes -= chunk.length
    if (this.#missingBytes > 0) return []
    const { messages, rest } = decode(Buffer.concat(this.#chunks))
    this.#chunks = [rest]
    this.#missingBytes = rest.length < HEADER_BYTES ? 0 : 1 + rest.readInt32BE(1) - rest.length
    return this.#missingBytes > MAX_MESSAGE_BYTES ? [...messages, message('')] : messages
  }
}

/** Reads the string at the start of the bytes. */
export function readString(bytes: Buffer): readonly [text: string, rest: Buffer] {
  const end = bytes.indexOf(0)
  return end === -1 ? [bytes.toString(), Buffer.alloc(0)] : [bytes.toString('utf8', 0, end), bytes.subarray(end + 1)]
}

/** The fields of an error or a notice by their letters, such as `C` for the code and `M` for the text. */
export function fieldsOf({ body }: Message): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    body
      .toString()
      .split('\0')
      .map(field => [field.charAt(0), field.slice(1)]),
  )
}

/** Reads a list of values, each with its length, as rows and Bind have them. It ends where the bytes do. */
export function readValues(bytes: Buffer): (Buffer | null)[] {
  const values: (Buffer | null)[] = []
  for (let at = 2; at + LENGTH_BYTES <= bytes.length && values.length < bytes.readUInt16BE(0);) {
    const length = bytes.readInt32BE(at)
    at += LENGTH_BYTES
    values.push(length < 0 ? null : bytes.subarray(at, at + length))
    at += Math.max(length, 0)
  }
  return values
}

/** Reads the body of a Bind. */
export function readBind(body: Buffer): { readonly portal: string; readonly name: string; readonly parameters: (Buffer | null)[] } {
  const [portal, rest] = readString(body)
  const [name, formats] = readString(rest)
  return { portal, name, parameters: formats.length < 2 ? [] : readValues(formats.subarray(2 + 2 * formats.readUInt16BE(0))) }
}

/** The first packet of a connection. It has no type. */
export type Greeting =
  | Startup
  | { readonly kind: 'tls' }
  /** A client with a ticket of Kerberos asks for that encryption first. */
  | { readonly kind: 'gss' }
  | { readonly kind: 'cancel'; readonly id: number }
  | { readonly kind: 'invalid' }

export interface Startup {
  readonly kind: 'startup'
  readonly parameters: ReadonlyMap<string, string>
  readonly version: number
  /** The options of the protocol that the client asks for. */
  readonly extensions: readonly string[]
}

const PROTOCOL_VERSION = 3 << 16
const CANCEL_CODE = 80_877_102
const TLS_CODE = 80_877_103
const GSS_CODE = 80_877_104
/** Version 3.2 differs only in that it allows longer keys for cancellations. */
const NEWEST_VERSION = PROTOCOL_VERSION + 2
const MAX_GREETING_BYTES = 10_000

/** Undefined if the packet is not whole yet. */
export function decodeGreeting(bytes: Buffer): { readonly greeting: Greeting; readonly rest: Buffer } | undefined {
  if (bytes.length < 2 * LENGTH_BYTES) return undefined
  const [length, code] = [bytes.readInt32BE(0), bytes.readInt32BE(LENGTH_BYTES)]
  const rest = bytes.subarray(length)
  if (length < 2 * LENGTH_BYTES || length > MAX_GREETING_BYTES) return { greeting: { kind: 'invalid' }, rest }
  if (bytes.length < length) return undefined
  const body = bytes.subarray(2 * LENGTH_BYTES, length)
  if (code === TLS_CODE) return { greeting: { kind: 'tls' }, rest }
  if (code === GSS_CODE) return { greeting: { kind: 'gss' }, rest }
  if (code === CANCEL_CODE && body.length >= LENGTH_BYTES) return { greeting: { kind: 'cancel', id: body.readInt32BE(0) }, rest }
  if (code >> 16 !== PROTOCOL_VERSION >> 16) return { greeting: { kind: 'invalid' }, rest }
  const pairs = [...body.toString().matchAll(/([^\0]+)\0([^\0]*)\0/g)].map(([, name, value]): [string, string] => [name!, value!])
  const extensions = pairs.flatMap(([name]) => (name.startsWith('_pq_.') ? name : []))
  const parameters = new Map(pairs.filter(([name]) => !extensions.includes(name)))
  return { greeting: { kind: 'startup', parameters, version: code, extensions }, rest }
}

/** The first response to a client that asks for a newer version, or for extensions. Empty for any other client. */
export function negotiationOf({ version, extensions }: Startup): Message[] {
  if (version <= NEWEST_VERSION && extensions.length === 0) return []
  return [message(FROM_SERVER.negotiateVersion, Math.min(version, NEWEST_VERSION), extensions.length, ...extensions)]
}

/** Since Postgres 17, a client may begin with the handshake of TLS. */
export const isTls = (firstBytes: Buffer): boolean => firstBytes[0] === 0x16

export function encodeStartup(parameters: Readonly<Record<string, string>>): Buffer {
  return encode([message(' ', PROTOCOL_VERSION, ...Object.entries(parameters).flat(), '')]).subarray(1)
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(LENGTH_BYTES)
  bytes.writeInt32BE(value)
  return bytes
}

/** True for the first bytes of a client of Postgres. */
export function isPostgres(firstBytes: Buffer): boolean {
  const greeting = decodeGreeting(firstBytes)?.greeting
  // A Metadata request of Kafka begins as a startup with a higher version does.
  return greeting?.kind === 'startup' ? greeting.version <= NEWEST_VERSION : (greeting?.kind ?? 'invalid') !== 'invalid'
}
