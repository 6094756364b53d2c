// The voters of the metadata log change while the cluster serves. KIP-853.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { DUPLICATE_VOTER, INVALID_REQUEST, VOTER_NOT_FOUND } from '../../../src/protocol/errors.ts'
import { hostOf, INTERNAL_PORT, type TestCluster, withCluster } from './test-cluster.ts'

/** Changes a voter through any node. Default for the directory: the one that the leader knows for the node. */
async function change(
  cluster: TestCluster,
  type: 'add' | 'remove',
  id: number,
  o: { readonly directoryId?: string; readonly at?: number } = {},
) {
  const { voters, observers } = cluster.node(cluster.controllerId!).quorum.describe()
  const known = [...(type === 'add' ? observers : voters), ...voters, ...observers].find(({ nodeId }) => nodeId === id)
  const voter = { clusterId: null, voterId: id, voterDirectoryId: o.directoryId ?? known?.directoryId ?? 'AAAAAAAAAAAAAAAAAAAAAQ' }
  const { controller } = cluster.node(o.at ?? cluster.nodes[0]!.nodeId).broker
  const { response } =
    type === 'add'
      ? await controller.addVoter({ ...voter, timeoutMs: 5000, listeners: [], ackWhenCommitted: true })
      : await controller.removeVoter(voter)
  return response
}

const FINE = { errorCode: 0, errorMessage: null }
const relyingOn = (id: number) => ({
  errorCode: INVALID_REQUEST,
  errorMessage: expect.stringContaining(`depend on node ${id}, which does not acknowledge new entries`),
})
const votersAt = (cluster: TestCluster, id: number) => cluster.node(id).quorum.voters.map(({ nodeId }) => nodeId)
const serves = (cluster: TestCluster, topic: string) => cluster.kafka.admin().createTopics([{ name: topic }])

