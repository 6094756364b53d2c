// Nodes of two releases in one cluster.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { OTTLA_VERSION } from '../../../src/metadata/image/release.ts'
import { HELLO, PROOF, REFUSAL } from '../../../src/net/rpc/rpc-frames.ts'
import { NEXT_LEVEL, NEXT_RELEASE, RELEASE_BEFORE } from '../../../src/products/testing/next-release.ts'
import { INVALID_UPDATE_VERSION, NONE } from '../../../src/protocol/errors.ts'
import { knock, OLDER } from '../../net/rpc/rpc-nodes.ts'
import { hostOf, INTERNAL_PORT, type TestCluster, withCluster } from './test-cluster.ts'

async function finalize(cluster: TestCluster, at = cluster.nodes[0]!.nodeId, level = NEXT_LEVEL) {
  const featureUpdates = [{ feature: OTTLA_VERSION, maxVersionLevel: level, allowDowngrade: false, upgradeType: 1 }]
  const { response } = await cluster.node(at).broker.controller.updateFeatures({ timeoutMs: 5000, featureUpdates, validateOnly: false })
  return response
}

async function leadBy(cluster: TestCluster, id: number): Promise<void> {
  await cluster.until(`${id} leads`, () => {
    const { controllerId } = cluster
    if (controllerId !== undefined && controllerId !== id) cluster.node(controllerId).quorum.resign()
    return controllerId === id
  })
}

const refusal = (starting: Promise<unknown>) =>
  starting.then(
    () => 'started',
    (error: Error) => error.message,
  )

test('a cluster serves while its nodes are upgraded one by one, and then its formats', async () => {
  await withCluster(async cluster => {
    const admin = cluster.kafka.admin()
    const topics = ['t']
    const known = () => cluster.nodes.every(({ image }) => topics.every(name => image.topics.has(name)))
    const create = async (name: string) => {
      topics.push(name)
      await admin.createTopics([{ name }])
      await cluster.until(`all know ${name}`, known)
    }
    await admin.createTopics([{ name: 't', assignments: [[1, 2, 3]] }])
    const producer = cluster.kafka.producer()
    let isOver = false
    let sent = 0
    const producing = (async () => {
      for (; !isOver; sent++) {
        await producer.send({ topic: 't', value: `${sent}` })
        await sleep(cluster.clientEnv.clock, 5)
      }
    })()

    for (const id of [1, 2, 3]) {
      await cluster.stop(id)
      cluster.releases.set(id, NEXT_RELEASE)
      await cluster.start(id)
      // Nodes of both releases can read the decision, whichever release the controller has.
      for (const leader of [1, 2, 3]) {
        await leadBy(cluster, leader)
        await create(`${id}-by-${leader}`)
      }
      if (id < 3) expect(await finalize(cluster)).toMatchObject({ errorCode: INVALID_UPDATE_VERSION })
    }
    expect(await finalize(cluster)).toMatchObject({ errorCode: NONE })
    await create('in-the-new-format')
    isOver = true
    await producing
    expect(cluster.partition('t')!.isr.length).toBe(3)

    // The older release can neither continue on this directory nor join as a new node.
    await cluster.stop(3)
    cluster.releases.delete(3)
    const why = (id: number) =>
      `is at ottla.version ${NEXT_LEVEL}, but node ${id} supports only versions up to ${NEXT_LEVEL - 1}: start node ${id} with a newer release of Ottla`
    expect(await refusal(cluster.start(3))).toContain(why(3))
    expect(await refusal(cluster.start(4))).toContain(why(4))
    cluster.releases.set(3, NEXT_RELEASE)
    await cluster.start(3)
    await create('with-all-again')
  })
})

test('a node alone can be upgraded, and not downgraded', async () => {
  await withCluster(
    async cluster => {
      const start = () => cluster.startWith(1, { 'node.id': '1', listeners: `PLAINTEXT://${hostOf(1)}:9092` })
      await start()
      await cluster.stop(1)
      cluster.releases.set(1, NEXT_RELEASE)
      await start()
      expect(await finalize(cluster)).toMatchObject({ errorCode: NONE })
      await cluster.kafka.admin().createTopics([{ name: 't' }])
      await cluster.stop(1)
      cluster.releases.delete(1)
      expect(await refusal(start())).toBe(
        `The cluster is at ottla.version ${NEXT_LEVEL}, but this release of Ottla supports only versions up to ${NEXT_LEVEL - 1}. Start this node with a newer release.`,
      )
      cluster.releases.set(1, NEXT_RELEASE)
      const { image } = await start()
      expect([...image.topics.keys()]).toEqual(['t'])
    },
    { voters: [1], starts: false },
  )
})

test('formats are raised only if every voter can read them, also one that is not a broker', async () => {
  await withCluster(
    async cluster => {
      const startController = (id: number) => {
        const { listeners: _, ...properties } = cluster.propertiesOf(id)
        return cluster.startWith(id, { ...properties, 'process.roles': 'controller' })
      }
      cluster.releases.set(4, NEXT_RELEASE)
      await Promise.all([...[1, 2, 3].map(startController), cluster.start(4)])
      for (const id of [1, 2, 3]) {
        const { errorCode, errorMessage } = await finalize(cluster, 4)
        expect([errorCode, errorMessage]).toEqual([
          INVALID_UPDATE_VERSION,
          expect.stringContaining(`Controller ${id} only supports versions 1`),
        ])
        await cluster.stop(id)
        cluster.releases.set(id, NEXT_RELEASE)
        await startController(id)
      }
      expect(await finalize(cluster, 4)).toMatchObject({ errorCode: NONE })
    },
    { starts: false, brokers: [4] },
  )
})

test('after an upgrade no node proves itself to peers without the secret, not even while it starts', async () => {
  await withCluster(
    async cluster => {
      const proofs = () => knock(cluster.clientEnv, { host: hostOf(1), port: INTERNAL_PORT }, OLDER)
      for (const id of [1, 2, 3]) cluster.releases.set(id, RELEASE_BEFORE)
      await cluster.startAll()
      for (const id of [1, 2, 3]) {
        await cluster.stop(id)
        cluster.releases.delete(id)
        await cluster.start(id)
      }
      expect(await proofs()).toEqual([HELLO, PROOF, REFUSAL])
      expect(await finalize(cluster, 1, NEXT_LEVEL - 1)).toMatchObject({ errorCode: NONE })
      expect(await proofs()).toEqual([REFUSAL])

      await cluster.stopAll()
      const starting = cluster.start(1)
      await sleep(cluster.clientEnv.clock, 100)
      expect(await proofs()).toEqual([REFUSAL])
      await Promise.all([starting, cluster.start(2), cluster.start(3)])
    },
    { starts: false },
  )
})
