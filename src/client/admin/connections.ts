// Finds the broker that a call of the admin client goes to, and connects to it within the time of the call.
import type { Connection } from '../../net/kafka/connection.ts'
import { type Cluster, connectedInTime, type Deadline } from '../engine.ts'
import { ANY_NODE } from './configs.ts'

export async function controllerOf(cluster: Cluster, deadline: Deadline): Promise<Connection> {
  const { metadata } = cluster
  const nodeId = await cluster.until(() => (metadata.brokers.has(metadata.controllerId) ? metadata.controllerId : undefined), {
    timeoutMs: deadline.leftMs,
    signal: deadline.signal,
    goal: 'the controller',
  })
  return connectedInTime(cluster, deadline, cluster.connection(nodeId))
}

/** @param nodeId  `ANY_NODE`: any broker */
export async function connectionTo(cluster: Cluster, nodeId: number, deadline: Deadline): Promise<Connection> {
  if (nodeId === ANY_NODE) return connectedInTime(cluster, deadline, cluster.anyConnection())
  await cluster.until(() => (cluster.metadata.brokers.has(nodeId) ? true : undefined), {
    timeoutMs: deadline.leftMs,
    signal: deadline.signal,
    goal: `broker ${nodeId}`,
  })
  return connectedInTime(cluster, deadline, cluster.connection(nodeId))
}
