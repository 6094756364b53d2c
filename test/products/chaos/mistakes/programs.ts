// The programs of examples/chaos: how each is built and run, which experiment finds its mistake, and which cause the story names.
// Others have no mistake: they follow the advice for a commit that comes too early.
import { join, resolve } from 'node:path'
import { ROOT } from '../../../../build/root.ts'
import type { ExperimentResult } from '../../../../src/products/chaos/program-run/result.ts'
import type { ClientName } from '../../../../src/products/chaos/story/clients.ts'
import { cacheDirectory, goPrograms, KAFKA_JVM, pythonPackages } from '../../../harness/install.ts'
import { run } from '../../../harness/process.ts'
import { SERVERS, type Server } from './servers.ts'

export type Language = 'python' | 'node' | 'go' | 'java'

export interface Program {
  readonly language: Language
  /** Its file, Go package or Java class. */
  readonly name: string
  /** Options of `ottla chaos run`. */
  readonly options: readonly string[]
  readonly experiment: ExperimentResult['name']
  readonly cause: string
  readonly server: Server | undefined
}

export const TOPICS = ['--in', 'orders', '--out', 'invoices']
const ONCE = [...TOPICS, '--exactly-once']
const COUNTS = ['--in', 'orders', '--out', 'order-counts', '--sample', join(ROOT, 'examples/chaos/customers.jsonl'), '--exactly-once']
const CHECKOUT = ['--feed', 'curl --fail --data @- "127.0.0.1:$CHECKOUT_PORT"', '--out', 'orders']
const FEED = [...CHECKOUT, '--exactly-once']
const POSTGRES = ['--postgres', '--sql', join(ROOT, 'examples/chaos/stock.sql')]
const STOCK = ['--in', 'orders', ...POSTGRES]
const PAYMENTS = ['--in', 'orders', '--http', 'PAYMENTS_URL']

const ROWS: readonly (readonly [Language, name: string, options: readonly string[], Program['experiment'], cause: string, Server?])[] = [
  ['python', 'auto_commit.py', TOPICS, 'kill-while-writing', 'commit-before-acknowledgement'],
  ['python', 'store_on_delivery.py', TOPICS, 'one-partition-waits', 'commit-before-acknowledgement'],
  ['java', 'OffsetsOutside', ONCE, 'kill-before-commit', 'offsets-outside-transaction'],
  ['python', 'offsets_outside.py', ONCE, 'kill-before-commit', 'offsets-outside-transaction'],
  ['node', 'starts-at-the-end.mjs', TOPICS, 'kill-before-first-commit', 'starts-at-latest'],
  ['python', 'no_idempotence.py', FEED, 'lost-answer', 'retry-without-idempotence'],
  ['python', 'leader_only.py', TOPICS, 'leader-dies', 'weak-acks'],
  ['go', 'gives-up', TOPICS, 'no-leader', 'producer-gives-up'],
  ['java', 'spring.SkipsAfterTenTries', TOPICS, 'write-refused', 'failed-write-ignored'],
  ['python', 'commit_on_revoke.py', TOPICS, 'member-joins', 'lost-in-rebalance'],
  ['java', 'UnfencedZombie', [...ONCE, '--copies', '2'], 'pause', 'zombie-not-fenced'],
  ['node', 'leaves-the-batch.mjs', TOPICS, 'stop', 'unfinished-at-stop'],
  ['go', 'reads-aborted', ONCE, 'aborted-input', 'reads-aborted'],
  ['go', 'consumes-once', TOPICS, 'brokers-restart', 'stops-consuming'],
  ['java', 'AtLeastOnceStreams', ONCE, 'kill-before-commit', 'work-repeated'],
  ['java', 'CountsTwice', COUNTS, 'kill-before-commit', 'sum-repeated'],
  ['go', 'stops-at-commit', TOPICS, 'coordinator-dies', 'stops-consuming'],
  ['go', 'dials-once', TOPICS, 'rolling-restart', 'stops-producing'],
  ['go', 'keeps-old-address', TOPICS, 'new-address', 'old-address-kept'],
  ['python', 'times_out.py', TOPICS, 'two-brokers-down', 'producer-gives-up'],
  ['go', 'misses-new-partitions', [...TOPICS, '--stuck-after', '60'], 'partitions-added', 'new-partition-unread'],
  ['node', 'parses-blindly.mjs', [...TOPICS, '--bad-records'], 'bad-record', 'stuck-on-bad-record'],
  [
    'node',
    'skips-without-schema.mjs',
    [...TOPICS, '--schema', join(ROOT, 'examples/chaos/order.avsc'), '--bad-records'],
    'registry-unavailable',
    'skipped-without-schema',
  ],
  ['java', 'stock.SkipsFailedInserts', STOCK, 'db-refuses-writes', 'failed-statement-skipped'],
  ['go', 'copies-late', STOCK, 'db-write-hangs', 'commit-before-work'],
  ['python', 'no_rollback.py', STOCK, 'db-deadlock', 'no-rollback'],
  ['python', 'plain_insert.py', STOCK, 'db-commit-response-lost', 'stuck-on-duplicate'],
  ['python', 'drops_its_table.py', STOCK, 'kill-before-db-commit', 'tables-emptied'],
  ['python', 'two_transactions.py', STOCK, 'kill-after-db-commit', 'part-taken-for-whole'],
  ['node', 'offsets-in-kafka.mjs', [...STOCK, '--exactly-once'], 'kill-after-db-commit', 'work-repeated'],
  ['node', 'no-outbox.mjs', [...CHECKOUT, ...POSTGRES], 'kill-after-db-commit', 'no-outbox'],
  ['node', 'one-connection.mjs', [...STOCK, '--out', 'orders-dlt'], 'db-outage', 'no-reconnect'],
  ['node', 'ignores-the-status.mjs', PAYMENTS, 'http-unavailable', 'failed-call-skipped'],
  ['node', 'key-of-the-offset.mjs', [...PAYMENTS, '--exactly-once'], 'without-faults', 'idempotency-key-reused'],
  ['python', 'charges_twice.py', [...PAYMENTS, '--exactly-once'], 'http-response-lost', 'call-repeated'],
  ['node', 'counts-twice.mjs', ['--in', 'orders', '--exactly-once'], 'proxy-response-lost', 'request-repeated', SERVERS.redis],
  ['go', 'ignores-the-commit', ['--in', 'orders'], 'proxy-request-cut', 'failed-request-skipped', SERVERS.mysql],
  ['python', 'marks_too_early.py', ['--in', 'orders'], 'kill-after-proxy-request', 'marked-before-work', SERVERS.mongodb],
]

