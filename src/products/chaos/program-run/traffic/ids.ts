// The ids of inputs, and the search for them in outputs. Pure.
// Each id holds a number of nine digits, which fits an int32. The search looks only for these numbers, and needs no schema: Avro and
// Protobuf write a number as a varint or with a fixed width, and a text as it is.
import { isUtf8 } from 'node:buffer'
import type { Random } from '../../../../env/env.ts'

const DIGITS = 9
/** From here on a varint has five bytes, which other bytes do not equal by chance. */
const LEAST = 300_000_000
/** A UUID, also without dashes, an ObjectId or a hash. The groups are the text before its last twelve digits, and the text behind them. */
const HEX_ID = /^(.*[\da-f]{8}-(?:[\da-f]{4}-){3}|(?!\d+$)(?:.*[^\da-z])?[\da-f]{12,})[\da-f]{12}(\}?)$/i
/** The group is the text before the last ten characters. */
const ULID = /^(?!\d+$)((?:.*[^\da-z])?[0-7][\da-hjkmnp-tv-z]{15})[\da-hjkmnp-tv-z]{10}$/i
/** Stands before the number in the last group of a UUID. */
const IN_UUID = 'abc'

export interface RecordParts {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly { readonly value: Uint8Array | null }[]
}

/** Returns a function that gives rising numbers, and for a name always the same one. Two runs are unlikely to share any. */
export function idNumbers(random: Random): (name?: string) => number {
  const named = new Map<string, number>()
  let last = LEAST + 10_000 * random.integer(60_000)
  return name => (name === undefined ? ++last : (named.get(name) ?? named.set(name, ++last).get(name)!))
}

/** Returns an id that looks like a text in a sample: `A-17` becomes `A-482910014`, and a UUID or an email address stays one. */
export function textId(like: string, number: number): string {
  const [, start, end] = HEX_ID.exec(like) ?? []
  if (start !== undefined) return `${start}${/[A-F]/.test(like.slice(-24)) ? IN_UUID.toUpperCase() : IN_UUID}${number}${end}`
  const ofUlid = ULID.exec(like)?.[1]
  if (ofUlid !== undefined) return `${ofUlid}${/[a-z]/.test(like.slice(-26)) ? 'z' : 'Z'}${number}`
  const [, user, domain] = /^([^@\s]+)(@[\w-]+\.[\w.-]+)$/.exec(like) ?? []
  if (user !== undefined) return `${textId(user, number)}${domain}`
  // Digits behind a point would be taken for a fraction.
  return `${like.replace(/\d+$/, '').replace(/\d\.$/, '$&-')}${number}`
}

/**
 * Chooses a form for ids that a schema allows: that of `textId`, or else the number in place of some part of the text.
 * @returns undefined if there is none
 */
export function fittingForm(like: string, fits: (id: string) => boolean): ((number: number) => string) | undefined {
  const forms = [(number: number) => textId(like, number)]
  for (const { 0: digits, index } of [...like.matchAll(/\d+/g)].reverse())
    forms.push(number => `${like.slice(0, index)}${String(number).padStart(digits.length, '0')}${like.slice(index + digits.length)}`)
  for (let end = like.length; end >= DIGITS; end--)
    forms.push(number => `${like.slice(0, end - DIGITS).replace(/\d+$/, digits => '0'.repeat(digits.length))}${number}${like.slice(end)}`)
  return [...forms, String].find(form =>
    [LEAST, 899_999_999].every(number => fits(form(number)) && numbersInText(form(number)).includes(number)),
  )
}

/** The ids of one experiment. */
export class Ids {
  readonly #byNumber = new Map<number, string>()

  add(number: number, id: string): void {
    this.#byNumber.set(number, id)
  }

  /** Returns each id once that the record holds in its key, its value or a header. */
  inRecord({ key, value, headers }: RecordParts): string[] {
    return this.inValues([key, value, ...headers.map(header => header.value)])
  }

