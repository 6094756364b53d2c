import { expect, test } from 'vitest'
import { COMMIT_LAST } from '../../../../src/products/chaos/story/advice.ts'
import { nounOf } from '../../../../src/products/chaos/story/nouns.ts'
import { seenOf } from '../../../../src/products/chaos/story/seen.ts'
import { tell } from '../../../../src/products/chaos/story/story.ts'
import { timelineOf } from '../../../../src/products/chaos/story/timeline.ts'
import { logOf, storyIn } from './log-script.ts'

const KILLED = '4 fault; 5 gets; 5.1 writes NOT_ENOUGH_REPLICAS; 5.4 writes NOT_ENOUGH_REPLICAS; 7.9 commits; 8 killed; 9 start'
const told = (...all: Parameters<typeof storyIn>) => tell(storyIn(...all), Number.POSITIVE_INFINITY)

test('a short story is a paragraph with its cause, and the advice for its client', () => {
  expect(told('lost', KILLED, { client: { software: 'confluent-kafka-python' } })).toEqual([
    'Order 7 was delivered at 5.0 s. At 5.1 s its invoice was refused 2 times (NOT_ENOUGH_REPLICAS). ' +
      'At 7.9 s the program committed a later offset. At 8.0 s the program was killed. So it commits before its writes are acknowledged.',
    `With librdkafka: ${COMMIT_LAST.librdkafka}.`,
  ])
})

test('a long story is a list, and names the copies', () => {
  expect(told('twice', '1 gets; 2 pause; 3 b member rebalance; 4 b gets; 5 b writes; 6 resume; 7 writes').slice(0, -1)).toEqual([
    'Order 7 was handled twice:',
    '    1.0 s  it was delivered to a',
    '    2.0 s  a was paused',
    '    3.0 s  b learned of a rebalance',
    '    4.0 s  it was delivered again to b',
    '    5.0 s  its invoice was stored and acknowledged (from b)',
    '    6.0 s  a woke up',
    '    7.0 s  its invoice was stored again and acknowledged (from a)',
    'So a process that wakes up finishes work whose partition it has lost, and nothing fences it.',
  ])
})

test.each([
  ['lost', '1 writes NOT_ENOUGH_REPLICAS; 2 accepted', { isFed: true }, /^Input 7 was sent to the program at 0.5 s\..*it was accepted/],
  ['twice', '1 gets; 2 writes; 3 commits; 4 commits offset=2; 9 gets; 10 writes', {}, /At 4.0 s the program committed the older offset 2/],
  ['twice', '1 gets; 2 writes; 3 commits; 8 position fetch offset=0; 9 gets; 10 writes', {}, /read orders-0 at offset 0, before the/],
  ['stuck', '0 fetches 3; 1 fault; 2 healed', {}, /a fault began.*fetched for the last time.*has stopped reading/],
  ['stuck', '0 fetches 70; 1 fault; 2 healed', {}, /was still fetching/],
  ['aborted', '1 gets; 3 writes', {}, /^Order 7 was delivered at 1.0 s, though the transaction that wrote it was aborted\./],
  ['lost', '1 gets; 2 fault; 3 commits', {}, /a fault began: something breaks.*though its invoice never reached a broker\.$/],
] as const)('the story of a record that is %s after "%s" says so', (kind, script, variant, text) => {
  expect(told(kind, script, variant)[0]).toMatch(text)
})

test('a story is plain JSON, and stays short whatever has happened', () => {
  const story = storyIn('stuck', Array.from({ length: 300 }, (_, n) => `${n} start; ${n} gets; ${n}.5 exits 1`).join(';'))
  expect(JSON.parse(JSON.stringify(story))).toEqual(story)
  expect(story.clauses).toHaveLength(16)
})

test.each([
  ['librdkafka', { software: 'librdkafka' }, ''],
  ['librdkafka', { software: 'confluent-kafka-dotnet' }, ''],
  ['librdkafka', { software: 'node-rdkafka' }, ''],
  ['Java', { software: 'apache-kafka-java', clientId: 'consumer-billing-1' }, ''],
  ['Spring Kafka', { software: 'apache-kafka-java' }, '0 prints INFO_o.s.k.l.KafkaMessageListenerContainer;'],
  ['Kafka Streams', { software: 'apache-kafka-java', clientId: 'billing-1-StreamThread-1-consumer' }, ''],
  ['kafkajs', { clientId: 'kafkajs' }, ''],
  ['kafkajs', { clientId: 'billing' }, '0 member join protocol=RoundRobinAssigner;'],
  ['aiokafka', { clientId: 'aiokafka-0.12.0' }, ''],
  ['kafka-python', { software: 'kafka-python', clientId: 'billing' }, ''],
  ['franz-go', { software: 'kgo' }, ''],
  ['sarama', { clientId: 'sarama' }, ''],
  ['kafka-go', { clientId: 'billing@host (github.com/segmentio/kafka-go)' }, ''],
  [undefined, { clientId: 'billing' }, '0 member join;'],
  [undefined, { software: 'confluent-kafka-rust' }, ''],
  [undefined, { software: 'a-new-client', clientId: 'kafkajs' }, ''],
])('the advice is for %s if the client says %j', (name, client, before) => {
  expect(storyIn('lost', `${before}${KILLED}`, { client }).advice?.client).toBe(name)
})

