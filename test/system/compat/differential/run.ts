// npm run prove -- differential [KAFKA OTTLA]: sends the same raw requests to Apache Kafka and to Ottla, and lists every answer that
// differs.
// With two addresses (host:port) it uses these brokers. Otherwise it starts both; Kafka needs Java 25 and Maven.
// With --permissions it asks Kafka alone, as a client with few permissions (differential/permissions.ts); the address of a running one may
// follow. Parts that always differ are removed (differential/normalise.ts).
// Intended differences are listed in differential/allowed.ts with their reasons.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { reportCounts } from '../../../../build/counts.ts'
import { realEnv } from '../../../../src/env/real/env.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { ApiVersions } from '../../../../src/protocol/api/18-api-versions.ts'
import { LocalKafka } from '../../../harness/apache-kafka.ts'
import { startBroker } from '../../../harness/broker.ts'
import { Cluster } from '../../../harness/cluster.ts'
import { ALLOWED } from './allowed.ts'
import { compare, type Difference } from './compare.ts'
import { Peer, type Setting, type VersionRange } from './peer.ts'
import { comparePermissions, WITH_ACLS } from './permissions.ts'
import { ADMIN } from './requests/admin.ts'
import { CONFIG_VALUES } from './requests/config-values.ts'
import { CONFIGS } from './requests/configs.ts'
import { CONNECTIONS } from './requests/connections.ts'
import { GROUPS } from './requests/coordinators/groups.ts'
import { REBALANCES } from './requests/coordinators/rebalances.ts'
import { SHARES } from './requests/coordinators/shares.ts'
import { STREAMS } from './requests/coordinators/streams.ts'
import { FETCH } from './requests/fetch.ts'
import { LIMITS } from './requests/limits.ts'
import { METADATA } from './requests/metadata.ts'
import { OFFSETS } from './requests/offsets.ts'
import { PRODUCE } from './requests/produce.ts'
import { QUORUM } from './requests/quorum.ts'
import { TOPICS } from './requests/topics.ts'
import { TRANSACTION_ENDS } from './requests/transaction-ends.ts'
import { TRANSACTIONS } from './requests/transactions.ts'
import type { Scenario } from './scenario.ts'

/** The release whose answers count. */
const KAFKA_VERSION = '4.4.0'

const SCENARIOS: readonly Scenario[] = [
  ...CONNECTIONS,
  ...PRODUCE,
  ...FETCH,
  ...OFFSETS,
  ...METADATA,
  ...TOPICS,
  ...CONFIGS,
  ...GROUPS,
  ...ADMIN,
  ...QUORUM,
  ...TRANSACTIONS,
  ...LIMITS,
  ...REBALANCES,
  ...CONFIG_VALUES,
  ...TRANSACTION_ENDS,
  ...SHARES,
  ...STREAMS,
]
const SETTINGS = [
  'group.initial.rebalance.delay.ms=0',
  'group.consumer.assignment.interval.ms=0',
  'group.streams.initial.rebalance.delay.ms=0',
  'group.streams.assignment.interval.ms=0',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms=200',
]
const HOUR_MS = 3_600_000

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { only: { type: 'string' }, all: { type: 'boolean', default: false }, permissions: { type: 'boolean', default: false } },
  })
  const chosen = SCENARIOS.filter(({ name }) => values.only === undefined || name.includes(values.only))
  const how = { all: values.all, complete: values.only === undefined }
  const [kafka, ottla] = positionals
  if (values.permissions && kafka !== undefined) return (await comparePermissions(Number(kafka.split(':')[1]))) ? 0 : 1
  if (kafka !== undefined && ottla !== undefined) return report(await differences(kafka, ottla, chosen), how)
  if (positionals.length > 0) throw new Error('give two addresses, of Kafka and of Ottla, or none')
  if (values.permissions) return withKafka(WITH_ACLS, async kafka => ((await comparePermissions(Number(kafka.split(':')[1]))) ? 0 : 1))
  return withBoth(async (both, ours) => report(await differences(both, ours, chosen), how))
}

/** Starts both brokers with new data, and deletes the data at the end. */
async function withBoth(work: (kafka: string, ottla: string) => Promise<number>): Promise<number> {
  return withKafka(SETTINGS, async kafka => {
    const data = mkdtempSync(join(tmpdir(), 'ottla-differential-'))
    try {
      const broker = await startBroker(['--port', '0', '--data', data])
      try {
        return await work(kafka, broker.bootstrap)
      } finally {
        await broker.stop()
      }
    } finally {
      rmSync(data, { recursive: true, force: true })
    }
  })
}

