// The two ways to look before a run: the input that the program would get, and the topics that it uses.
import type { Discovery } from '../../../src/products/chaos/program-run/discovery.ts'
import { recordLine } from '../../../src/products/chaos/program-run/traffic/encoding.ts'
import { linesOf, type SampleLine } from '../../../src/products/chaos/program-run/traffic/sample.ts'
import { commandAgain } from './again.ts'
import type { ProgramPlan } from './program-plan.ts'
import { explanationOf } from './result-text.ts'

const SHOWN_INPUTS = 3
const FIRST_SHOWN_ID = 482_910_001

/** Each line is a record as `--sample` takes it. An entity has a line for each event. */
export function inputLines(sample: readonly SampleLine[]): string[] {
  const events = Array.from({ length: SHOWN_INPUTS }, (_, i) => [...linesOf(sample[i % sample.length]!).entries()]).flat()
  return events.map(([position, { topic, withId }], i) => recordLine(withId(FIRST_SHOWN_ID + i, FIRST_SHOWN_ID + i - position), topic))
}

export function discoveryLines(found: Discovery, { command, options, settings }: ProgramPlan): string[] {
  const list = (topics: readonly string[]) => topics.join(', ') || 'no topic'
  const head = `The program reads ${list(found.in)}, and has written to ${list(found.out)}. No fault was tried.`
  if (found.in.length === 0) return [head, ...explanationOf(found), 'If its input does not come from Kafka, give it with --feed COMMAND.']
  const hasResult = found.out.length > 0 || settings.hasCheck || settings.dependencies!.length > 0
  const next = `Run: ${commandAgain(command, { in: found.in, out: hasResult ? found.out : ['TOPIC'], ...options }, undefined)}`
  const advice =
    'The program may need real input from --sample FILE. For results outside Kafka, use --postgres, --http or --check in place of --out.'
  return hasResult ? [head, next] : [head, ...explanationOf(found), advice, next]
}
