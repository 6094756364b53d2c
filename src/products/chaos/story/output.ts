// Picks the lines of a program's output that help to explain a story.

import { decodeValue } from '../../testing/fixtures/values.ts'
import type { Clause } from './clauses.ts'
import type { EventOf } from './events.ts'
import type { EventIndex } from './life.ts'

const MAX_LINES = 3
const MAX_WIDTH = 200
/** A program tells of a failure within this time. */
const AFTER_MS = 1000
/** Many programs write their whole log to stderr, so the stream says little. */
const TROUBLE = /error|exception|\bfail(ed|ure|s)?\b|\bfatal\b|\bpanic\b|\bsevere\b|\bcrash|\bgiv(es?|ing) up\b|\bexhausted\b/i
const USUAL_FIELDS = /^(@?time(stamp)?|ts|logger|pid|hostname|stack|broker|clientId|memberId|correlationId|size)$/
/** Lines of a low level, and errors that are a usual part of each rebalance. */
const HARMLESS = /^.{0,60}\b(INFO|DEBUG|TRACE)\b|The group is rebalancing|REBALANCE_IN_PROGRESS|MEMBER_ID_REQUIRED/
const STACK_FRAME = /^\s+(at |File "|\.\.\. \d+ )/
/** The levels of pino and bunyan. */
const LEVELS: Readonly<Record<number, string>> = { 10: 'TRACE', 20: 'DEBUG', 30: 'INFO', 40: 'WARN', 50: 'ERROR', 60: 'FATAL' }
/** Any line may have such a number as a count, a partition or an offset. */
const SMALL_NUMBER = /^\d{1,3}$/

export interface OutputLine {
  readonly atMs: number
  readonly process: string
  readonly text: string
}

export function isTrouble(printed: string): boolean {
  const text = readable(printed)
  return TROUBLE.test(text) && !HARMLESS.test(text) && !STACK_FRAME.test(text)
}

/** The lines that tell why a command has failed: its first errors, and its last words. Stack traces and advice often stand between them. */
export function causeAmong({ lines, errors }: Readonly<Record<'lines' | 'errors', readonly string[]>>): string[] {
  const said = (all: readonly string[]) => all.filter(text => /\p{L}|\d/u.test(text) && !STACK_FRAME.test(text))
  const last = said(said(errors).length > 0 ? errors : lines).slice(-MAX_LINES)
  const first = (errors.some(isTrouble) ? errors : lines).filter(isTrouble).slice(0, MAX_LINES)
  return [...first.filter(text => !last.includes(text)), ...last].map(text => text.trim().slice(0, 300))
}

interface Sought {
  readonly id: string
  /** Words that a program may use for the record, such as "order". */
  readonly nouns: readonly string[]
  /** Whether errors that do not name the record belong to its story. */
  readonly hasErrors: boolean
}

/** In this order: the last words of a process that ended by itself, lines that name the record, and errors. */
export function tellingOutput(facts: EventIndex, clauses: readonly Clause[], sought: Sought): OutputLine[] {
  const [fromMs, untilMs] = [clauses[0]?.atMs ?? 0, (clauses.at(-1)?.atMs ?? 0) + AFTER_MS]
  const processes = new Set(clauses.flatMap(({ process }) => process ?? []))
  const isIn = ({ atMs, process }: EventOf<'output' | 'end'>) => atMs >= fromMs && atMs <= untilMs && processes.has(process)
  const lines = facts.of('output').filter(line => isIn(line) && line.text.trim() !== '' && !STACK_FRAME.test(line.text))
  const crash = facts.of('end').findLast(end => isIn(end) && end.how === 'exited' && end.code !== 0)
  const lastWords = lines.filter(line => crash !== undefined && facts.endAfter(line) === crash).slice(-2)
  const naming = lines.filter(({ text }) => namesRecord(readable(text), sought))
  const troubles = sought.hasErrors ? lines.filter(({ text }) => isTrouble(text)) : []
  // Errors that differ only in their numbers say the same. A line that comes from each process in turn shows a double.
  const kinds = new Map<string, OutputLine>()
  for (const line of [...lastWords, ...naming, ...troubles]) {
    const kind = `${facts.endAfter(line)?.atMs} ${line.process} ${readable(line.text).replace(/\d+/g, '')}`
    if (kinds.size < MAX_LINES && !kinds.has(kind)) kinds.set(kind, line)
  }
  return [...kinds.values()].sort((a, b) => a.atMs - b.atMs).map(outputLine)
}

/** A small number counts only if the line says what it is, as in `id=7`, `orderId: 7` and "order created 7". */
function namesRecord(text: string, { id, nouns }: Sought): boolean {
  if (!SMALL_NUMBER.test(id)) return id !== '' && text.split(/[^\w.:-]+/).some(word => word.replace(/^:|[.:]$/, '') === id)
  const hasNoun = (words: string) => nouns.some(noun => words.toLowerCase().includes(noun))
  return [...text.matchAll(new RegExp(`(?<![\\w.-]|\\d:)${id}(?![\\w-]|[.:]\\d)`, 'g'))].some(({ index }) => {
    const [last = '', previous = ''] = (text.slice(0, index).match(/\w+/g) ?? []).reverse()
    const isField = /[=:]\s*["']?$/.test(text.slice(0, index))
    return /^(id|key)$/i.test(last) || hasNoun(last) || (!isField && hasNoun(previous))
  })
}

/** Keeps the last of the lines that differ only in their numbers, so that a loop does not push out what came before it. */
export function withoutRepeats(lines: readonly OutputLine[]): OutputLine[] {
  const lasts = new Set(new Map(lines.map(line => [`${line.process} ${line.text.replace(/\d+/g, '')}`, line])).values())
  return lines.filter(line => lasts.has(line))
}

export function outputLine({ atMs, process, text }: OutputLine): OutputLine {
  const line = readable(text)
  return { atMs, process, text: line.length > MAX_WIDTH ? `${line.slice(0, MAX_WIDTH)}…` : line }
}

/** A log line in JSON begins with its time and its logger, so cutting it would take what it says. Other text stays as it is. */
export function readable(text: string): string {
  const parsed = text.startsWith('{') ? decodeValue(Buffer.from(text)) : undefined
  const { level, message, msg = message, error, err = error, ...rest } = Object(parsed) as Record<string, unknown>
  if (typeof parsed !== 'object' || (typeof msg !== 'string' && level === undefined)) return text
  const plain = (value: unknown): string => (typeof value === 'string' ? value : (JSON.stringify(value) ?? ''))
  const said = new Set([plain(msg), plain(Object(err).message ?? err)].filter(Boolean))
  const fields = Object.entries(rest).flatMap(([name, value]) => (USUAL_FIELDS.test(name) ? [] : [`${name}=${plain(value)}`]))
  return [(typeof level === 'number' && LEVELS[level]) || plain(level), [...said].join(': '), ...fields].filter(Boolean).join(' ')
}
