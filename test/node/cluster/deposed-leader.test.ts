import { describe, expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { NONE, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE } from '../../../src/protocol/errors.ts'
import { fetchFrom, RawClient } from '../test-node.ts'
import { CLIENT_PORT, hostOf, withCluster } from './test-cluster.ts'

test('a leader that is cut off serves what it has, and does not call the offsets of its successor out of range', () =>
  withCluster(async cluster => {
    await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[1, 2, 3]] }])
    await cluster.kafka.producer().send({ topic: 't', value: 'a' })
    const client = await RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(1))
    expect((await fetchFrom(client, 't', 2)).errorCode).toBe(OFFSET_OUT_OF_RANGE)

    cluster.isolate(1)
    await cluster.until('another broker leads', () => cluster.partition('t', 0, 2)!.leader > 1)
    const kafka = new Kafka(cluster.clientEnv, { bootstrapServers: `${hostOf(2)}:${CLIENT_PORT}` }, () => () => {})
    for (const value of ['b', 'c']) await kafka.producer().send({ topic: 't', value })
    expect((await fetchFrom(client, 't', 0)).errorCode).toBe(NONE)
    expect((await fetchFrom(client, 't', 2)).errorCode).toBe(NOT_LEADER_OR_FOLLOWER)
    cluster.heal()
    await kafka.close()
    client.close()
  }))

describe.each([0, 130, 260, 390])('a controller is cut off after %d ms', afterMs => {
  test.each(['its own broker', 'a broker on its side', 'its own broker, as it resigns'])('the lease of %s ends in time', who =>
    withCluster(async cluster => {
      const { nodeId: controllerId, quorum } = cluster.node(cluster.controllerId!)
      const others = cluster.voters.filter(id => id !== controllerId)
      const { nodeId, broker } = who === 'a broker on its side' ? await cluster.start(4) : cluster.node(controllerId)
      await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[nodeId, ...others]] }])
      await sleep(cluster.clientEnv.clock, 1000 + afterMs)
      if (who.endsWith('resigns')) {
        quorum.resign()
        await cluster.until('a successor stands', () => others.some(id => cluster.node(id).quorum.role === 'candidate'))
      }
      for (const id of new Set([controllerId, nodeId])) cluster.isolate(id, others)
      await cluster.until('another broker leads', () => others.some(id => cluster.partition('t', 0, id)!.leader !== nodeId))
      expect(broker.replicas.all().map(({ isLeaseOver }) => isLeaseOver)).toEqual([true])
      cluster.heal()
    }),
  )
})
