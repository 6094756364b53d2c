// The messages of a simulation test that has failed.

import { visible, visibleLines } from '../../util/quote.ts'
import { counted } from '../../util/words.ts'
import { eventsOf } from '../chaos/story/events.ts'
import { isTrouble, readable } from '../chaos/story/output.ts'
import type { DrawnStory } from '../operations/drawing/timeline.ts'
import type { FaultType } from './faults.ts'
import { firstDifference } from './run/acts.ts'
import type { RunResult } from './run/run.ts'
import { type StoryLine, seconds } from './run/story.ts'
import type { SharedState } from './sandbox/shared-state/shared-state.ts'
import { shortPath } from './sandbox/test-file.ts'

const MAX_NAMES = 8
const STORY_LINES = 20
const OUTPUT_LINES = 5
const ERROR_LINES = 3
const OUTPUT_WIDTH = 200

/** @param hints  lines that say what to do next */
export function failureMessage(result: RunResult, harm: DrawnStory | undefined, hints: readonly string[]): string {
  const { story, output, profile } = result
  const faultCount = story.filter(({ isFault }) => isFault).length
  const heading =
    faultCount === 0 ? 'It fails without any fault:' : `The smallest run that shows the failure has ${counted(faultCount, 'fault')}:`
  const more = story.length > STORY_LINES ? [`           … and ${counted(story.length - STORY_LINES, 'more event')}`] : []
  return [
    headline(result),
    ...result.causes.slice(0, ERROR_LINES).map(visible),
    '',
    heading,
    ...story.slice(0, STORY_LINES).map(timed),
    ...more,
    timed({ atMs: profile.durationMs, text: 'the test fails' }),
    ...(harm === undefined ? refusedCalls(result) : harmLines(harm)),
    ...outputLines(output, harm),
    '',
    ...hints,
  ].join('\n')
}

function harmLines({ title, clauses, conclusions, output }: DrawnStory): string[] {
  const printed = output.map(({ atMs, process, text }) => ({ atMs, text: `${process} printed: ${text}` }))
  const lines = [...clauses, ...printed].sort((a, b) => a.atMs - b.atMs)
  return ['', `${visible(title)}:`, ...lines.map(timed), ...conclusions.map(visible)]
}

/** A program that rejects the test's requests seldom prints why. Its answer says it. */
function refusedCalls({ log }: RunResult): string[] {
  const calls = eventsOf(log?.events ?? [], 'call').filter(({ status }) => status !== undefined && status >= 400)
  const firsts = [...new Set(calls.map(({ status }) => status))].map(status => calls.find(call => call.status === status)!)
  const lines = firsts.slice(0, ERROR_LINES).map(({ atMs, process, method, url, server, status, answer }) => {
    const text = `${process} called ${method} ${url}, and ${server} answered ${status}${answer ? `: ${answer}` : ''}`
    return timed({ atMs, text }).slice(0, OUTPUT_WIDTH)
  })
  return lines.length === 0 ? [] : ['', 'Calls that were answered with an error:', ...lines]
}

/** The first errors that are not told elsewhere, and the last lines unless the story of the harm has picked better ones. */
function outputLines(printed: readonly StoryLine[], harm: DrawnStory | undefined): string[] {
  const output = printed.map(line => ({ ...line, text: line.text.replace(/(?<=: ).*/s, readable) }))
  const isError = ({ text }: StoryLine) => isTrouble(text.slice(text.indexOf(' ')))
  const kindOf = (text: string) => text.replace(/\d+/g, '').slice(0, OUTPUT_WIDTH / 2)
  const last = harm !== undefined && (harm.output.length > 0 || output.some(isError)) ? [] : output.slice(-OUTPUT_LINES)
  const told = new Set([...last.map(({ text }) => text), ...(harm?.output ?? []).map(each => `${each.process}: ${each.text}`)].map(kindOf))
  const isNew = ({ text }: StoryLine) => !told.has(kindOf(text)) && told.add(kindOf(text))
  const errors = output.filter(line => isError(line) && isNew(line)).slice(0, ERROR_LINES)
  const section = (title: string, lines: readonly StoryLine[]) =>
    lines.length === 0 ? [] : ['', title, ...lines.map(line => timed(line).slice(0, OUTPUT_WIDTH))]
  return [...section('Errors in the output:', errors), ...section('The last output:', last)]
}

export function headline({ plan, failure }: RunResult): string {
  return `Seed ${plan.seed}: ${visibleLines(messageOf(failure?.error))}`
}

export function differenceMessage(one: RunResult, other: RunResult, state: SharedState): string {
  const listed = (heading: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`${heading}: ${names.slice(0, MAX_NAMES).join(', ')}`]
  const failed = [one, other].find(({ failure }) => failure !== undefined)
  return [
    `Two runs of seed ${one.plan.seed} differ, so a failure could not be repeated.`,
    ...(one.acts === undefined || other.acts === undefined ? [] : firstDifference(one.acts, other.acts)),
    ...(failed === undefined ? [] : [`One of them failed: ${visibleLines(messageOf(failed.failure?.error))}`]),
    ...listed('Variables that outlive a run, and where they are changed', state.changedOwn),
    ...listed('Packages that keep state (Ottla may not see all of it)', [...new Set([...state.changedPackages, ...state.loadedLate])]),
    ...listed(
      'Files that a run changes, and that the next run finds',
      [...new Set([...one.changedFiles, ...other.changedFiles])].map(shortPath),
    ),
    'Something reaches the program from outside the simulation: a file, a variable of a module or a database that the run before has',
    "changed, a client that was made outside of run(), or a promise of real work. Set such state up in the test's body.",
    ...(one.sharesModules ? ["Or let each process reload its modules: run(name, './program.ts')."] : []),
  ].join('\n')
}

export function noFaultMessage(types: readonly FaultType[]): string {
  return [
    `No random fault happened in any seed, so the test shows nothing about faults. It allows ${types.join(', ')}.`,
    'Lost requests and responses need a program of run() that calls a server. Rebalances need a program that is in a consumer group.',
    'Allow other types, let the body wait for its programs, or set `faults: []` if the test causes all faults itself.',
  ].join('\n')
}

export function timed({ atMs, text }: Pick<StoryLine, 'atMs' | 'text'>): string {
  return `${seconds(atMs).padStart(9)}  ${visible(text)}`
}

/** Errors of other realms are no instances of `Error`. */
export function messageOf(error: unknown): string {
  const { name, message, cause } = Object(error) as Partial<Error>
  const own = message !== undefined && (name === 'Error' || name === 'AssertionError') ? message : String(error)
  // "fetch failed" says nothing without its cause.
  const { message: reason } = Object(cause) as Partial<Error>
  return typeof reason === 'string' && !own.includes(reason) ? `${own}: ${reason}` : own
}
