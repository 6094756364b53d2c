import { expect, test } from 'vitest'
import { Kafka } from '../../src/client/kafka.ts'
import { parseConfig } from '../../src/config/config.ts'
import { memoryDisk, memoryEnv } from '../../src/env/memory/env.ts'
import { type Release, THIS_RELEASE } from '../../src/metadata/image/release.ts'
import { Connection } from '../../src/net/kafka/connection.ts'
import { Node } from '../../src/node/node.ts'
import { NEXT_LEVEL, NEXT_RELEASE } from '../../src/products/testing/next-release.ts'
import { ConsumerGroupHeartbeat } from '../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribe } from '../../src/protocol/api/69-consumer-group-describe.ts'
import { ShareGroupHeartbeat } from '../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareFetch } from '../../src/protocol/api/78-share-fetch.ts'
import { StreamsGroupHeartbeat } from '../../src/protocol/api/88-streams-group-heartbeat.ts'
import { StreamsGroupDescribe } from '../../src/protocol/api/89-streams-group-describe.ts'
import { StreamsGroupTopologyDescriptionUpdate } from '../../src/protocol/api/93-streams-group-topology-description-update.ts'
import { freePort } from '../free-ports.ts'
import { ottla } from './processes.ts'

const LEVEL = NEXT_LEVEL - 1
const logger = { log: () => {} }

test('cluster upgrade waits for the last node of the old release, shows the changes, makes them, and then has nothing left to do', async () => {
  const internalPort = await freePort()
  const properties = {
    'cluster.secret': 'the secret of a test',
    'internal.host': '127.0.0.1',
    listeners: 'PLAINTEXT://127.0.0.1:0',
  }
  const voter = { 'node.id': '1', 'internal.port': `${internalPort}`, 'controller.quorum.voters': `1@127.0.0.1:${internalPort}` }
  const joining = {
    'node.id': '2',
    'internal.port': '0',
    'process.roles': 'broker',
    'controller.quorum.bootstrap.servers': `127.0.0.1:${internalPort}`,
  }
  const disk = memoryDisk()
  const open = (own: Record<string, string>, release: Release, on = memoryDisk()) =>
    Node.open(memoryEnv({ logger, disk: on }), { config: parseConfig({ ...properties, ...own }), directory: '/data', release })
  let first = await open(voter, THIS_RELEASE, disk)
  const second = await open(joining, NEXT_RELEASE)
  const upgrade = (...args: string[]) => ottla(['cluster', 'upgrade', '-b', `127.0.0.1:${second.listeners[0]!.port}`, ...args])
  try {
    for (const args of [[], ['--execute']]) {
      const early = await upgrade(...args)
      expect(early.err).toContain(`feature ottla.version. Local controller 1 only supports versions 1-${LEVEL}`)
      expect(early.err).toContain('Every broker and voter must run the newer release first')
      expect(early).toMatchObject({ code: 1, out: '' })
    }
    await first.close()
    first = await open(voter, NEXT_RELEASE, disk)
    const shown = await upgrade()
    expect(shown).toMatchObject({ code: 0, err: '' })
    expect(shown.out).toMatch(
      new RegExp(`^FEATURE +NOW +THEN\nottla\\.version +${LEVEL} +${NEXT_LEVEL}\n\n.*\nNothing was changed. To do it, add --execute`),
    )
    expect(JSON.parse((await upgrade('--json')).out)).toEqual({
      executed: false,
      upgrades: [{ name: 'ottla.version', from: LEVEL, to: NEXT_LEVEL }],
    })
    expect(await upgrade('--execute')).toEqual({ code: 0, err: '', out: `ottla.version is now ${NEXT_LEVEL}; it was ${LEVEL}.\n` })
    expect((await upgrade('--execute')).out).toMatch(
      new RegExp(`highest levels that its brokers support: .*ottla\\.version ${NEXT_LEVEL}\\.\n`),
    )
  } finally {
    await second.close()
    await first.close()
  }
})

test.each([
  ['the consumer protocol', 'group.version', 1, [ConsumerGroupHeartbeat, ConsumerGroupDescribe]],
  ['share groups', 'share.version', 2, [ShareGroupHeartbeat, ShareFetch]],
  ['streams groups', 'streams.version', 1, [StreamsGroupHeartbeat, StreamsGroupDescribe, StreamsGroupTopologyDescriptionUpdate]],
])('a cluster of a release without %s does not advertise it until cluster upgrade', async (_, feature, level, apis) => {
  const disk = memoryDisk()
  const config = parseConfig({ 'node.id': '1', listeners: 'PLAINTEXT://127.0.0.1:0' })
  const open = (release: Release) => Node.open(memoryEnv({ logger, disk }), { config, directory: '/data', release })
  const older = await open({ ...THIS_RELEASE, features: THIS_RELEASE.features.filter(({ name }) => name !== feature) })
  await older.close()
  const node = await open(THIS_RELEASE)
  const { port } = node.listeners[0]!
  const advertised = async () => {
    const connection = await Connection.open(memoryEnv({ logger }), { host: '127.0.0.1', port, clientId: 'test', timeoutMs: 1000 })
    const versions = apis.map(api => connection.versionOf(api))
    connection.close()
    return versions
  }
  try {
    expect(await advertised()).toEqual(apis.map(() => undefined))
    expect(await ottla(['cluster', 'upgrade', '--execute', '-b', `127.0.0.1:${port}`])).toEqual({
      code: 0,
      err: '',
      out: `${feature} is now ${level}; it was 0.\n`,
    })
    expect(await advertised()).not.toContain(undefined)
  } finally {
    await node.close()
  }
})

test('a cluster of a release without transactions refuses them until cluster upgrade, and then they work', async () => {
  const disk = memoryDisk()
  const config = parseConfig({ 'node.id': '1', listeners: 'PLAINTEXT://127.0.0.1:0' })
  const open = (release: Release) => Node.open(memoryEnv({ logger, disk }), { config, directory: '/data', release })
  const older = await open({ ...THIS_RELEASE, features: THIS_RELEASE.features.filter(({ name }) => name !== 'transaction.version') })
  await older.close()
  const node = await open(THIS_RELEASE)
  const bootstrap = `127.0.0.1:${node.listeners[0]!.port}`
  const kafka = new Kafka(memoryEnv({ logger }), { bootstrapServers: bootstrap })
  try {
    await kafka.admin().createTopics([{ name: 't' }])
    const transaction = () => kafka.producer({ transactionalId: 'id' }).transaction(tx => tx.send({ topic: 't', value: 'v' }))
    await expect(transaction()).rejects.toThrow('ottla cluster upgrade --execute')
    expect(await ottla(['cluster', 'upgrade', '--execute', '-b', bootstrap])).toEqual({
      code: 0,
      err: '',
      out: 'transaction.version is now 2; it was 0.\n',
    })
    expect(await transaction()).toMatchObject({ offset: 0 })
  } finally {
    await kafka.close()
    await node.close()
  }
})
