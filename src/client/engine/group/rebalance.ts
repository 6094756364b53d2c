// Gives up and takes over partitions as the group decides, and calls the user's listener. All of it happens inside `poll`, `unsubscribe`
// and `close`.
//
// Promise: before a partition is given up its position is committed, if commits are automatic. The position of a lost partition is not:
// another member may have read further.
import { within } from '../../../env/env.ts'
import { decodeAssignment } from '../../../protocol/assignment/blobs.ts'
import { keyOf, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { INCONSISTENT_GROUP_PROTOCOL, KafkaError, ProtocolError } from '../../../protocol/errors.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, Deadline } from '../cluster/operation.ts'
import { assignedPartitions, dropPartition, movePartition, wantTopics } from '../reading/reading.ts'
import { commitBeforeGivingUp, findPositions, maybeCommit } from './commits.ts'
import type { Task } from './member.ts'
import { type GroupSession, isLost } from './session.ts'

/**
 * Does what the group waits for. `poll` calls it before it returns more records.
 * @throws any error of a listener, and the one that ended the membership for good
 */
export async function attend(group: GroupSession): Promise<void> {
  const { member } = group
  member.polled()
  for (let { task } = member; task !== undefined; task = member.task) {
    await perform(group, task)
    // A listener can cause the next task.
    if (member.task !== undefined) await group.reading.turns.take()
  }
  const { failure } = member
  if (failure !== undefined) {
    await giveUp(group, assignedPartitions(group.reading), 'lost')
    throw failure
  }
  const trouble = member.takeTrouble()
  if (trouble !== undefined) throw trouble
  maybeCommit(group)
  findPositions(group)
}

/** Gives up all partitions and leaves the group. */
export async function unsubscribe(group: GroupSession): Promise<void> {
  if (!group.member.isSubscribed) return
  try {
    // Again and again, because a poll under way may take over other partitions meanwhile.
    for (let staying = stayingOf(group); staying.length > 0; staying = stayingOf(group)) {
      await giveUp(group, staying, isLost(group) ? 'lost' : 'revoked')
    }
  } finally {
    group.member.unsubscribe('the consumer unsubscribed')
  }
}

/** The consumer closes. */
export function giveUpAll(group: GroupSession, timeoutMs: number): Promise<void> {
  const deadline = new Deadline(group.reading.cluster.env.clock, timeoutMs)
  return giveUp(group, stayingOf(group), group.member.isSubscribed && isLost(group) ? 'lost' : 'revoked', { deadline })
}

/** The assigned partitions, without those that are being given up already. */
function stayingOf({ reading, leaving }: GroupSession): TopicPartition[] {
  const keys = new Set(leaving.map(keyOf))
  return assignedPartitions(reading).filter(target => !keys.has(keyOf(target)))
}

async function perform(group: GroupSession, task: Task): Promise<void> {
  if (task.type === 'prepare') await prepareToJoin(group, task)
  else await applyAssignment(group, task)
}

async function prepareToJoin(group: GroupSession, task: Extract<Task, { type: 'prepare' }>): Promise<void> {
  const { mode, topics } = group.member
  const owned = assignedPartitions(group.reading)
  const leaving = task.lost || mode === 'eager' ? owned : owned.filter(({ topic }) => !topics.has(topic))
  try {
    await giveUp(group, leaving, task.lost ? 'lost' : 'revoked', { task })
  } finally {
    group.member.done(task, { rejoin: false })
  }
}

async function applyAssignment(group: GroupSession, task: Extract<Task, { type: 'apply' }>): Promise<void> {
  const { member, reading } = group
  const failures: unknown[] = []
  const assignment = readAssignment(task.assignment, failures)
  const wanted = new Map(assignment.filter(({ topic }) => member.topics.has(topic)).map(target => [keyOf(target), target]))
  const owned = assignedPartitions(reading)
  const ownedKeys = new Set(owned.map(keyOf))
  const leaving = owned.filter(target => !wanted.has(keyOf(target)))
  const added = [...wanted.values()].filter(target => !ownedKeys.has(keyOf(target)))
  await giveUp(group, leaving, 'revoked', { task }).catch(error => void failures.push(error))
  // Another rebalance may have begun meanwhile.
  if (member.task === task) {
    group.takeoverCount++
    for (const target of added) movePartition(reading, target, 'committed')
    connectLeaders(reading.cluster, added)
    member.wantTopics()
    wantTopics(reading)
    if (added.length > 0)
      reading.cluster.observation.publish('ottla.consumer.assigned', () => ({ groupId: group.options.groupId, partitions: added }))
    await callListener(group, () => group.listener.onPartitionsAssigned?.(added)).catch(error => void failures.push(error))
    member.done(task, { rejoin: leaving.length > 0 })
  }
  if (failures.length > 0) throw failures[0]
}

/** Opens the connections for fetch requests while the positions are looked up. */
function connectLeaders(cluster: Cluster, partitions: readonly TopicPartition[]): void {
  const leaders = new Set(partitions.map(({ topic, partition }) => cluster.leaderOf(topic, partition)?.leaderId))
  for (const id of leaders) if (id !== undefined) cluster.connection(id, 'fetch').catch(asFailure)
}

/** An assignment that cannot be read assigns nothing. */
function readAssignment(bytes: Buffer, failures: unknown[]): TopicPartition[] {
  try {
    return decodeAssignment(bytes)
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    const message = `the leader of the group sent an assignment that cannot be read: ${error.message}`
    failures.push(new KafkaError(INCONSISTENT_GROUP_PROTOCOL, message, { cause: error }))
    return []
  }
}

/**
 * @param how  lost: another member may have the partitions already
 * @param o.task  the partitions are given up for this task. If another task replaces it meanwhile, they are left to that one
 */
async function giveUp(
  group: GroupSession,
  partitions: readonly TopicPartition[],
  how: 'revoked' | 'lost',
  o: GivingUp = {},
): Promise<void> {
  if (partitions.length === 0) return
  const { running } = group.reading
  if (how === 'revoked' && running !== undefined) await running.settle(partitions, o.deadline?.leftMs ?? group.options.maxPollIntervalMs)
  try {
    await handOver(group, partitions, how, o)
  } finally {
    running?.release(partitions)
  }
}

interface GivingUp {
  readonly task?: Task
  readonly deadline?: Deadline
}

async function handOver(
  group: GroupSession,
  partitions: readonly TopicPartition[],
  how: 'revoked' | 'lost',
  { task, deadline }: GivingUp,
): Promise<void> {
  const { options, member, reading, commits } = group
  if (how === 'revoked' && options.autoCommit) await commitBeforeGivingUp(group, partitions, deadline?.leftMs)
  if (task !== undefined && member.task !== task) return
  reading.cluster.observation.publish('ottla.consumer.revoked', () => ({ groupId: options.groupId, partitions }))
  const { listener } = group
  const { onPartitionsRevoked, onPartitionsLost } = listener
  const callback = how === 'lost' ? (onPartitionsLost ?? onPartitionsRevoked) : onPartitionsRevoked
  try {
    group.leaving = partitions
    if (member.isSubscribed) await callListener(group, () => callback?.call(listener, partitions), deadline)
  } finally {
    group.leaving = []
    for (const target of partitions) {
      reading.running?.disown(target)
      dropPartition(reading, target)
      commits.committed.delete(keyOf(target))
      commits.overruled.delete(keyOf(target))
    }
  }
}

/** @param deadline  the listener is not waited for after it, because it may itself wait for the close under way */
async function callListener(group: GroupSession, callback: () => void | Promise<void>, deadline?: Deadline): Promise<void> {
  group.listenerCall = 'onStack'
  try {
    const called = callback()
    if (called === undefined) return
    group.listenerCall = 'pending'
    await (deadline === undefined ? called : within(group.reading.cluster.env.clock, deadline.leftMs, Promise.resolve(called)))
  } finally {
    group.listenerCall = 'none'
  }
}
