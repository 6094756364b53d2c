// The routes of the control API for a test: its scope, and the calls of Node's fixture `kafka` with its matchers.
import { isDeepStrictEqual } from 'node:util'
import { either, fields, flag, list, mapOf, orNull, text, type Value, whole } from '../../../util/input/schema.ts'
import { type Expectation, failureOf, hasCommitted, hasEachOnce, hasLag, hasRecords } from '../fixtures/expectations.ts'
import type { TestRecord } from '../fixtures/record-reader.ts'
import type { PatienceOptions, TestKafka, TopicOptions } from '../fixtures/test-kafka.ts'
import { bytesOf, DATA, type Data, exactField, exactValue, HEADERS, PLACE, RECORD, recordAnswer, TIMESTAMP } from './data.ts'
import { Unmet } from './failures.ts'
import type { ScopeOptions } from './open-scopes.ts'
import { type Call, checked, NOTHING, type Route, timeLimit } from './route.ts'

const TOPIC = text('Name of the topic', { minLength: 1, maxLength: 249 })
const GROUP = text('Id of the group')
const WAIT = { timeoutMs: timeLimit('that of the scope') }
const SETTING: Value = { anyOf: [text(), { type: 'number' }, flag()] }

interface Sent {
  readonly topic: string
  readonly value: Data
  readonly key?: Data
  readonly headers?: readonly { readonly name: string; readonly value?: Data }[]
  readonly partition?: number
  readonly timestamp?: number
}

interface InScope<Body> extends Pick<Route, 'summary' | 'answer'> {
  readonly body: Value
  /** @param patience  the limit that the body names, and the end of the caller's connection */
  readonly act: (kafka: TestKafka, body: Body, patience: PatienceOptions, call: Call) => unknown
}

function inScope<Body>(name: string, { act, ...route }: InScope<Body>): Route {
  return checked<Body & PatienceOptions>({
    ...route,
    path: `/scopes/{id}/${name}`,
    act(call, body) {
      const patience = { ...(body.timeoutMs !== undefined && { timeoutMs: body.timeoutMs }), signal: call.signal }
      return act(call.scopes.kafkaOf(call.path['id']!), body, patience, call)
    },
  })
}

function matcher<Body>(name: string, summary: string, body: Value, expectation: (kafka: TestKafka, body: Body) => Expectation): Route {
  return inScope<Body & { readonly not?: boolean }>(`expect/${name}`, {
    summary,
    body: fields({ ...body.properties, not: flag('Waits for the opposite'), ...WAIT }, body.required),
    answer: NOTHING,
    async act(kafka, given, patience) {
      const failure = await failureOf(kafka, expectation(kafka, given), given.not === true, patience)
      if (failure !== undefined) throw new Unmet(failure)
      return {}
    },
  })
}

const answerOf = (kafka: TestKafka, record: TestRecord) => recordAnswer(record, kafka.stored(record))
const valuesOf = (values: readonly Data[]) => values.map((value, i) => exactValue(bytesOf(value, `values[${i}]`)))
/** Runs once, with the present state of the cluster. */
const once = <T>(kafka: TestKafka, poll: () => Promise<T>) => kafka.wait({ timeoutMs: 0 }, poll)

