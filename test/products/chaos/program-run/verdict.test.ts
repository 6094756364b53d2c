// The conversations in verdicts/. The input has the partitions a and b, and the first letter of an id names its partition.
//   given WORD…             begins an experiment: exactly-once, ordered, no-commits, without-faults, fan-out, slow (10 s for an output)
//                           postgres, impatient (stuck after 10 s), starved
//   refused ID…, queued ID… the program has refused these inputs; they are in its outbox
//   retry ID…, retried      these wait in a topic that the program reads; it has committed past all of them there
//   in ID…                  inputs are written; `aborted ID…`; `filtered ID…` are of a line that gives no output
//   out ID…                 outputs appear in invoices; `audit ID…` and `dead ID…` in other topics; `elsewhere ID…` in another partition
//   commit ID…              the program has committed past these
//   kill                    no running process has been given the inputs so far
//   absent TEXT, trouble TEXT, back
//   lift                    all faults are lifted
//   after N s               time passes, and the judge is asked
import { describe, expect, test } from 'vitest'
import type { Outcome } from '../../../../src/products/chaos/program-run/result.ts'
import type { Output } from '../../../../src/products/chaos/program-run/subject.ts'
import { type Expectation, type Sent, tallyOf } from '../../../../src/products/chaos/program-run/tally.ts'
import { breaksPromise, judge, type VerdictEvidence, verdictOf } from '../../../../src/products/chaos/program-run/verdict.ts'
import { placeOf, UNUSED } from '../../../../src/products/chaos/state/places.ts'
import { type Conversation, testConversations } from '../../../conversations.ts'

const TOPICS: Record<string, string> = { out: 'invoices', elsewhere: 'invoices', audit: 'audit', dead: 'dead' }
const once = (...topics: string[]): Expectation => ({
  total: topics.length,
  byTopic: new Map(topics.map(topic => [topic, { least: 1, usual: 1 }])),
})

function begin(given: string): Conversation {
  const has = (word: string) => given.split(' ').includes(word)
  const promised = {
    exactlyOnce: has('exactly-once'),
    ordered: has('ordered'),
    dependencies: has('postgres') ? ['postgres' as const] : [],
    stuckMs: has('impatient') ? 10_000 : undefined,
  }
  const usual = has('fan-out') ? once('invoices', 'audit') : once('invoices')
  const expectations = has('without-faults')
    ? undefined
    : new Map([
        ['0 orders', usual],
        ['0 ', usual],
        ['1 orders', once()],
      ])
  const pace = { startMs: 0, latencyMs: has('slow') ? 10_000 : 0, commitMs: has('no-commits') || has('without-faults') ? undefined : 5000 }
  const [inputs, outputs, committed, forgotten] = [[] as Sent[], [] as Output[], new Set<string>(), new Set<string>()]
  const [refused, queued, retried] = [[] as Sent[], new Set<string>(), new Map<string, number | undefined>()]
  const seen = new Map<string, { firstMs: number; lastMs: number }>()
  const state: { -readonly [F in 'nowMs' | 'liftedMs' | 'absence' | 'trouble']: VerdictEvidence[F] } = {
    nowMs: 0,
    liftedMs: 0,
    absence: undefined,
    trouble: undefined,
  }

  function ask(): string {
    const [isCommitted, mayBeHeld] = [({ id }: Sent) => committed.has(id), ({ id }: Sent) => !forgotten.has(id)]
    const tally = tallyOf(inputs, outputs, name => placeOf(name, { ...UNUSED, isWritten: usual.byTopic.has(name) }, {}))
    const answer = judge(
      {
        ...state,
        partitions: ['orders-0', 'orders-1'],
        resultPlaces: ['invoices'],
        tally,
        expectations,
        pace,
        seen,
        isCommitted,
        mayBeHeld,
        refused,
        queued: new Map([...retried].map(([id, untilMs]) => [id, { topic: 'retry', lastMs: untilMs ?? state.nowMs }])),
        isStarved: has('starved'),
        isUnderWay: () => false,
        isQueued: ({ id }) => queued.has(id),
      },
      promised,
    )
    if ('waitsFor' in answer) return `waits for ${answer.waitsFor}`
    const lists = (['missing', 'twice', 'aborted', 'outOfOrder'] as const).flatMap(name =>
      answer.findings[name].length === 0 ? [] : `${name} ${answer.findings[name].join(' ')}`,
    )
    const outcome = breaksPromise(answer.outcome, promised) ? answer.outcome.toUpperCase() : answer.outcome
    return [outcome, `${answer.findings.inputs} judged`, ...lists, answer.detail].filter(Boolean).join('; ')
  }

  return {
    say(line) {
      const [verb, ...words] = line.split(' ') as [string, ...string[]]
      state.nowMs += verb === 'after' ? Number(words[0]) * 1000 : 1
      const { nowMs } = state
      if (verb === 'after') return [ask()]
      if (['in', 'aborted', 'filtered'].includes(verb)) {
        const place = (id: string) => ({ topic: 'orders', partition: Number(id[0] === 'b'), offset: inputs.length })
        for (const id of words)
          inputs.push({ id, line: Number(verb === 'filtered'), place: place(id), sentMs: nowMs, isAborted: verb === 'aborted' })
      } else if (verb in TOPICS) {
        for (const id of words) {
          outputs.push({ id, place: { topic: TOPICS[verb]!, partition: Number(verb === 'elsewhere'), offset: outputs.length } })
          seen.set(id, { firstMs: seen.get(id)?.firstMs ?? nowMs, lastMs: nowMs })
        }
      } else if (verb === 'commit') for (const id of words) committed.add(id)
      else if (verb === 'refused')
        refused.push(...words.map(id => ({ id, line: 0, sentMs: nowMs, isAborted: false, isRefused: true as const })))
      else if (verb === 'queued') for (const id of words) queued.add(id)
      else if (verb === 'retry') for (const id of words) retried.set(id, undefined)
      else if (verb === 'retried') for (const id of retried.keys()) retried.set(id, nowMs)
      else if (verb === 'kill') for (const { id } of inputs) forgotten.add(id)
      else if (verb === 'lift') state.liftedMs = nowMs
      else if (verb === 'absent') state.absence = { text: words.join(' '), sinceMs: nowMs }
      else if (verb === 'trouble') state.trouble = words.join(' ')
      else if (verb === 'back') Object.assign(state, { absence: undefined, trouble: undefined })
      else if (verb !== 'given') throw new Error(`unknown line: ${line}`)
      return []
    },
  }
}

describe('the judge of an experiment', () => {
  testConversations(new URL('verdicts/', import.meta.url), begin, { beginsAt: /^given\b/, hasSeveralEvents: true })
})

test.each<[string, Outcome[]]>([
  ['kept', ['ok', 'ok', 'twice']],
  ['kept', ['ok', 'cannot-aim', 'ok']],
  ['kept', ['ok']],
  ['undecided', ['ok', 'cannot-aim', 'cannot-aim']],
  ['undecided', ['ok', 'ok', 'undecided']],
  ['undecided', ['undecided']],
  ['broken', ['ok', 'undecided', 'lost']],
  ['broken', ['ok', 'stuck']],
  ['broken', ['ok', 'does-not-come-back']],
  ['does-not-work', ['does-not-work']],
])('a run is %s after %j, of which the first is without faults', (verdict, outcomes) => {
  const promised = { exactlyOnce: false, ordered: false }
  expect(verdictOf(outcomes.map(outcome => ({ outcome, breaksPromise: breaksPromise(outcome, promised) })))).toBe(verdict)
})
