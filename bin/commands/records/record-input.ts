// Reads records from standard input or a file, one per line: as JSON, or as bytes with or without a key.
// JSON is text, so blank lines are skipped and bytes that are not UTF-8 are refused. Otherwise keys and values are bytes and stay
// unchanged. A byte-order mark at the start of the input marks it as text: the mark is dropped, and UTF-16 is converted to UTF-8.
import { createReadStream, fstatSync, openSync, readSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { aboutByte, invalidUtf8At, TextError, Utf8Converter } from '../../../src/util/saved-text.ts'
import { settings, whole } from '../terminal/failure.ts'
import { parseJsonRecord } from './json-record.ts'
import type { LineRecord } from './line-sender.ts'
import { linesOf } from './lines.ts'
import { separatorBytes } from './separator.ts'

export type RecordToSend = Omit<LineRecord, 'line'>

export interface InputOptions {
  readonly json?: true
  readonly keySeparator?: string
  readonly header: readonly string[]
  readonly partition?: string
  readonly null?: string
}

/** `isText` is true for JSON. */
export interface InputFormat {
  readonly isText: boolean
  /** @returns undefined for a line that has no record */
  readonly parse: (line: Buffer) => RecordToSend | undefined
  /** Returns what the user may not expect of the records so far; undefined: nothing. */
  readonly advice?: () => string | undefined
}

/** @throws UsageError */
export function inputFormat(options: InputOptions): InputFormat {
  return options.json ? { isText: true, parse: jsonParser(options) } : { isText: false, ...lineParser(options) }
}

/**
 * Reads records.
 * @yields all records of one chunk of input, so that they can be sent together
 * @throws Error that names the line, after the records before it were yielded
 */
export async function* recordsOf(input: AsyncIterable<Buffer>, { isText, parse }: InputFormat): AsyncGenerator<LineRecord[]> {
  let lineNumber = 0
  for await (const lines of linesOf(utf8Of(input, isText))) {
    const records: LineRecord[] = []
    for (const line of isText ? lines.flatMap(splitAtReturns) : lines) {
      lineNumber++
      try {
        const record = parse(line)
        if (record !== undefined) records.push({ line: lineNumber, ...record })
      } catch (error) {
        if (records.length > 0) yield records
        throw new Error(`line ${lineNumber}${error instanceof TextError ? ',' : ':'} ${(error as Error).message}`)
      }
    }
    if (records.length > 0) yield records
  }
}

/** Opens the input. `-` and undefined stand for standard input. */
export function openFile(path: string | undefined): number {
  const fd = path === undefined || path === '-' ? 0 : openSync(path, 'r')
  if (fstatSync(fd).isDirectory())
    throw new Error(`${path} is a directory: name a file, or send several with: cat DIR/* | ottla produce TOPIC`)
  return fd
}

/**
 * Reads all of the input first if it is a file, so that an error in the last line is found before the first record is sent.
 * @param fd  descriptor of the input; 0 is standard input
 * @returns the input, at the position where it was before
 * @throws Error that names the line
 */
export async function checkedInput(fd: number, format: InputFormat): Promise<Readable> {
  if (!format.isText || !fstatSync(fd).isFile()) return fd === 0 ? process.stdin : openInput(fd)
  let readBytes = 0
  const counted = async function* (file: AsyncIterable<Buffer>) {
    for await (const chunk of file) {
      readBytes += chunk.length
      yield chunk
    }
  }
  for await (const _ of recordsOf(counted(openInput(fd)), format)) {
    // The loop only checks the lines.
  }
  // The file may have been partly read before, and may still grow. Its size is the end position only if no more bytes follow.
  const more = Buffer.alloc(65_536)
  for (;;) {
    const { size } = fstatSync(fd)
    const moreBytes = readSync(fd, more, 0, more.length, null)
    readBytes += moreBytes
    if (moreBytes === 0) return openInput(fd, Math.max(0, size - readBytes))
  }
}

function openInput(fd: number, start?: number): Readable {
  return createReadStream('', { fd, autoClose: false, ...(start === undefined ? {} : { start }) })
}

async function* utf8Of(input: AsyncIterable<Buffer>, isText: boolean): AsyncGenerator<Buffer> {
  const converter = new Utf8Converter({ marksOnly: !isText })
  for await (const chunk of input) yield converter.push(chunk)
  yield converter.end()
}

/** Splits at single carriage returns, which also end a line of text. Inside JSON a carriage return is always escaped. */
function splitAtReturns(line: Buffer): Buffer[] {
  if (!line.includes(13)) return [line]
  const lines: Buffer[] = []
  let from = 0
  for (let at = line.indexOf(13); at !== -1; at = line.indexOf(13, from)) {
    lines.push(line.subarray(from, at))
    from = at + 1
  }
  return [...lines, line.subarray(from)]
}

const BYTE_ORDER_MARK = Buffer.from('\ufeff')

function jsonParser(options: InputOptions): InputFormat['parse'] {
  const fixed = fixedParts(options)
  return bytes => {
    const invalid = invalidUtf8At(bytes)
    if (invalid !== -1)
      throw new TextError(`${aboutByte(bytes, invalid)}. Save the input as UTF-8, or write a value of other bytes as {"base64": "…"}`)
    // Files that were concatenated may have byte-order marks in the middle.
    const line = bytes.subarray(0, 3).equals(BYTE_ORDER_MARK) ? bytes.subarray(3) : bytes
    const text = line.toString('utf8')
    if (text.trim() === '') return undefined
    const { key, value, headers, partition, timestamp } = parseJsonRecord(text)
    return { key, value, timestamp, partition: fixed.partition ?? partition, headers: [...fixed.headers, ...headers] }
  }
}

function lineParser(options: InputOptions): Pick<InputFormat, 'parse' | 'advice'> {
  const separator = options.keySeparator === undefined ? undefined : separatorBytes(options.keySeparator)
  const { headers, partition } = fixedParts(options)
  const nullText = options.null === undefined ? undefined : Buffer.from(options.null)
  const orNull = (bytes: Buffer) => (nullText?.equals(bytes) ? null : bytes)
  let lineNumber = 0
  let firstEmptyLine: number | undefined
  const parse = (line: Buffer) => {
    lineNumber++
    if (separator !== undefined && line.length === 0) firstEmptyLine ??= lineNumber
    const at = separator === undefined ? -1 : line.indexOf(separator)
    // With a spread in place of these fields, the command takes half as long again.
    if (at < 0) return { headers, partition, key: null, value: orNull(line) }
    return { headers, partition, key: orNull(line.subarray(0, at)), value: orNull(line.subarray(at + separator!.length)) }
  }
  const advice = () =>
    firstEmptyLine === undefined ? undefined : `Line ${firstEmptyLine} is empty. Each empty line was sent as a record without a key.`
  return { parse, advice }
}

function fixedParts(options: InputOptions) {
  const headers = options.header.flatMap(header => Object.entries(settings('-H', [header])))
  return {
    headers: headers.map(([key, value]) => ({ key, value: Buffer.from(value) })),
    partition: options.partition === undefined ? undefined : whole('-p', options.partition, 0),
  }
}
