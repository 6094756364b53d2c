// The CSV files of `kafka-consumer-groups --export` and `--from-file`: TOPIC,PARTITION,OFFSET for one group, else with GROUP in front.
// Facts: org.apache.kafka.tools.OffsetsUtils. Kafka quotes long names, and those with a comma.
// Unlike Kafka, this also reads the file as editors and spreadsheets save it: in UTF-16, with semicolons or tabs, a header, blank rows.
import { readFileSync } from 'node:fs'
import { visible } from '../../../src/util/quote.ts'
import { decodeText } from '../../../src/util/saved-text.ts'

export interface SavedOffset {
  /** Undefined in a file for one group. */
  readonly groupId: string | undefined
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

interface Row {
  readonly line: number
  readonly cells: readonly string[]
}

const FORM = 'expected TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET'
const HEADER = /^(group(.?id)?,)?topic,partition,(new.?)?offset$/i

export function csvLine(cells: readonly string[]): string {
  return cells.map(cell => (/[",;\t\r\n]|^[\s#]|\s$/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join()
}

/**
 * @param path  `-` is standard input
 * @throws Error that names the file and the line
 */
export function readOffsetsFile(path: string): SavedOffset[] {
  try {
    return parseOffsets(readFileSync(path === '-' ? 0 : path))
  } catch (error) {
    throw new Error(`--from-file ${path}: ${(error as Error).message}`)
  }
}

/** @throws Error that names the line */
export function parseOffsets(bytes: Uint8Array): SavedOffset[] {
  const text = decodeText(bytes).replace(/^sep=.(?=[\r\n])/, '')
  // A separator is known by the two numbers at the end of a row.
  const separator = /([,;\t|]) *"?\d+"? *\1 *"?\d+"?[ \t,;]*$/m.exec(text)?.[1] ?? /[,;\t]/.exec(text)?.[0] ?? ','
  const rows = rowsOf(text, separator).filter(({ cells }) => cells.length > 0 && !HEADER.test(cells.join()))
  if (rows.length === 0) throw new Error(`it has no offsets: ${FORM}`)
  const found = new Map<string, SavedOffset>()
  for (const row of rows) {
    const saved = savedOffsetOf(row)
    if (row.cells.length !== rows[0]!.cells.length) throw new Error(`line ${row.line} has different columns from line ${rows[0]!.line}`)
    const key = JSON.stringify([saved.groupId, saved.topic, saved.partition])
    if ((found.get(key) ?? saved).offset !== saved.offset)
      throw new Error(`line ${row.line}: ${saved.topic}-${saved.partition} has another offset in an earlier line`)
    found.set(key, saved)
  }
  return [...found.values()]
}

/** Returns the offsets of a group. A file without groups is for any group. */
export function offsetsFor(saved: readonly SavedOffset[], groupId: string): SavedOffset[] {
  return saved.filter(each => (each.groupId ?? groupId) === groupId)
}

function savedOffsetOf({ line, cells }: Row): SavedOffset {
  if (cells.length !== 3 && cells.length !== 4) throw new Error(`line ${line}: ${FORM}`)
  const [topic, partition, offset] = cells.slice(-3) as [string, string, string]
  if (!/^[\w.-]{1,249}$/.test(topic)) throw new Error(`line ${line}: '${visible(topic)}' is not a valid topic name: ${FORM}`)
  const number = (what: string, text: string) => {
    if (!/^\d+$/.test(text) || !Number.isSafeInteger(Number(text)))
      throw new Error(`line ${line}: the ${what} is '${visible(text)}': expected a whole number of 0 or more, in plain digits`)
    return Number(text)
  }
  return { groupId: cells.at(-4), topic, partition: number('partition', partition), offset: number('offset', offset) }
}

/** Empty cells at both ends of a row are left out. */
function rowsOf(text: string, separator: string): Row[] {
  const space = separator === '\t' ? ' *' : '[ \\t]*'
  const cell = new RegExp(`${space}(?:"((?:[^"]|"")*)"${space}|([^${separator}\\r\\n]*))([${separator}]|\\r\\n?|\\n|$)`, 'gy')
  const rows: Row[] = []
  let [line, cells] = [1, [] as string[]]
  for (const [, quoted, plain, end] of text.matchAll(cell)) {
    cells.push(quoted?.replaceAll('""', '"') ?? plain!.trim())
    if (end === separator) continue
    rows.push({ line: line++, cells: cells.slice(Math.max(0, cells.findIndex(Boolean)), cells.findLastIndex(Boolean) + 1) })
    cells = []
  }
  return rows
}
