// No broker answers: calls end with an error, monitors hear of it, and the process does not end meanwhile.
import { execFile } from 'node:child_process'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { ROOT } from '../../../../build/root.ts'
import { startNode } from '../../../../src/index/start-node.ts'
import { Kafka } from '../../../../src/products/kafkajs/index.ts'
import type { KafkaConfig } from '../../../../src/products/kafkajs/types.ts'
import { event, readUntil } from '../stage.ts'

/** A node behind a relay that can keep its answers back. Clients with `config` make all connections through it. */
async function openRelay() {
  const node = await startNode({ memory: true, config: { 'group.initial.rebalance.delay.ms': '0' } })
  const sockets: Socket[] = []
  const server = createServer(client => {
    const broker = connect(Number(node.bootstrapServers.split(':')[1]), '127.0.0.1')
    client.pipe(broker).on('data', bytes => relay.isSilent || client.write(bytes))
    for (const socket of [client, broker]) sockets.push(socket.on('error', () => undefined))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const config: KafkaConfig = {
    brokers: [node.bootstrapServers],
    socketFactory: ({ onConnect }) => connect(port, '127.0.0.1', onConnect),
    logLevel: 0,
  }
  const relay = {
    isSilent: false,
    config,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy()
      server.close()
      await node.close()
    },
  }
  return relay
}

const IMPATIENT = { requestTimeout: 2000, connectionTimeout: 2000, retry: { retries: 0 } }
const TIMED_OUT = { name: 'KafkaJSNumberOfRetriesExceeded', cause: { name: 'KafkaJSRequestTimeoutError' } }
const RECORD = { topic: 'orders', messages: [{ value: 'x' }] }

describe.concurrent('if the broker is silent,', () => {
  test('connect fails after requestTimeout, and not after the time of a login', async () => {
    await using relay = await openRelay()
    relay.isSilent = true
    const admin = new Kafka({ ...relay.config, ...IMPATIENT, authenticationTimeout: 600_000 }).admin()
    const timedOut = new Promise(resolve => admin.on(admin.events.REQUEST_TIMEOUT, resolve))
    await expect(admin.connect()).rejects.toMatchObject(TIMED_OUT)
    expect(await timedOut).toMatchObject({ payload: { apiName: 'ApiVersions' } })
  })

  test('disconnect ends a connect that would try for ever', async () => {
    await using relay = await openRelay()
    relay.isSilent = true
    const admin = new Kafka({ ...relay.config, retry: { retries: Number.POSITIVE_INFINITY } }).admin()
    await Promise.all([expect(admin.connect()).rejects.toThrow('disconnect() was called'), admin.disconnect()])
  })

  test.each([
    ['Metadata', 0, -1],
    ['Produce', 1, -1],
    ['Produce', 1, 1],
  ])('a producer reports that %s timed out before its call fails (after %i records, acks %i)', async (apiName, sentCount, acks) => {
    await using relay = await openRelay()
    const producer = new Kafka({ ...relay.config, ...IMPATIENT }).producer()
    const names: string[] = []
    producer.on(producer.events.REQUEST_TIMEOUT, ({ payload }) => names.push(payload.apiName))
    await producer.connect()
    if (sentCount > 0) await producer.send({ ...RECORD, acks })
    relay.isSilent = true
    await expect(producer.send({ ...RECORD, acks })).rejects.toMatchObject(TIMED_OUT)
    expect(names).toContain(apiName)
    await producer.disconnect()
  })

  test('a producer with acks 1 and no retries does not send its record again', async () => {
    await using relay = await openRelay()
    const kafka = new Kafka({ ...relay.config, ...IMPATIENT })
    const [producer, admin] = [kafka.producer(), kafka.admin()]
    await producer.connect()
    await producer.send({ ...RECORD, acks: 1 })
    relay.isSilent = true
    producer.on(producer.events.REQUEST_TIMEOUT, () => (relay.isSilent = false))
    await expect(producer.send({ ...RECORD, acks: 1 })).rejects.toMatchObject(TIMED_OUT)
    expect(await admin.fetchTopicOffsets(RECORD.topic)).toMatchObject([{ offset: '2' }])
    await Promise.all([producer.disconnect(), admin.disconnect()])
  })

  test.each(['has returned', 'waits for its commit'])('a consumer whose function %s disconnects without its last commit', async how => {
    await using relay = await openRelay()
    const kafka = new Kafka({ ...relay.config, requestTimeout: 3000, connectionTimeout: 10_000 })
    const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'billing', rebalanceTimeout: 600_000 })]
    await producer.connect()
    await producer.send(RECORD)
    await producer.disconnect()
    await consumer.subscribe({ topic: RECORD.topic, fromBeginning: true })
    await new Promise<void>(resolve => {
      const eachMessage = async () => {
        relay.isSilent = true
        resolve()
        if (how !== 'has returned') await consumer.commitOffsets([{ topic: RECORD.topic, partition: 0, offset: '1' }])
      }
      void readUntil(consumer, 1, { eachMessage })
    })
    // A commit is tried for a minute, which is longer than this test may take.
    await Promise.all([event(consumer, consumer.events.STOP), consumer.disconnect()])
  })
})

test('closing ends an attempt to connect, which would keep the process alive', async () => {
  const silent = createServer(socket => socket.on('error', () => undefined).resume())
  await new Promise<void>(resolve => silent.listen(0, '127.0.0.1', resolve))
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`
  // Without TLS the attempt waits for the API versions, and with it for the handshake.
  const program = `
    const own = require(${JSON.stringify(join(ROOT, 'dist/client.cjs'))})
    const { Kafka } = require(${JSON.stringify(join(ROOT, 'dist/kafkajs.cjs'))})
    for (const tls of [false, true]) {
      const kafka = new own.Kafka({ bootstrapServers: '${address}', tls, connectTimeoutMs: 600_000 })
      kafka.admin().listTopics({ timeoutMs: 200 }).catch(() => kafka.close())
      const admin = new Kafka({ brokers: ['${address}'], ssl: tls, connectionTimeout: 600_000 }).admin()
      admin.connect().catch(() => undefined)
      admin.disconnect()
    }`
  try {
    await promisify(execFile)(process.execPath, ['--eval', program], { timeout: 25_000 })
  } finally {
    silent.close()
  }
})

test('if nothing listens, each awaited call ends before the process does', async () => {
  const node = await startNode({ memory: true })
  await node.close()
  const program = `
    const { Kafka } = require(${JSON.stringify(join(ROOT, 'dist/kafkajs.cjs'))})
    const kafka = new Kafka({ brokers: ['${node.bootstrapServers}'], logLevel: 0, retry: { retries: 2, initialRetryTime: 10 } })
    const consumer = () => kafka.consumer({ groupId: 'billing', retry: { restartOnFailure: async () => false } })
    const calls = [
      () => kafka.producer().connect(),
      () => kafka.admin().connect(),
      () => kafka.admin().listTopics(),
      () => kafka.admin().createTopics({ topics: [{ topic: 'orders' }] }),
      () => consumer().connect(),
      () => consumer().subscribe({ topic: 'orders' }),
      () => consumer().describeGroup(),
      () => consumer().run(),
    ]
    ;(async () => {
      for (const call of calls) console.log(await call().then(() => 'resolved', error => error.name))
    })()`
  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program])
  // As in kafkajs, a run that fails is reported by the event CRASH.
  expect(stdout.trim().split('\n')).toEqual([...Array(7).fill('KafkaJSNumberOfRetriesExceeded'), 'resolved'])
})
