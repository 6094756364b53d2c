import { expect, test } from 'vitest'
import { OffsetForLeaderEpoch } from '../../../src/protocol/api/23-offset-for-leader-epoch.ts'
import { numbers } from '../../archive/archived-cluster.ts'
import { type TieredCluster, withTiering } from './tiered-cluster.ts'

const THREE = { voters: [1, 2, 3] }
const TARGET = { topic: 't', partition: 0 }

async function moveTo(tiered: TieredCluster, nodeId: number): Promise<void> {
  await tiered.admin.alterPartitionReassignments([{ ...TARGET, replicas: [nodeId] }])
  await tiered.cluster.until('the partition has moved', () => tiered.leaderId === nodeId && tiered.log(nodeId) !== undefined)
}

test('a new replica begins at the local start while the store is away, and as the leader serves all records and epochs', () =>
  withTiering(async tiered => {
    await tiered.fill({ replicationFactor: 1 })
    await tiered.archived.sleep(3000)
    const { localStartOffset } = tiered.log(tiered.leaderId)!
    const nextId = (tiered.leaderId % 3) + 1
    tiered.setStore({ refusalChance: 1 })
    await moveTo(tiered, nextId)
    expect([tiered.log(nextId)!.logStartOffset, tiered.log(nextId)!.localStartOffset]).toEqual([0, localStartOffset])
    tiered.setStore({})
    expect(await tiered.read(60)).toEqual(numbers(60))
    const topics = [{ topic: 't', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] }]
    const answer = await (await tiered.connect()).ask(OffsetForLeaderEpoch, 4, { replicaId: -1, topics })
    expect(answer.topics[0]!.partitions[0]).toMatchObject({ errorCode: 0, leaderEpoch: 0, endOffset: 60 })
  }, THREE))

test('with follower.fetch.last.tiered.offset.enable a new replica copies no archived segment', () =>
  withTiering(
    async tiered => {
      await tiered.fill({ replicationFactor: 1 })
      await tiered.alter({ 'local.retention.bytes': '-1' })
      await tiered.archived.produce('t', numbers(60, 60))
      await tiered.archived.sleep(5000)
      const openOffset = tiered.log(tiered.leaderId)!.segments.at(-1)!.baseOffset
      const nextId = (tiered.leaderId % 3) + 1
      await moveTo(tiered, nextId)
      expect(tiered.log(nextId)!.localStartOffset).toBe(openOffset)
      expect(await tiered.read(120)).toEqual(numbers(120))
    },
    { ...THREE, properties: { 'follower.fetch.last.tiered.offset.enable': 'true' } },
  ))

test('after an unclean election among the remote records, all replicas and the archive go on with the new history', () =>
  withTiering(async tiered => {
    const { cluster, archived } = tiered
    await tiered.fill({ replicationFactor: 2, configs: { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' } })
    const first = tiered.leaderId
    const second = cluster.partition('t')!.replicas.find(id => id !== first)!
    await cluster.stop(second)
    await archived.produce('t', numbers(60, 1000))
    await tiered.leftDisks(90)
    cluster.kill(first)
    await cluster.start(second)
    await archived.produce('t', numbers(60, 60))
    await tiered.leftDisks(90)
    await cluster.start(first)
    await cluster.until('both are in sync', () => cluster.partition('t')!.isr.length === 2)
    await cluster.stop(second)
    expect(await tiered.read(120)).toEqual(numbers(120))
  }, THREE))

test('a leader that has missed a deletion learns of it from the archive, which no longer has those records', () =>
  withTiering(async tiered => {
    const { cluster } = tiered
    await tiered.fill({ replicationFactor: 2, configs: { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' } })
    const first = tiered.leaderId
    const second = cluster.partition('t')!.replicas.find(id => id !== first)!
    await cluster.stop(second)
    await tiered.admin.deleteRecords([{ ...TARGET, beforeOffset: 20 }])
    await tiered.archived.sleep(5000)
    cluster.kill(first)
    await cluster.start(second)
    await cluster.until('the log starts where the archive does', () => tiered.log(second)?.logStartOffset === 20)
  }, THREE))
