// npm run prove -- registry: clients of Confluent's Schema Registry with ours. Values go through a topic of a broker that is started here.
// --registry URL and --bootstrap HOST:PORT run the same checks with another registry, to verify the checks themselves.

import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { reportCounts } from '../../../../build/counts.ts'
import { ROOT } from '../../../../build/root.ts'
import { Kafka } from '../../../../src/client/kafka.ts'
import { realEnv } from '../../../../src/env/real/env.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { startBroker } from '../../../harness/broker.ts'
import { cacheDirectory } from '../../../harness/install.ts'
import { killLeftovers, run } from '../../../harness/process.ts'
import { expectEqual, expectTrue } from '../client-contract.ts'
import { openClients, type RegistryClient, type SchemaKind } from './clients.ts'

const SOURCES = join(ROOT, 'test/system/compat/registry')
const fieldsOf = (names: readonly string[]) =>
  names.map(name => ({ name, type: 'string', ...(name === 'note' ? { default: 'none' } : {}) }))
const order = (...fields: readonly string[]) => JSON.stringify({ type: 'record', name: 'Order', fields: fieldsOf(fields) })

interface World {
  readonly kafka: Kafka
  /** Returns clients that remember nothing. */
  readonly clients: () => readonly RegistryClient[]
}

async function install(): Promise<string> {
  const folder = join(cacheDirectory(), 'registry')
  const lock = readFileSync(join(SOURCES, 'package-lock.json'))
  const done = join(folder, '.installed')
  if (existsSync(done) && readFileSync(done).equals(lock)) return folder
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  for (const file of ['package.json', 'package-lock.json']) copyFileSync(join(SOURCES, file), join(folder, file))
  const quiet = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']
  await run('npm', ['ci', ...quiet], { cwd: folder, timeoutMs: 580_000 })
  writeFileSync(done, lock)
  return folder
}

/** Sends a value, and returns it as the topic has it. */
async function throughTopic({ kafka }: World, topic: string, value: Buffer): Promise<Buffer> {
  const { offset } = await kafka.producer().send({ topic, value })
  const consumer = kafka.consumer()
  try {
    consumer.assign([{ topic, partition: 0, position: { offset } }])
    const [record] = await consumer.poll({ maxWaitMs: 20_000 })
    return record!.value!
  } finally {
    await consumer.close()
  }
}

/** All clients read what one has written, also with an older schema. */
async function checkRecords(world: World, index: number): Promise<void> {
  const topic = `registry-${index}-${Date.now().toString(36)}`
  const writer = world.clients()[index]!
  const first = await writer.register(topic, order('item'))
  expectEqual(await world.clients()[index]!.register(topic, order('item')), first, 'id of the same schema')
  const old = await throughTopic(world, topic, await writer.encode(topic, { item: 'apples' }))
  expectEqual(old.readUInt32BE(1), first, 'id in the record')

  const second = await writer.register(topic, order('item', 'note'))
  expectTrue(second !== first, 'another schema has the same id')
  const value: object = { item: 'pears', note: 'ripe' }
  const recent = await throughTopic(world, topic, await world.clients()[index]!.encode(topic, value))
  for (const reader of world.clients()) {
    expectEqual({ ...((await reader.decode(topic, recent)) as object) }, value, `value read by ${reader.name}`)
    expectEqual({ ...((await reader.decode(topic, old)) as object) }, { item: 'apples' }, `old value read by ${reader.name}`)
  }
}

async function checkRefusals(world: World, index: number): Promise<void> {
  const client = world.clients()[index]!
  const topic = `registry-refused-${index}-${Date.now().toString(36)}`
  const statusOf = (attempt: Promise<unknown>) =>
    attempt.then(
      () => 200,
      error => client.statusOf(error),
    )
  expectEqual(await statusOf(client.encode(topic, {})), 404, 'status for a subject that does not exist')
  await client.register(topic, order('item'))
  expectEqual(await statusOf(client.register(topic, order('item', 'price'))), 409, 'status for an incompatible schema')
}

const OTHER_SCHEMAS: Readonly<Record<SchemaKind, string>> = {
  JSON: '{"type":"object","properties":{"item":{"type":"string"}},"required":["item"]}',
  PROTOBUF: 'syntax = "proto3"; package shop; message Order { string item = 1; }',
}

async function checkOtherKinds(world: World, index: number): Promise<void> {
  const client = world.clients()[index]!
  for (const kind of client.otherKinds) {
    const topic = `registry-${kind.toLowerCase()}-${index}-${Date.now().toString(36)}`
    const read = await client.throughSchema(topic, kind, OTHER_SCHEMAS[kind], { item: 'apples' })
    expectEqual({ ...(read as object) }, { item: 'apples' }, `value by a schema of the kind ${kind}`)
  }
}

const CHECKS = {
  'all clients read its records': checkRecords,
  'it uses its other kinds of schema': checkOtherKinds,
  'refusals have the status that it expects': checkRefusals,
}

async function main(): Promise<number> {
  const { values } = parseArgs({ options: { registry: { type: 'string' }, bootstrap: { type: 'string' } } })
  const folder = await install()
  const broker = values.registry === undefined ? await startBroker(['--port', '0', '--memory', '--schema-registry', '0']) : undefined
  const url = values.registry ?? broker!.schemaRegistry!
  const bootstrapServers = values.bootstrap ?? broker?.bootstrap ?? 'localhost:9092'
  const kafka = new Kafka(realEnv({ logger: silentLogger }), { bootstrapServers })
  const world: World = { kafka, clients: () => openClients(folder, url) }
  let failed = 0
  try {
    for (const [index, { name }] of world.clients().entries()) {
      for (const [check, act] of Object.entries(CHECKS)) {
        const failure = await act(world, index).then(
          () => undefined,
          (error: Error) => error.message,
        )
        if (failure !== undefined) failed++
        else reportCounts({ checks: 1 })
        process.stdout.write(`${name.padEnd(36)} ${check.padEnd(42)} ${failure === undefined ? 'passed' : `FAILED ${failure}`}\n`)
      }
    }
  } finally {
    await kafka.close()
    await broker?.kill()
  }
  return failed
}

// Timers of the client do not keep the process alive.
setInterval(() => {}, 2 ** 30)
process.exitCode = await main()
  .catch((error: Error) => {
    process.stderr.write(`registry: ${error.message}\n`)
    return 1
  })
  .finally(killLeftovers)
process.exit()
