// The reports of nodes about themselves: slow disks, releases, and why they wait (src/node/health).
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { VERSION } from '../../../src/env/version.ts'
import { emptyImage } from '../../../src/metadata/image/image.ts'
import { WAIT_CLIENT_ID } from '../../../src/metrics/node-report.ts'
import { CLIENT_SOFTWARE, FIRST_ASKED } from '../../../src/net/kafka/api-versions.ts'
import { Connection } from '../../../src/net/kafka/connection.ts'
import { NOBODY } from '../../../src/net/rpc/rpc-handshake.ts'
import { releasesOf } from '../../../src/node/health/releases.ts'
import { askStatus } from '../../../src/products/operations/state/status.ts'
import { watchCluster } from '../../../src/products/operations/state/watcher.ts'
import { ApiVersions } from '../../../src/protocol/api/18-api-versions.ts'
import { CLIENT_PORT, hostOf, INTERNAL_PORT, type TestCluster, withCluster } from '../cluster/test-cluster.ts'

const linesWith = (cluster: TestCluster, id: number, text: string) =>
  cluster.world.host(hostOf(id)).lines.filter(line => line.includes(text))

async function whyWaits({ clientEnv }: TestCluster, id: number, clientId = WAIT_CLIENT_ID): Promise<string> {
  const connection = await Connection.open(clientEnv, { host: hostOf(id), port: CLIENT_PORT, clientId, timeoutMs: 1000 })
  const { waits } = await connection.request(ApiVersions, CLIENT_SOFTWARE, { version: FIRST_ASKED, timeoutMs: 1000 })
  connection.close()
  return waits
}

test('a slow disk is named once in the log of its node, and reported until it is fast again', async () => {
  await withCluster(async cluster => {
    const admin = cluster.kafka.admin()
    const slowness = async () => Promise.all([1, 2, 3].map(async id => (await admin.describeNode(id))!.slowFlushMs >= 500))
    await admin.createTopics([{ name: 'orders' }])
    const producer = cluster.kafka.producer()
    cluster.world.host(hostOf(2)).diskSlowness = 2500
    for (const until = cluster.world.now + 20_000; cluster.world.now < until; await sleep(cluster.clientEnv.clock, 200))
      await producer.send({ topic: 'orders', value: 'apples' })
    expect(await slowness()).toEqual([false, true, false])
    cluster.world.host(hostOf(2)).diskSlowness = 1
    await cluster.until('the disk is fast again', () => linesWith(cluster, 2, 'found the disk fast again').length > 0, 120_000)
    expect(await slowness()).toEqual([false, false, false])
    expect([1, 2, 3].map(id => linesWith(cluster, id, 'found a slow disk').length)).toEqual([0, 1, 0])
  })
})

test('a flush that does not end is named too', async () => {
  await withCluster(async cluster => {
    const controllerId = cluster.controllerId!
    const stuck = (controllerId % 3) + 1
    cluster.world.host(hostOf(stuck)).diskSlowness = 1e6
    await cluster.kafka.admin().createTopics([{ name: 'orders', assignments: [[controllerId]] }])
    await cluster.until('it is named', () => linesWith(cluster, stuck, 'found a slow disk').length > 0)
    cluster.kill(stuck)
  })
})

test('the metadata keep the release of a broker that is down', async () => {
  await withCluster(async cluster => {
    await cluster.stopAll()
    await Promise.all([cluster.start(1), cluster.start(2)])
    const { releases } = (await cluster.kafka.admin().describeNode(1))!
    expect(releases).toContainEqual({ nodeId: 3, release: VERSION })
  })
})

test('nodes that name no release are known by their formats', () => {
  const met = new Map([1, 3].map(max => [max, { ...NOBODY, formats: { level: 1, min: 1, max } }]))
  expect(releasesOf({ nodeId: 7, image: emptyImage(), met }).map(({ release }) => release)).toEqual(['0.1.0', '0.2.0', VERSION])
})

test('a node without a controller tells the command line why it waits, turns other clients away, and serves when it has one', async () => {
  await withCluster(async cluster => {
    await cluster.stopAll()
    const starting = cluster.start(3)
    await sleep(cluster.clientEnv.clock, 5000)
    expect(await whyWaits(cluster, 3)).toBe('node 3 waits for a controller; the voters are 1, 2, 3; no response from 1, 2')
    await expect(whyWaits(cluster, 3, 'another')).rejects.toMatchObject({ code: 'ECONNRESET' })
    await Promise.all([starting, cluster.start(1)])
    expect(await whyWaits(cluster, 3)).toBe('')
  })
})

test('the status and the watcher of the console name a node that runs and waits, and do not advise to start it', async () => {
  await withCluster(async cluster => {
    const watcher = watchCluster(cluster.clientEnv, cluster.kafka)
    let names: string[] = []
    watcher.view({ topics: [], groups: [] }, ({ concerns }) => {
      names = concerns.map(({ name }) => name)
    })
    cluster.kill(3)
    await cluster.until('it is down', () => names.includes('node-down'))
    cluster.isolate(3)
    const starting = cluster.start(3)
    await cluster.until('it waits', () => names.includes('node-waiting') && !names.includes('node-down'))
    const { warnings } = await askStatus(cluster.kafka.admin())
    expect(warnings).toContainEqual(expect.stringContaining('is running, but is not serving clients: node 3 waits for a controller'))
    cluster.heal()
    await starting
    await cluster.until('it serves', () => !names.some(name => name.startsWith('node-')))
    await watcher.close()
  })
})

test('a node that joins one without an internal port names that cause, and joins when that one has a secret', async () => {
  await withCluster(
    async cluster => {
      const plain = { 'node.id': '1', listeners: `PLAINTEXT://${hostOf(1)}:${CLIENT_PORT}` }
      await cluster.startWith(1, plain)
      const address = `${hostOf(1)}:${INTERNAL_PORT}`
      const joining = cluster.start(2, { 'controller.quorum.voters': '', 'controller.quorum.bootstrap.servers': address })
      await cluster.until('it says why', () => linesWith(cluster, 2, 'plain `ottla start` has no internal port').length > 0)
      expect(await whyWaits(cluster, 2)).toContain(`no node responds at ${address}`)
      await cluster.stop(1)
      await Promise.all([cluster.start(1), joining])
    },
    { starts: false, voters: [1] },
  )
})

test('two voters that were restored from copies lose nothing if one of them accepts its old copy, as the advice says', async () => {
  await withCluster(async cluster => {
    const storageOf = (id: number) => cluster.world.host(hostOf(id)).storage
    const copies = [1, 2].map(id => storageOf(id).copyFolder('/data'))
    await cluster.kafka.admin().createTopics([{ name: 'after-the-copy' }])
    await sleep(cluster.clientEnv.clock, 2000)
    for (const id of [1, 2]) {
      cluster.kill(id)
      storageOf(id).putFolder('/restored', copies[id - 1]!)
    }
    await sleep(cluster.clientEnv.clock, 5000)
    const restored = (id: number, more = {}) => cluster.startWith(id, { ...cluster.propertiesOf(id), ...more }, '/restored')
    void restored(1)
    await cluster.until('it advises the key', () => linesWith(cluster, 1, 'That loses nothing').length > 0)
    const second = restored(2)
    await sleep(cluster.clientEnv.clock, 10_000)
    expect(cluster.controllerId).toBeUndefined()
    cluster.kill(1)
    await Promise.all([restored(1, { 'controller.quorum.accept.old.copy': 'true' }), second])
    expect(cluster.nodes.map(({ image }) => image.topics.has('after-the-copy'))).toEqual([true, true, true])
  })
})
