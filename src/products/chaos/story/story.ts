// The story of a harmed record: when it was delivered, answered and committed, which fault lay between, and what that says of the program.

import { visible } from '../../../util/quote.ts'
import type { ComparedRows, DrawnStory } from '../../operations/drawing/timeline.ts'
import { ACKNOWLEDGE_LAST, type Advice, adviceOf, adviceSentence, COMMIT_AFTER_WORK, REMEDIES, SAFE_TO_REPEAT } from './advice.ts'
import { CAUSE_NAMES, CAUSES, type CauseName } from './causes.ts'
import { type Clause, clausesOf, type Naming } from './clauses.ts'
import { clientNameOf } from './clients.ts'
import type { LogEvent } from './events.ts'
import { EventIndex, type HarmedRecord, type HarmKind, hasFailed, isAcknowledged, type RecordHistory, stagesOf } from './life.ts'
import { recordName, stemOf } from './nouns.ts'
import { type OutputLine, tellingOutput } from './output.ts'
import type { StateCauseName } from './state-causes.ts'

/** The number of harmed records among which the clearest story is sought. */
const MAX_CANDIDATES = 200
const MISSING: readonly HarmKind[] = ['lost', 'stuck', 'gone']
/** A longer story is told as a list. */
const MAX_SENTENCES = 6
const WIDTH = 120

export interface Harm {
  readonly kind: HarmKind
  /** The topics that outputs belong in. Empty if they go elsewhere. */
  readonly outputs: readonly string[]
  /** In the order of the input. */
  readonly records: readonly HarmedRecord[]
  /** See `Life.hasHiddenStore`. */
  readonly hasHiddenStore?: boolean
}

/** Plain JSON. Its texts may hold any character, so escape them for a terminal or a page. */
export interface RecordStory {
  readonly harm: HarmKind | 'differs'
  /** Undefined if no record is known to be harmed. */
  readonly record?: HarmedRecord
  /** Such as "order 7". */
  readonly subject: string
  readonly clauses: readonly Clause[]
  /** The clauses as a paragraph. */
  readonly text: string
  /** Only if the log is evidence for it. */
  readonly cause?: { readonly name: CauseName | StateCauseName; readonly text: string }
  readonly advice?: Advice
  /** The lines of the program that help to explain it. */
  readonly output: readonly OutputLine[]
  /** Only if the final state differs from that without faults. */
  readonly rows?: ComparedRows
}

/**
 * Tells of the first record that shows the cause best.
 * @param naming  default: the names of the processes, or "the program" if the log has only one copy
 */
export function storyOf(log: readonly LogEvent[] | EventIndex, harm: Harm, naming?: Naming): RecordStory {
  const { kind, outputs, records, hasHiddenStore = false } = harm
  const facts = log instanceof EventIndex ? log : new EventIndex(log)
  const name = naming ?? namingOf(facts.all)
  const isUnnamed = records.length === 0
  const lives = (isUnnamed ? [{ id: '' }] : records.slice(0, MAX_CANDIDATES)).flatMap(record => {
    const stages = stagesOf(facts, record, outputs).map(life => ({ ...life, hasHiddenStore }))
    // A record that is missing has left all its stages but the last in good order.
    return MISSING.includes(kind) ? stages.slice(-1) : stages
  })
  const { life, cause } = explained(lives, kind)
  const subject = isUnnamed ? 'the input' : recordName(life.record.place?.topic ?? life.record.ownTopic, life.record.id)
  const clauses = clausesOf(life, { harm: kind, name, hasCause: cause !== undefined })
  return {
    harm: kind,
    ...(!isUnnamed && { record: life.record }),
    subject,
    clauses,
    text: paragraphOf(subject, clauses),
    ...(cause && { cause: { name: cause, text: CAUSES[cause].text }, advice: adviceFor(life, cause) }),
    output: tellingOutput(facts, clauses, {
      id: life.record.id,
      nouns: [life.record.place?.topic ?? [], outputs].flat().map(stemOf),
      hasErrors: MISSING.includes(kind) && (kind !== 'lost' || hasFailures(life)),
    }),
  }
}

/** Errors in the output belong to a loss only if some work on the record has failed, or was never tried. */
function hasFailures({ writes, effects }: RecordHistory): boolean {
  return writes.length === 0 || effects.some(hasFailed) || writes.some(write => !isAcknowledged(write))
}

export function namingOf(events: readonly LogEvent[]): Naming {
  const names = new Set(events.flatMap(event => ('process' in event ? [event.process] : [])))
  return process => (names.size === 1 ? 'the program' : process)
}

function explained(lives: readonly RecordHistory[], kind: HarmKind): { life: RecordHistory; cause?: CauseName } {
  // Most causes rest on a request that is missing, and the log may have dropped it.
  const whole = lives.filter(({ facts, record, deliveries }) =>
    facts.of('gap').every(({ atMs }) => atMs < (record.writtenAtMs ?? deliveries[0]?.atMs ?? 0)),
  )
  for (const cause of CAUSE_NAMES.filter(each => CAUSES[each].harms.includes(kind))) {
    const life = whole.find(CAUSES[cause].holds)
    if (life !== undefined) return { life, cause }
  }
  return { life: lives[0]! }
}

