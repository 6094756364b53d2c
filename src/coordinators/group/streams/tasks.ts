// The tasks of a Kafka Streams application (KIP-1071). A subtopology has a task for each partition that it reads. A task is active, or a
// standby task that keeps a copy of its state; warm-up tasks exist in the protocol only. The tasks of one kind of a subtopology stand
// together, as partitions of a topic do. So they have the types of partitions, and members get them by the same rules
// (../assigned/reconcile.ts).
import type { AssignedPartitions, Partitions } from '../assigned/types.ts'

export type TaskKind = 'active' | 'standby' | 'warmup'

/** `active/0`: the active tasks of subtopology 0. */
export type TaskSet = `${TaskKind}/${string}`

export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

/** Tasks as they stand in requests, answers and records. */
export interface TaskLists {
  readonly activeTasks: readonly TaskIds[]
  readonly standbyTasks: readonly TaskIds[]
  readonly warmupTasks: readonly TaskIds[]
}

export function taskSet(kind: TaskKind, subtopologyId: string): TaskSet {
  return `${kind}/${subtopologyId}`
}

export function kindOf(set: string): TaskKind {
  return set.slice(0, set.indexOf('/')) as TaskKind
}

export function subtopologyOf(set: string): string {
  return set.slice(set.indexOf('/') + 1)
}

export function tasksOf({ activeTasks, standbyTasks, warmupTasks }: TaskLists): Partitions {
  const tasks = new Map<string, readonly number[]>()
  const add = (kind: TaskKind, lists: readonly TaskIds[]) => {
    for (const { subtopologyId, partitions } of lists) if (partitions.length > 0) tasks.set(taskSet(kind, subtopologyId), partitions)
  }
  add('active', activeTasks)
  add('standby', standbyTasks)
  add('warmup', warmupTasks)
  return tasks
}

/** The lists are sorted, as Kafka's are. */
export function listsOf(tasks: Partitions) {
  return { activeTasks: idsOf(tasks, 'active'), standbyTasks: idsOf(tasks, 'standby'), warmupTasks: idsOf(tasks, 'warmup') }
}

export function idsOf(tasks: Partitions, kind: TaskKind): TaskIds[] {
  return [...tasks]
    .filter(([set]) => kindOf(set) === kind)
    .map(([set, partitions]) => ({ subtopologyId: subtopologyOf(set), partitions: [...partitions].sort((a, b) => a - b) }))
    .sort((a, b) => (a.subtopologyId < b.subtopologyId ? -1 : 1))
}

/** Leaves out the epochs at which the member got its tasks. */
export function withoutEpochs(assigned: AssignedPartitions): Partitions {
  return new Map([...assigned].map(([set, epochs]) => [set, [...epochs.keys()]]))
}