test('work outside Kafka is not told to use a transaction of Kafka', () => {
  const { advice } = storyIn('twice', '1 gets; 3 killed; 4 start; 5 gets; 7 commits', { isHidden: true, client: { software: 'kgo' } })
  expect(advice).toEqual({ text: expect.stringContaining('unique key') })
})

test.each([
  ['6 prints ERROR_no_replicas; 6.1 prints ERROR_no_replicas', ['ERROR no replicas']],
  ['6 prints billed_order_7.', ['billed order 7.']],
  ['6 prints {"time":1,"level":"ERROR","message":"Send","error":"refused","retry":2}', ['ERROR Send: refused retry=2']],
  ['6 prints {"level":50,"err":{"message":"gone","stack":"at"},"msg":"gone"}', ['ERROR gone']],
  ['6 prints {"level":30,"msg":"error_handler_is_set"}', []],
  ['6 prints {"level":30,"time":1,"orderId":7}', ['INFO orderId=7']],
  ['6 prints got_{"id":"7"}; 6.1 prints Invoice_sent_7', ['got {"id":"7"}', 'Invoice sent 7']],
  ["6 prints order_baseOffset:_'7'; 6.1 prints attempt_7_of_9; 6.2 prints customerId:7; 6.3 prints order_7.5_kg", []],
  ['6 prints billed_order_17_at_12:7:00', []],
  ['6 prints INFO_error.handler_is_set', []],
  ['1 prints ERROR_before_it_came', []],
  ['6 b prints ERROR_of_another_copy', []],
])('of the output "%s", the story has %j', (lines, expected) => {
  const { output } = storyIn('lost', KILLED.replace('7.9 commits', `${lines}; 7.9 commits`))
  expect(output.map(({ text }) => text)).toEqual(expected)
})

test('the output of a program cannot steer the terminal', () => {
  expect(told('lost', KILLED.replace('7.9 commits', '6 prints ERROR\u001b]0; 7.9 commits')).at(-1)).toBe('    6.0 s  ERROR\\u001b]0')
})

test.each([
  ['orders', 'order'],
  ['deliveries', 'delivery'],
  ['addresses', 'address'],
  ['responses', 'response'],
  ['paid-orders', 'paid order'],
  ['status', 'record of status'],
  ['shop.orders.v1', 'record of shop.orders.v1'],
  ['output-topic', 'output'],
])('a record of %s is called "%s"', (topic, one) => {
  expect(nounOf(topic).one).toBe(one)
})

test('the sum names a server of --proxy once, and not each position of a request', () => {
  const connected = { type: 'connection', kind: 'proxy', process: 'a', atMs: 0 } as const
  expect(seenOf([connected, ...logOf('1 sends; 2 sends')], ['proxy']).at(-1)).toBe('It has sent a request to $DB.')
})

test('the sum of what the brokers saw names the missing step', () => {
  expect(seenOf(logOf('0 start'))).toEqual(['None of its requests has reached a broker.'])
  expect(seenOf(logOf('0 fetches 9; 0 member join; 1 gets; 2 writes INVALID_RECORD', { software: 'kgo' }))).toEqual([
    'It has connected. Its client is franz-go.',
    'It has asked to join the group billing.',
    'It has read from orders, and got 3 records.',
    'It has tried to write to invoices, and got INVALID_RECORD.',
  ])
})

test('the drawing of a long run keeps its processes, and the marks near its story', () => {
  const script = `0 start; 1 pause; 2 resume; ${Array.from({ length: 3000 }, (_, n) => `${n + 3} gets`).join(';')}; 3004 killed`
  const { lanes, marks, omittedMarks } = timelineOf(logOf(script), { clauses: [{ atMs: 2_900_000, text: '' }] })
  expect(lanes[0]!.spans.map(({ state }) => state)).toEqual(['running', 'paused', 'running'])
  expect([marks.length, omittedMarks, marks[0]!.text, marks[3]!.atMs]).toEqual([1500, 1504, 'Started', 1_507_000])
})