function adviceFor({ facts, writes, deliveries, outputs, effects }: RecordHistory, cause: CauseName): Advice {
  const producer = (writes.at(-1) ?? facts.of('write').at(-1))?.client
  // A consumer that starts at the end may never have got a record.
  const consumer = (deliveries.at(-1) ?? facts.of('delivery').at(-1) ?? facts.of('member').findLast(({ as }) => as)?.as)?.client
  const client = CAUSES[cause].side === 'producer' ? (producer ?? consumer) : (consumer ?? producer)
  // Only the writes of a chaos run have a subject.
  const isElsewhere = outputs.length === 0 || effects.some(({ subject }) => subject !== undefined)
  if (isElsewhere && (cause === 'work-repeated' || cause === 'zombie'))
    return adviceOf(facts.of('exchange').length > 0 ? REMEDIES['request-repeated'] : SAFE_TO_REPEAT, undefined)
  const name = client && clientNameOf(client, facts)
  if (!cause.startsWith('commit-before')) return adviceOf(REMEDIES[cause], name)
  if (facts.of('commit').some(({ share }) => share !== undefined)) return adviceOf(ACKNOWLEDGE_LAST, name)
  // The promise API of this wrapper of librdkafka stores offsets itself, and refuses enable.auto.offset.store.
  const storesItself = client?.software === 'confluent-kafka-javascript'
  return adviceOf(outputs.length === 0 ? COMMIT_AFTER_WORK : REMEDIES[cause], storesItself ? undefined : name)
}

function paragraphOf(subject: string, clauses: readonly Clause[]): string {
  const spanMs = (clauses.at(-1)?.atMs ?? 0) - (clauses[0]?.atMs ?? 0)
  const time = (atMs: number) => `${(atMs / 1000).toFixed(spanMs < 1000 ? 2 : 1)} s`
  const first = clauses.find(({ text }) => /^it was (delivered|written|sent to)/.test(text))
  const sentences = clauses.map((clause, index) => {
    const { atMs, text } = clause
    if (clause === first) return `${capitalized(subject)}${text.slice('it'.length).replace(/,|$/, ` at ${time(atMs)}$&`)}.`
    return index > 0 && time(atMs) === time(clauses[index - 1]!.atMs) ? `Then ${text}.` : `At ${time(atMs)} ${text}.`
  })
  return [...(first === undefined ? [`${capitalized(subject)} was never delivered.`] : []), ...sentences].join(' ')
}

export const capitalized = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}`

const TITLES: Readonly<Record<RecordStory['harm'], string>> = {
  differs: 'differs from the run without faults',
  lost: 'is lost',
  twice: 'was handled twice',
  reordered: 'was overtaken',
  aborted: 'was aborted, but handled anyway',
  stuck: 'still waits',
  gone: 'still waits',
}

export function drawnStory({ harm, subject, clauses, cause, advice, output, rows }: RecordStory): DrawnStory {
  const conclusions = [...(cause ? [cause.text] : []), ...(advice ? [adviceSentence(advice)] : [])]
  return {
    title: `${capitalized(subject)} ${rows && harm === 'lost' ? 'is half done' : TITLES[harm]}`,
    clauses,
    conclusions,
    output,
    ...(rows && { rows }),
  }
}

/** The story as lines for a terminal. */
export function tell(story: RecordStory, width = WIDTH): string[] {
  const { text, clauses, cause, advice, output, rows = [] } = story
  const timed = (atMs: number, line: string) => `  ${(atMs / 1000).toFixed(1).padStart(5)} s  ${line}`
  const isOfOne = new Set(output.map(({ process }) => process)).size === 1
  const printed = output.map(line => timed(line.atMs, `${isOfOne ? '' : `${line.process}: `}${line.text}`))
  const list = [
    `${drawnStory(story).title}:`,
    ...clauses.map(clause => timed(clause.atMs, clause.text)),
    ...wrapped(cause?.text ?? '', width),
  ]
  return [
    ...sideBySide(rows),
    ...(clauses.length > MAX_SENTENCES ? list : wrapped(cause === undefined ? text : `${text} ${cause.text}`, width)),
    ...(advice === undefined ? [] : wrapped(adviceSentence(advice), width)),
    ...(printed.length === 0 ? [] : ['It printed:', ...printed]),
  ].map(visible)
}

function sideBySide(rows: ComparedRows): string[] {
  const all = rows.length === 0 ? [] : [{ row: '', actual: 'after the fault', expected: 'without faults' }, ...rows]
  const widthOf = (column: 'row' | 'actual') => Math.max(...all.map(each => each[column].length))
  return all.map(({ row, actual, expected }) => `  ${row.padEnd(widthOf('row'))}   ${actual.padEnd(widthOf('actual'))}   ${expected}`)
}

function wrapped(text: string, width: number): string[] {
  const lines: string[] = []
  // A number stays with its unit.
  for (const word of text === '' ? [] : text.split(/ (?!s\b)/)) {
    if (lines.length === 0 || lines.at(-1)!.length + word.length >= width) lines.push(word)
    else lines[lines.length - 1] += ` ${word}`
  }
  return lines
}