export const SCOPE_ROUTES: readonly Route[] = [
  checked<ScopeOptions>({
    path: '/scopes',
    summary: 'Begins the scope of a test, or of a class of tests. The scope ignores records that were written before it began',
    body: fields({
      name: text('Name of the test, for the names of its topics'),
      parent: text('Id of the scope around this one'),
      timeoutMs: timeLimit("4000; 30000 with Kafka's timing, and 15000 for an external Kafka"),
      keep: flag('The end of the scope only undoes faults, and removes nothing'),
    }),
    answer: fields({ id: text(), timeoutMs: whole('The time limit of waits in this scope') }),
    async act({ scopes }, body) {
      const id = await scopes.begin(body)
      return { id, timeoutMs: scopes.timeoutOf(id) }
    },
  }),
  {
    method: 'DELETE',
    path: '/scopes/{id}',
    summary: 'Ends a scope: undoes all faults, removes everything created since it began, and responds when the cluster has settled',
    answer: fields({ strays: flag('A client that was left open may create a topic again: give the next test another cluster') }, []),
    async act({ bed, scopes, faults, path }) {
      if (await scopes.end(path['id']!)) faults.clear()
      return bed.hasStrays ? { strays: true } : {}
    },
  },
  inScope<TopicOptions>('topics', {
    summary: 'Creates a topic',
    body: fields({
      name: text('Default: a name that no other topic has'),
      partitions: whole('Default: `num.partitions`', 1),
      replicas: {
        ...either(whole(undefined, 1, 32_767), list(list(whole()))),
        description: 'Number of replicas, or their node ids for each partition',
      },
      config: mapOf(SETTING, 'Settings of the topic'),
    }),
    answer: fields({ name: text() }),
    act: async (kafka, body) => ({ name: await kafka.createTopic(body) }),
  }),
  inScope<{ topics: string[] }>('ensure-topics', {
    summary: 'Creates the listed topics that do not exist yet',
    body: fields({ topics: list(text(), 'Each as `NAME[:PARTITIONS[:REPLICAS[:compact]]]`') }, ['topics']),
    answer: NOTHING,
    act: (kafka, { topics }) => kafka.createListed(topics).then(() => ({})),
  }),
  inScope<Sent>('send', {
    summary: 'Writes a record, and responds when all in-sync replicas have it. A topic that does not exist is created',
    body: fields(
      { topic: TOPIC, value: DATA, key: DATA, headers: HEADERS, partition: whole('Default: chosen by the key'), timestamp: TIMESTAMP },
      ['topic', 'value'],
    ),
    answer: fields({ ...PLACE, timestamp: TIMESTAMP }),
    act: (kafka, { topic, value, key = null, headers = [], ...place }) =>
      kafka.send(topic, bytesOf(value, 'value'), {
        ...place,
        key: bytesOf(key, 'key'),
        headerList: headers.map(({ name, value = null }, i) => ({ key: name, value: bytesOf(value, `headers[${i}].value`) })),
      }),
  }),
  inScope<{ topic: string }>('next', {
    summary: 'Waits for the next record of a topic. Each record comes once, in order',
    body: fields({ topic: TOPIC, ...WAIT }, ['topic']),
    answer: RECORD,
    act: async (kafka, { topic }, patience) => answerOf(kafka, await kafka.nextRecord(topic, undefined, patience)),
  }),
  inScope<{ topic: string; cursor?: string }>('peek', {
    summary: 'As `next`, but the record stays unread. For callers that choose a record themselves, and then `take` it',
    body: fields(
      {
        topic: TOPIC,
        cursor: text('The cursor of the last response. The call continues after that record, within the same time limit'),
        ...WAIT,
      },
      ['topic'],
    ),
    answer: fields({ record: RECORD, cursor: text() }),
    async act(kafka, { topic, cursor }, patience, { bed: { clock } }) {
      const [, after, startedAt] = /^(\d+)@(\d+)$/.exec(cursor ?? `0@${Math.floor(clock.now())}`) ?? []
      if (after === undefined) throw new TypeError('cursor must come from the last response of peek.')
      const waitedMs = Math.max(0, clock.now() - Number(startedAt))
      const { record, number } = await kafka.peek(topic, { ...patience, after: Number(after), waitedMs })
      return { record: answerOf(kafka, record), cursor: `${number}@${startedAt}` }
    },
  }),
  inScope<TestRecord>('take', {
    summary: 'Marks a record from `peek` as read',
    body: fields(PLACE, Object.keys(PLACE)),
    answer: fields({ taken: flag('False if another call has taken the record') }),
    act: (kafka, place) => ({ taken: kafka.take(place) }),
  }),
  inScope<{ topic: string }>('records', {
    summary: 'All records that came to a topic since the scope began',
    body: fields({ topic: TOPIC }, ['topic']),
    answer: fields({ records: list(RECORD) }),
    act: (kafka, { topic }) => once(kafka, async () => ({ records: (await kafka.recordsOf(topic)).map(each => answerOf(kafka, each)) })),
  }),
  inScope<{ group: string }>('settled', {
    summary: 'Waits until a group is stable and its members fetch, so that they get each record that is sent from then on',
    body: fields({ group: GROUP, ...WAIT }, ['group']),
    answer: NOTHING,
    act: (kafka, { group }, patience) => kafka.settled(group, patience).then(() => ({})),
  }),
  matcher<{ topic: string; values: Data[] }>(
    'records',
    'Waits until the topic has records with these values, in this order, and no others',
    fields({ topic: TOPIC, values: list(DATA) }, ['topic', 'values']),
    (kafka, { topic, values }) => hasRecords(kafka, topic, valuesOf(values), isDeepStrictEqual),
  ),
  matcher<{ topic: string; values: Data[]; by?: string }>(
    'each-once',
    'Waits until the topic has exactly one record for each value, in any order',
    fields({ topic: TOPIC, values: list(DATA), by: text('Compares only this field of each record, such as `order.id`') }, [
      'topic',
      'values',
    ]),
    (kafka, { topic, values, by }) => {
      const expected = by === undefined ? valuesOf(values) : values.map((value, i) => exactField(value, `values[${i}]`))
      return hasEachOnce(kafka, topic, expected, { by: value => fieldOf(value, by?.split('.') ?? []), equals: isDeepStrictEqual })
    },
  ),
  matcher<{ group: string; topic: string; offset: number | (number | null)[] }>(
    'committed',
    'Waits until the group has committed this offset',
    fields(
      {
        group: GROUP,
        topic: TOPIC,
        offset: { ...either(whole(), list(orNull(whole()))), description: 'One offset, or a list with an offset for each partition' },
      },
      ['group', 'topic', 'offset'],
    ),
    (kafka, { group, topic, offset }) =>
      hasCommitted(kafka, group, topic, Array.isArray(offset) ? (offset.map(each => each ?? undefined) as number[]) : offset),
  ),
  matcher<{ group: string; lag: number }>(
    'lag',
    'Waits until the group has this lag',
    fields({ group: GROUP, lag: whole() }, ['group', 'lag']),
    (kafka, { group, lag }) => hasLag(kafka, group, lag),
  ),
  inScope('explain', {
    summary: 'Describes topics and groups, for the error message when your own wait fails',
    body: NOTHING,
    answer: fields({ text: text() }),
    act: kafka => once(kafka, async () => ({ text: await kafka.explain() })),
  }),
]

function fieldOf(value: unknown, [name, ...rest]: readonly string[]): unknown {
  if (name === undefined) return value
  return typeof value === 'object' && value !== null && Object.hasOwn(value, name) ? fieldOf(Reflect.get(value, name), rest) : undefined
}