export const PROGRAMS: readonly Program[] = ROWS.map(([language, name, options, experiment, cause, server]) => ({
  language,
  name,
  options,
  experiment,
  cause,
  server,
}))

export interface AdvisedProgram extends Pick<Program, 'language' | 'name'> {
  readonly client: ClientName
  readonly args?: readonly string[]
}

/** The comments that begin with "Advice:" in each of them give the advice for its client, word for word. */
export const ADVISED: readonly AdvisedProgram[] = [
  { client: 'librdkafka', language: 'python', name: '../billing.py', args: ['--repaired'] },
  { client: 'kafkajs', language: 'node', name: 'advice.mjs' },
  { client: 'kafka-python', language: 'python', name: 'advice_kafka_python.py' },
  { client: 'aiokafka', language: 'python', name: 'advice_aiokafka.py' },
  { client: 'sarama', language: 'go', name: 'advice-sarama' },
  { client: 'kafka-go', language: 'go', name: 'advice-kafka-go' },
  { client: 'franz-go', language: 'go', name: 'advice-franz-go' },
  { client: 'Java', language: 'java', name: 'advice.PlainBilling' },
  { client: 'Spring Kafka', language: 'java', name: 'advice.SpringBilling' },
]

export function sourceOf({ language, name }: Pick<Program, 'language' | 'name'>): string {
  const files = { python: name, node: name, go: `${name}/main.go`, java: `src/main/java/shop/${name.replaceAll('.', '/')}.java` }
  return join(ROOT, 'examples/chaos', language, files[language])
}

/** Gives the command that runs a program. */
export type CommandOf = (name: string) => string[]

/** These programs are short-lived and mostly wait: a JVM that starts with little work is enough. */
const LIGHT_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']

const BUILDS: Readonly<Record<Language, (sources: string, cache: string) => Promise<CommandOf>>> = {
  async python(sources, cache) {
    const python = await pythonPackages(sources, cache, true)
    return name => [python, '-B', resolve(sources, name)]
  },
  node: async sources => name => [process.execPath, join(sources, name)],
  async go(sources, cache) {
    await goPrograms(sources, cache, true)
    return name => [join(cache, name)]
  },
  async java(sources) {
    await run('mvn', ['--batch-mode', '--quiet', 'compile'], { cwd: sources, timeoutMs: 400_000 })
    return name => ['java', ...LIGHT_JVM, ...KAFKA_JVM, '-cp', `${sources}/target/classes:${sources}/target/libs/*`, `shop.${name}`]
  },
}

/** Installs the clients of a language, and builds its programs. */
export const build = (language: Language): Promise<CommandOf> =>
  BUILDS[language](join(ROOT, 'examples/chaos', language), join(cacheDirectory(), `chaos-${language}`))
