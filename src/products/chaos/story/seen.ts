// Sums up what the brokers saw of a program, for one that does not work even without faults.

import { plainMessage, plainText } from '../../../util/quote.ts'
import { counted, some } from '../../../util/words.ts'
import { DEPENDENCIES, type DependencyKind } from '../dependencies/kinds.ts'
import { requestSubject } from '../dependencies/tcp/requests.ts'
import { effectText } from './clauses.ts'
import { clientNameOf } from './clients.ts'
import { eventsOf, type LogEvent, NO_ANSWER, OK } from './events.ts'
import { EventIndex, hasFailed } from './life.ts'
import { capitalized } from './story.ts'

/** Clients meet these errors at every start, and go on. */
const USUAL_ERRORS = ['MEMBER_ID_REQUIRED', 'REBALANCE_IN_PROGRESS', 'UNSUPPORTED_VERSION']

const UNDEFINED_TABLE = '42P01'

/** Sentences that are safe for a terminal. */
export function seenOf(events: readonly LogEvent[], dependencies: readonly DependencyKind[] = []): string[] {
  const facts = new EventIndex(events)
  return [...brokerSentences(facts), ...dependencies.flatMap(kind => dependencySentences(facts, kind))]
}

function dependencySentences(facts: EventIndex, kind: DependencyKind): string[] {
  const { effect, unconnected, unused } = DEPENDENCIES[kind]
  if (unconnected !== undefined && !facts.of('connection').some(each => each.kind === kind)) return [unconnected]
  const effects = facts.of(effect)
  const sent = [...new Set(effects.flatMap(each => (each.type === 'exchange' ? requestSubject(each.server) : (each.subject ?? []))))]
  const failed = effects.filter(hasFailed).slice(0, 1)
  const advice = failed.some(each => each.type === 'statement' && each.code === UNDEFINED_TABLE)
    ? ['Create its tables with --sql FILE or --migrate COMMAND.']
    : []
  return [
    sent.length === 0 ? unused : `It has sent ${some(sent, 5)}.`,
    ...failed.map(each => `${effectText(each, () => 'It')}.`),
    ...advice,
  ].map(plainMessage)
}

/** A sentence for each kind of request that the brokers cannot read, with its remedy. The brokers of a chaos run take no options. */
export function refusalsIn(events: readonly LogEvent[]): string[] {
  const refusals = eventsOf(events, 'unreadable').map(
    ({ reason, advice }) => `A broker has closed its connection: ${reason}. ${capitalized(advice.replace(/, or start the node .*/, ''))}.`,
  )
  return [...new Set(refusals)].slice(0, 3).map(plainMessage)
}

function brokerSentences(facts: EventIndex): string[] {
  const requests = facts.of('requests')
  const closed = refusalsIn(facts.all)
  if (requests.length === 0) return closed.length > 0 ? closed : ['None of its requests has reached a broker.']
  const list = (names: readonly string[]) => some([...new Set(names)].map(plainText), 5)
  const clients = requests.map(({ client }) => clientNameOf(client, facts) ?? client.software ?? '').filter(name => name !== '')
  const groups = facts.of('member').map(({ group }) => group)
  const asked = requests.flatMap(({ api, topics }) => (api === 'Metadata' ? topics : []))
  const read = requests.flatMap(({ api, topics }) => (api === 'Fetch' || api === 'ShareFetch' ? topics : []))
  const delivered = facts.of('delivery').reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
  const errors = requests.filter(({ lastError }) => lastError !== undefined && !USUAL_ERRORS.includes(lastError))
  const orRefused = (sentence: string) => (closed.length === 0 ? [sentence] : [])
  return [
    ...closed,
    `It has connected${asked.length === 0 ? '' : `, and asked for ${list(asked)}`}.${clients.length === 0 ? '' : ` Its client is ${list(clients)}.`}`,
    groups.length === 0 ? 'It has joined no group.' : `It has asked to join the group ${list(groups)}.`,
    ...(read.length === 0
      ? orRefused('It has not tried to read.')
      : [`It has read from ${list(read)}, and got ${counted(delivered, 'record')}.`]),
    ...(facts.of('write').length === 0 ? orRefused('It has not tried to write.') : writeSentences(facts)),
    ...(facts.of('commit').some(({ isDone }) => isDone) ? ['It has committed offsets.'] : []),
    ...new Set(errors.map(({ api, lastError }) => `Its last ${api} request got the error ${lastError}.`)),
  ]
}

function writeSentences(facts: EventIndex): string[] {
  const topics = [...new Set(facts.of('write').map(({ topic }) => topic))].slice(0, 5)
  return topics.map(topic => {
    const writes = facts.of('write').filter(write => write.topic === topic)
    const stored = writes.filter(({ isDone, isTaken }) => isDone || isTaken).flatMap(({ records }) => records)
    const error = writes.findLast(({ answer = OK }) => answer !== OK && answer !== NO_ANSWER)?.answer
    if (stored.length === 0) return `It has tried to write to ${plainText(topic)}${error === undefined ? '' : `, and got ${error}`}.`
    const ids = stored.some(record => record.ids.length > 0) ? '' : ', none with the id of an input'
    return `It has written ${counted(stored.length, 'record')} to ${plainText(topic)}${ids}.`
  })
}