  /** Returns each id once that one of the values holds. */
  inValues(values: readonly (Uint8Array | null)[]): string[] {
    const parts = values.flatMap(part => (part === null ? [] : Buffer.from(part.buffer, part.byteOffset, part.length)))
    const found = this.#known(parts.flatMap(numbersIn))
    return found.length > 0 ? found : this.#known(parts.flatMap(hiddenNumbersIn))
  }

  /** Returns each id once that a line of text holds. */
  inText(line: string): string[] {
    return this.#known(numbersInText(line))
  }

  #known(numbers: readonly number[]): string[] {
    return [...new Set(numbers.flatMap(number => this.#byNumber.get(number) ?? []))]
  }
}

function numbersIn(part: Buffer): number[] {
  const numbers = numbersInText(part.toString('latin1'))
  if (part.length === 4) numbers.push(part.readInt32BE(), part.readInt32LE())
  return isText(part) ? numbers : numbers.concat(binaryNumbersIn(part))
}

/** A part of a longer number does not count, nor does a fraction, such as the nanoseconds of a time. */
function numbersInText(text: string): number[] {
  // Escapes of JSON and of URLs end in digits.
  const plain = text.replace(/\\u[\da-f]{4}|%(?!\d{9}(?!\d))[\da-f]{2}/gi, ' ')
  // A comma behind a time begins a fraction, unless a field of CSV ends with the digits.
  const fields = plain.replace(/(?<=:\d\d),(?=\d+(,|$))/gm, ' ')
  // Programs that read each number of JSON as a double write 4.82910014E8.
  return (fields.match(/(?<!\d|\d\.|:\d\d,)(?:0*\d{9}(?!\d)|\d\.\d{1,16}e\+?0?8(?!\d))/gi) ?? []).map(Number)
}

function binaryNumbersIn(bytes: Buffer): number[] {
  const numbers: number[] = []
  for (let at = 0; at + 5 <= bytes.length; at++) {
    const varint = varintAt(bytes, at)
    // Avro and the signed types of Protobuf double a positive number.
    if (varint !== undefined) numbers.push(varint, varint / 2)
    if (at + 8 > bytes.length) continue
    if (bytes.readInt32BE(at) === 0) numbers.push(bytes.readInt32BE(at + 4))
    if (bytes.readInt32BE(at + 4) === 0) numbers.push(bytes.readInt32LE(at))
    if (bytes[at] === 0x41) numbers.push(bytes.readDoubleBE(at))
    if (bytes[at + 7] === 0x41) numbers.push(bytes.readDoubleLE(at))
  }
  for (const [, digits] of bytes.toString('hex').matchAll(new RegExp(`${IN_UUID}(\\d{${DIGITS}})`, 'g'))) numbers.push(Number(digits))
  return numbers
}

/** Undefined unless a varint of five bytes begins here. */
function varintAt(bytes: Buffer, at: number): number | undefined {
  let value = bytes[at + 4]!
  if (value >= 0x80) return undefined
  for (let i = at + 3; i >= at; i--) {
    if (bytes[i]! < 0x80) return undefined
    value = value * 0x80 + (bytes[i]! - 0x80)
  }
  return value
}

/**
 * For a record that shows no id otherwise, because these forms match by chance more often:
 * - Base64, in which dead letters often hold their record;
 * - an int32 among other bytes;
 * - digits between bytes that happen to be digits, such as the length of the next field.
 */
function hiddenNumbersIn(part: Buffer): number[] {
  const text = part.toString('latin1')
  const numbers = (text.match(/[\w+/-]{12,}/g) ?? []).flatMap(word => numbersIn(Buffer.from(word, 'base64')))
  if (isText(part)) return numbers
  for (let at = 0; at + 4 <= part.length; at++) numbers.push(part.readInt32BE(at), part.readInt32LE(at))
  for (const [run] of text.matchAll(/(?<!\d)\d{10,11}(?!\d)/g))
    for (let at = 0; at + DIGITS <= run.length; at++) numbers.push(Number(run.slice(at, at + DIGITS)))
  return numbers
}

/** A message of Protobuf that has only texts may have no control character but the line feed with which it begins. */
function isText(part: Buffer): boolean {
  return isUtf8(part) && part[0] !== 0x0a && part.every(byte => byte >= 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d)
}
