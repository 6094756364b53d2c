import { expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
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
