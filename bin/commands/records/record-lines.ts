// Formats consumed records for output: as JSON, as plain keys and values, or by a template.
import type { ConsumedRecord } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { UsageError } from '../terminal/failure.ts'
import { print, recordPart } from '../terminal/output.ts'
import { toJsonBytes } from './json-record.ts'
import { separatorBytes } from './separator.ts'
import { templateOf } from './template.ts'

export interface FormatOptions {
  readonly json?: true
  readonly keySeparator?: string
  /** Template with kcat's tokens. */
  readonly format?: string
  /** Printed for null keys and values. */
  readonly null: string
}

export interface PrintedRecord extends ConsumedRecord {
  /** The parts that were decoded, and are JSON now. */
  readonly isJson?: { readonly key: boolean; readonly value: boolean }
}

export type Line = (record: PrintedRecord) => string | readonly Uint8Array[]

export interface Format {
  readonly line: Line
  readonly prepare?: (records: readonly ConsumedRecord[]) => Promise<readonly PrintedRecord[]>
}

/** @throws UsageError */
export function formatOf(options: FormatOptions): Format {
  const { json, keySeparator, format } = options
  if (format === undefined) return { line: json ? jsonLine : plainLine(options) }
  if (json || keySeparator !== undefined) throw new UsageError(`-f and ${json ? '--json' : '-k'} cannot be combined: give one`)
  return { line: templateOf(format, options.null) }
}

/** Prints records. Resolves when more can be written. */
export async function printAll(records: readonly ConsumedRecord[], { line, prepare }: Format): Promise<void> {
  const chunks: Uint8Array[] = []
  for (const record of prepare === undefined ? records : await prepare(records)) {
    const formatted = line(record)
    if (typeof formatted === 'string') chunks.push(Buffer.from(formatted))
    else chunks.push(...formatted)
  }
  if (chunks.length > 0) await print(Buffer.concat(chunks))
}

function jsonLine(record: PrintedRecord): string {
  const { topic, partition, offset, timestamp, headers, isJson } = record
  const list = JSON.stringify(headers.map(header => [header.key, toJsonBytes(header.value)]))
  const part = (name: 'key' | 'value') => (isJson?.[name] ? String(record[name]) : JSON.stringify(toJsonBytes(record[name])))
  const place = JSON.stringify({ topic, partition, offset, timestamp }).slice(0, -1)
  const json = `${place},"key":${part('key')},"value":${part('value')},"headers":${list}}`
  return `${process.stdout.isTTY ? visible(json) : json}\n`
}

function plainLine({ keySeparator, null: nullText }: FormatOptions): Line {
  const separator = keySeparator === undefined ? undefined : separatorBytes(keySeparator)
  const absent = Buffer.from(nullText)
  const lineEnd = Buffer.from('\n')
  const shown = (part: Uint8Array | null) => (part === null ? absent : recordPart(part))
  return ({ key, value }) => (separator === undefined ? [shown(value), lineEnd] : [shown(key), separator, shown(value), lineEnd])
}