/** Starts Apache Kafka with new data, and deletes the data at the end. */
async function withKafka(settings: readonly string[], work: (kafka: string) => Promise<number>): Promise<number> {
  const kafka = await LocalKafka.install({ version: process.env['KAFKA_VERSION'] ?? KAFKA_VERSION, fetch: true })
  // Ending by `exit` deletes Kafka's data.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130))
  await using cluster = await Cluster.start({ kafka, brokers: 1, settings })
  await cluster.untilServing()
  return await work(cluster.bootstrap)
}

interface Outcome {
  readonly compared: number
  readonly found: readonly Difference[]
  readonly failures: readonly string[]
}

async function differences(kafka: string, ottla: string, scenarios: readonly Scenario[]): Promise<Outcome> {
  const baseTimeMs = Math.floor(Date.now() / HOUR_MS) * HOUR_MS - 2 * HOUR_MS
  const served = new Map<number, VersionRange>()
  const [theirs, ours] = await Promise.all([kafka, ottla].map(address => open(address, baseTimeMs, served)))
  const failures: string[] = []
  for (const scenario of scenarios) {
    const outcomes = await Promise.allSettled([theirs!, ours!].map(setting => play(scenario, setting)))
    outcomes.forEach((outcome, i) => {
      if (outcome.status === 'rejected')
        failures.push(`${i === 0 ? 'Kafka' : 'Ottla'}, ${scenario.name}: ${(outcome.reason as Error).stack}`)
    })
  }
  return { compared: theirs!.steps.size, found: compare(theirs!.steps, ours!.steps), failures }
}

async function play(scenario: Scenario, setting: Setting): Promise<void> {
  const peer = new Peer(scenario.name, setting)
  try {
    await scenario.run(peer)
  } finally {
    peer.close()
  }
}

async function open(address: string, baseTimeMs: number, served: Map<number, VersionRange>): Promise<Setting> {
  const [host, port] = address.split(':')
  const setting: Setting = {
    env: realEnv({ logger: silentLogger }),
    host: host!,
    port: Number(port),
    served,
    baseTimeMs,
    steps: new Map(),
  }
  const peer = new Peer('versions', setting)
  const answer = await peer.quietly(ApiVersions, 0, {})
  peer.close()
  for (const { apiKey, minVersion, maxVersion } of answer!.apiKeys) {
    const known = served.get(apiKey)
    served.set(apiKey, { first: Math.max(known?.first ?? 0, minVersion), last: Math.min(known?.last ?? maxVersion, maxVersion) })
  }
  return setting
}

function report({ compared, found, failures }: Outcome, { all, complete }: { all: boolean; complete: boolean }): number {
  const unexpected = found.filter(({ allowed }) => allowed === undefined)
  const shown = all ? unexpected : unexpected.slice(0, 200)
  for (const { step, path, kafka, ottla } of shown) process.stdout.write(`${step}\n    ${path}: Kafka ${kafka} · Ottla ${ottla}\n`)
  if (shown.length < unexpected.length) process.stdout.write(`… and ${unexpected.length - shown.length} more (--all)\n`)
  for (const failure of failures) process.stdout.write(`FAILED ${failure}\n`)
  const byReason = new Map<string, number>()
  for (const { allowed } of found) if (allowed !== undefined) byReason.set(allowed.reason, (byReason.get(allowed.reason) ?? 0) + 1)
  const unused = ALLOWED.filter(each => !found.some(({ allowed }) => allowed === each))
  if (complete) for (const { step, reason } of unused) process.stdout.write(`No longer needed in allowed.ts: ${step} (${reason})\n`)
  process.stdout.write('\nDifferent on purpose:\n')
  for (const [reason, count] of byReason) process.stdout.write(`  ${String(count).padStart(5)}  ${reason}\n`)
  process.stdout.write(`\n${compared} answers compared, ${unexpected.length} differences, ${failures.length} scenarios broken off\n`)
  reportCounts({ responses: compared })
  return unexpected.length === 0 && failures.length === 0 && !(complete && unused.length > 0) ? 0 : 1
}

process.exitCode = await main()
process.exit()