describe('the voters', () => {
  test('the cluster serves while a fourth is added, the leading one is removed, and another crashes', async () => {
    await withCluster(async cluster => {
      await cluster.start(4)
      await cluster.until('1 leads', () => cluster.controllerId !== undefined)
      const first = cluster.controllerId!
      expect(await change(cluster, 'add', 4)).toEqual(FINE)
      await cluster.until('all know four', () => cluster.nodes.every(({ nodeId }) => votersAt(cluster, nodeId).join() === '1,2,3,4'))
      expect(await change(cluster, 'remove', first, { at: 4 })).toEqual(FINE)
      await cluster.until('all know three', () => cluster.nodes.every(({ nodeId }) => votersAt(cluster, nodeId).length === 3))
      expect(cluster.controllerId).not.toBe(first)
      cluster.kill(cluster.controllerId!)
      await cluster.until('another leads', () => cluster.controllerId !== undefined)
      await serves(cluster, 'after')
      // After a restart, the removed node is an observer and the added one a voter.
      await cluster.stop(first)
      await cluster.start(first)
      await cluster.stop(4)
      await cluster.start(4)
      expect(votersAt(cluster, first)).not.toContain(first)
      expect(votersAt(cluster, 4)).toContain(4)
      await serves(cluster, 'again')
    })
  })

  test('a voter with a replaced disk is removed and added again with its new directory', async () => {
    await withCluster(async cluster => {
      cluster.kill(3)
      await cluster.until('somebody leads', () => cluster.controllerId !== undefined)
      await cluster.startWith(3, cluster.propertiesOf(3), '/new')
      const of = (kind: 'voters' | 'observers') =>
        cluster
          .node(cluster.controllerId!)
          .quorum.describe()
          [kind].find(({ nodeId }) => nodeId === 3)?.directoryId
      await cluster.until('it follows', () => of('observers') !== undefined)
      const [old, blank] = [of('voters')!, of('observers')!]
      expect(await change(cluster, 'add', 3, { directoryId: blank })).toMatchObject({ errorCode: DUPLICATE_VOTER })
      expect(await change(cluster, 'remove', 3, { directoryId: old })).toEqual(FINE)
      expect(await change(cluster, 'add', 3, { directoryId: blank })).toEqual(FINE)
      cluster.kill([1, 2].find(id => id !== cluster.controllerId)!)
      await serves(cluster, 'with-the-new-disk')
    })
  })

  test('a cluster of one node grows to three, and then works without any one of them', async () => {
    await withCluster(
      async cluster => {
        await cluster.start(1)
        await Promise.all([cluster.start(2), cluster.start(3)])
        expect(await change(cluster, 'add', 2)).toEqual(FINE)
        expect(await change(cluster, 'add', 3, { at: 3 })).toEqual(FINE)
        cluster.kill(1)
        await cluster.until('another leads', () => cluster.controllerId !== undefined)
        await serves(cluster, 'without-the-first')
        await cluster.start(1)
        await cluster.until('it follows', () => cluster.node(1).quorum.leaderId === cluster.controllerId)
      },
      { voters: [1], brokers: [1, 2, 3], starts: false },
    )
  })

  test('a broker finds its cluster again although the only voter that it knew was replaced', async () => {
    const joins = { 'controller.quorum.voters': '', 'controller.quorum.bootstrap.servers': `${hostOf(2)}:${INTERNAL_PORT}` }
    await withCluster(
      async cluster => {
        await cluster.start(1)
        await Promise.all([cluster.start(2), cluster.start(3)])
        await cluster.stop(3)
        expect(await change(cluster, 'add', 2)).toEqual(FINE)
        expect(await change(cluster, 'remove', 1)).toEqual(FINE)
        await cluster.stop(1)
        await cluster.start(3, joins)
        expect(votersAt(cluster, 3)).toEqual([2])
      },
      { voters: [1], brokers: [1, 2, 3], starts: false },
    )
  })

  test('a broker finds its cluster again although the leader was added while it was away', async () => {
    await withCluster(async cluster => {
      await cluster.start(5)
      await cluster.stop(5)
      await cluster.start(4)
      await cluster.until('somebody leads', () => cluster.controllerId !== undefined)
      expect(await change(cluster, 'add', 4)).toEqual(FINE)
      while (cluster.controllerId !== 4) {
        const { controllerId } = cluster
        cluster.kill(controllerId!)
        await cluster.start(controllerId!)
        await cluster.until('somebody leads', () => cluster.controllerId !== undefined)
      }
      await cluster.start(5)
      expect(cluster.node(5).quorum.leaderId).toBe(4)
    })
  })

  test('a broker whose disk hangs in an idle cluster becomes a voter only when the disk works again', async () => {
    await withCluster(
      async cluster => {
        await cluster.start(2)
        await sleep(cluster.clientEnv.clock, 5000)
        cluster.hangDisk(2)
        expect(await change(cluster, 'add', 2)).toEqual(relyingOn(2))
        await serves(cluster, 'after-the-refusal')
        cluster.healDisk(2)
        expect(await change(cluster, 'add', 2)).toEqual(FINE)
      },
      { voters: [1], brokers: [1, 2] },
    )
  })

  test('beside a voter whose disk hangs, no healthy voter is removed, but that voter is', async () => {
    await withCluster(async cluster => {
      await sleep(cluster.clientEnv.clock, 5000)
      const leader = cluster.controllerId!
      const [hung, healthy] = [1, 2, 3].filter(id => id !== leader)
      cluster.hangDisk(hung!)
      for (const id of [healthy!, leader]) expect(await change(cluster, 'remove', id, { at: leader })).toEqual(relyingOn(hung!))
      expect(cluster.controllerId).toBe(leader)
      expect(await change(cluster, 'remove', hung!, { at: healthy! })).toEqual(FINE)
      cluster.healDisk(hung!)
    })
  })

  test('one of two voters whose disk hangs is removed, although nothing can be committed until then', async () => {
    await withCluster(
      async cluster => {
        await sleep(cluster.clientEnv.clock, 5000)
        const leader = cluster.controllerId!
        cluster.hangDisk(3 - leader)
        expect(await change(cluster, 'remove', 3 - leader, { at: leader })).toEqual(FINE)
        expect(votersAt(cluster, leader)).toEqual([leader])
        cluster.healDisk(3 - leader)
      },
      { voters: [1, 2], brokers: [1, 2] },
    )
  })

  test('a broker whose disk pauses for 4 s becomes a voter after that', async () => {
    await withCluster(async cluster => {
      await cluster.start(4)
      cluster.hangDisk(4, { ms: 4000 })
      expect(await change(cluster, 'add', 4)).toEqual(FINE)
    })
  })

  test('mistakes are refused with advice', async () => {
    await withCluster(async cluster => {
      await cluster.until('somebody leads', () => cluster.controllerId !== undefined)
      expect(await change(cluster, 'add', 9)).toMatchObject({ errorCode: INVALID_REQUEST })
      expect(await change(cluster, 'add', 2)).toEqual({ errorCode: DUPLICATE_VOTER, errorMessage: 'Node 2 is already a voter.' })
      expect(await change(cluster, 'remove', 9)).toMatchObject({ errorCode: VOTER_NOT_FOUND })
      const [dead, alive] = [1, 2, 3].filter(id => id !== cluster.controllerId)
      cluster.kill(dead!)
      await cluster.until('it is silent', () => cluster.node(cluster.controllerId!).image.brokers.get(dead!)!.fenced)
      await sleep(cluster.clientEnv.clock, 5000)
      expect(await change(cluster, 'remove', alive!)).toMatchObject({
        errorCode: INVALID_REQUEST,
        errorMessage: expect.stringContaining(`no response from node ${dead}. Start it, or`),
      })
    })
  })
})
