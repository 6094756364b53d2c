// Chooses the story that explains a verdict.
import type { LogEvent } from '../story/events.ts'
import type { HarmKind } from '../story/life.ts'
import { stateStoryOf, withIdsOfTransactions } from '../story/state-story.ts'
import { type RecordStory, storyOf } from '../story/story.ts'
import type { Outcome } from './result.ts'
import { hasDependencies } from './subject.ts'
import { overtaken } from './tally.ts'
import type { Testbed } from './testbed.ts'
import type { Decision } from './verdict.ts'

const HARMS: Partial<Record<Outcome, HarmKind>> = {
  lost: 'lost',
  half: 'lost',
  twice: 'twice',
  aborted: 'aborted',
  'out-of-order': 'reordered',
  stuck: 'stuck',
  'does-not-come-back': 'gone',
}

export function storyFor({ flow, ledger, settings }: Testbed, decision: Decision, events: readonly LogEvent[]): RecordStory | undefined {
  const { outcome, findings, judged, expectations, differing } = decision
  // The story of a duplicate tells of each delivery and each write, as that of a difference must.
  const kind = outcome === 'differs' ? 'twice' : HARMS[outcome]
  if (kind === undefined) return undefined
  const byKind = { twice: findings.twice, aborted: findings.aborted, reordered: findings.outOfOrder }[kind as string] ?? findings.missing
  const ids = new Set(differing?.ids ?? byKind)
  const overtakers = kind === 'reordered' ? overtaken(judged, ledger.tally) : undefined
  const records = [...ledger.tally.inputs, ...flow.refused]
    .filter(({ id }) => ids.has(id))
    .map(({ id, place, sentMs, lastPlace }) => ({
      id,
      place,
      ...(lastPlace && { isEntity: true as const }),
      writtenAtMs: sentMs,
      overtakenBy: overtakers?.get(id),
    }))
  // Beside tables and calls, the topics may be only for dead letters, which no story should miss.
  const outputs = settings.out.filter(
    topic => !hasDependencies(settings) || [...expectations.values()].some(({ byTopic }) => byTopic.has(topic)),
  )
  const story = storyOf(differing === undefined ? events : withIdsOfTransactions(events), {
    kind,
    outputs,
    records,
    hasHiddenStore: settings.hasReset === true || settings.hasCheck,
  })
  return differing === undefined ? story : stateStoryOf(events, differing, records.length > 0 ? story : undefined)
}
