// Distributes the tasks of an application over its members:
// - each task is active on one member, and the members have equally many active tasks, or one more
// - members keep their tasks as far as that allows. A task that has to move goes to a member that has its state, if there is one
// - the standby tasks of a task go to other processes than its active task, each to another one. Without enough processes there are fewer
// - a standby task moves only to a member that has at least two tasks less
// - with client tags (zone, for example), the copies of a task go to members whose tags have different values, as far as there are some
//
// Facts: Kafka's StickyTaskAssignor, which ignores client tags.
import type { Partitions } from '../assigned/types.ts'
import { idsOf, type TaskKind, taskSet } from './tasks.ts'

/** Kafka's name of this assignor. There is no other one. */
export const TASK_ASSIGNOR = 'sticky'

/** A member as the assignor sees it. */
export interface Worker {
  readonly memberId: string
  readonly processId: string
  /** The values of the client tags by which standby tasks are spread, in the same order for all members. Undefined: it has no such tag. */
  readonly tags: readonly (string | undefined)[]
  /** The last target assignment. */
  readonly before: Partitions
}

export interface Work {
  readonly subtopologyId: string
  readonly taskCount: number
  /** Only subtopologies with a state have standby tasks. */
  readonly isStateful: boolean
}

interface Task {
  readonly subtopologyId: string
  readonly partition: number
  /** `0/7`: subtopology 0, partition 7. */
  readonly name: string
}

interface AssignorMember extends Worker {
  /** The names of the tasks of all members of the process. */
  readonly ofProcess: Set<string>
  readonly active: Set<Task>
  readonly standby: Set<Task>
}

/** @returns by member id; every member has an entry */
export function assignTasks(workers: readonly Worker[], work: readonly Work[], standbyReplicas: number): ReadonlyMap<string, Partitions> {
  const members = membersOf(workers)
  const before = { active: holdersOf(members, 'active'), standby: holdersOf(members, 'standby') }
  const ranking = new Ranking(members)
  const tasks = work.flatMap(tasksOfSubtopology)
  assignActive(ranking, { tasks, memberCount: members.length }, before)
  const replicas = Math.min(standbyReplicas, new Set(members.map(({ ofProcess }) => ofProcess)).size - 1)
  const stateful = new Set(work.filter(({ isStateful }) => isStateful).map(({ subtopologyId }) => subtopologyId))
  if (replicas > 0) {
    const copied = tasks.filter(({ subtopologyId }) => stateful.has(subtopologyId))
    assignStandby(ranking, { tasks: copied, replicas }, before)
    evenOut(ranking, members)
  }
  return new Map(
    members.map(({ memberId, active, standby }) => [memberId, new Map([...setsOf(active, 'active'), ...setsOf(standby, 'standby')])]),
  )
}

type Holders = Readonly<Record<'active' | 'standby', ReadonlyMap<string, readonly AssignorMember[]>>>

/** Members keep tasks in the order of partitions, so that each of them works on all subtopologies. */
function assignActive(
  ranking: Ranking,
  { tasks, memberCount }: { readonly tasks: readonly Task[]; readonly memberCount: number },
  { active, standby }: Holders,
): void {
  const part = Math.floor(tasks.length / memberCount)
  let leftOver = tasks.length % memberCount
  const left = new Set([...tasks].sort((a, b) => a.partition - b.partition))
  for (const holders of [active, standby]) {
    for (const task of left) {
      const member = leastFirst(holders.get(task.name)).find(each => countOf(each) < part || (countOf(each) === part && leftOver > 0))
      if (member === undefined) continue
      if (countOf(member) === part) leftOver--
      ranking.give(member, 'active', task)
      left.delete(task)
    }
  }
  for (const task of tasks) if (left.has(task)) ranking.give(ranking.least()!, 'active', task)
}

function assignStandby(
  ranking: Ranking,
  { tasks, replicas }: { readonly tasks: readonly Task[]; readonly replicas: number },
  { active, standby }: Holders,
): void {
  const missing = tasks.flatMap(task => {
    const earlier = [...(active.get(task.name) ?? []), ...leastFirst(standby.get(task.name))]
    let count = replicas
    for (; count > 0; count--) {
      const member = ranking.choose(task, earlier)
      if (member === undefined || !ranking.isGoodPlace(member, task)) break
      ranking.give(member, 'standby', task)
    }
    return Array<Task>(count).fill(task)
  })
  for (const task of missing) ranking.give(ranking.least(task)!, 'standby', task)
}

/** Moves standby tasks from members with many tasks to others. Each move brings two members closer together, so this ends. */
function evenOut(ranking: Ranking, members: readonly AssignorMember[]): void {
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false
    const inOrder = leastFirst(members)
    const richest = inOrder.filter(member => countOf(member) > countOf(inOrder[0]!) + 1).reverse()
    for (const member of richest) {
      for (const task of member.standby) {
        const to = ranking.least(task, member)
        if (to === undefined || countOf(to) > countOf(member) - 2) continue
        ranking.take(member, task)
        ranking.give(to, 'standby', task)
        hasMoved = true
      }
    }
  }
}

/** Members by the number of their tasks. Among equals, the one comes first that has had this number for longest. */
class Ranking {
  readonly #ranks: Set<AssignorMember>[] = []
  /** No member has fewer tasks. */
  #lowest = 0
  /** How many values each tag has. */
  readonly #valueCounts: readonly number[]
  /** The members that have a task, by its name. Only filled if there are tags. */
  readonly #holders = new Map<string, Set<AssignorMember>>()

  constructor(members: readonly AssignorMember[]) {
    this.#ranks[0] = new Set(members)
    const valuesOf = (i: number) => members.flatMap(({ tags }) => tags[i] ?? [])
    this.#valueCounts = (members[0]?.tags ?? []).map((_, i) => new Set(valuesOf(i)).size)
  }

  /** The member with the fewest tasks. @param task, giver  as for `choose` */
  least(task?: Task, giver?: AssignorMember): AssignorMember | undefined {
    return task === undefined ? this.#inOrder().next().value : this.choose(task, this.#inOrder(), giver)
  }

  /**
   * Chooses the first member whose process does not have the task. Those come first whose tags have values that no other member with the
   * task has.
   * @param giver  the member that gives the task away. It keeps the task if its tags are better
   */
  choose(task: Task, members: Iterable<AssignorMember>, giver?: AssignorMember): AssignorMember | undefined {
    const taken = this.#takenValues(task, giver)
    const most = taken.filter((values, i) => values.size < this.#valueCounts[i]!).length
    let [best, bestCount]: [AssignorMember | undefined, number] = [undefined, giver === undefined ? -1 : countNew(giver, taken) - 1]
    for (const member of members) {
      if (member.ofProcess.has(task.name)) continue
      const count = countNew(member, taken)
      if (count === most) return member
      if (count > bestCount) [best, bestCount] = [member, count]
    }
    return best
  }

  *#inOrder(): Generator<AssignorMember, undefined> {
    while (this.#ranks[this.#lowest]?.size === 0) this.#lowest++
    for (let i = this.#lowest; i < this.#ranks.length; i++) yield* this.#ranks[i]!
    return undefined
  }

  /** Whether no other member would spread the copies of the task better. */
  isGoodPlace(member: AssignorMember, task: Task): boolean {
    if (this.#valueCounts.length === 0) return true
    const taken = this.#takenValues(task)
    return countNew(member, taken) >= countNew(this.least(task)!, taken)
  }

  /** The values of each tag that the members with the task have. */
  #takenValues({ name }: Task, giver?: AssignorMember): ReadonlySet<string>[] {
    if (this.#valueCounts.length === 0) return []
    const holders = [...(this.#holders.get(name) ?? [])].filter(member => member !== giver)
    return this.#valueCounts.map((_, i) => new Set(holders.flatMap(({ tags }) => tags[i] ?? [])))
  }

  give(member: AssignorMember, kind: 'active' | 'standby', task: Task): void {
    this.#ranks[countOf(member)]!.delete(member)
    member[kind].add(task)
    member.ofProcess.add(task.name)
    if (this.#valueCounts.length > 0) this.#holders.set(task.name, (this.#holders.get(task.name) ?? new Set()).add(member))
    this.#add(member)
  }

  /** Takes a standby task away. */
  take(member: AssignorMember, task: Task): void {
    this.#ranks[countOf(member)]!.delete(member)
    member.standby.delete(task)
    member.ofProcess.delete(task.name)
    this.#holders.get(task.name)?.delete(member)
    this.#add(member)
  }

  #add(member: AssignorMember): void {
    const count = countOf(member)
    const rank = this.#ranks[count]
    this.#lowest = Math.min(this.#lowest, count)
    if (rank === undefined) this.#ranks[count] = new Set([member])
    else rank.add(member)
  }
}

/** How many tags of the member have a value that is not taken. */
function countNew({ tags }: AssignorMember, taken: readonly ReadonlySet<string>[]): number {
  return taken.filter((values, i) => tags[i] !== undefined && !values.has(tags[i])).length
}

function countOf({ active, standby }: AssignorMember): number {
  return active.size + standby.size
}

function leastFirst(members: readonly AssignorMember[] = []): readonly AssignorMember[] {
  return members.length < 2 ? members : [...members].sort((a, b) => countOf(a) - countOf(b))
}

/** The first members of all processes come first, so that the processes get equal parts before their members do. */
function membersOf(workers: readonly Worker[]): AssignorMember[] {
  const processes = new Map<string, { readonly tasks: Set<string>; memberCount: number }>()
  const members = [...workers]
    .sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
    .map(worker => {
      const process = processes.get(worker.processId) ?? { tasks: new Set(), memberCount: 0 }
      processes.set(worker.processId, process)
      const member: AssignorMember = { ...worker, ofProcess: process.tasks, active: new Set(), standby: new Set() }
      return { member, place: process.memberCount++ }
    })
  return members.sort((a, b) => a.place - b.place).map(({ member }) => member)
}

/** The members that had each task, by its name. */
function holdersOf(members: readonly AssignorMember[], kind: TaskKind): ReadonlyMap<string, readonly AssignorMember[]> {
  const holders = new Map<string, AssignorMember[]>()
  for (const member of members) {
    for (const { subtopologyId, partitions } of idsOf(member.before, kind)) {
      for (const partition of partitions) {
        const name = `${subtopologyId}/${partition}`
        const others = holders.get(name)
        if (others === undefined) holders.set(name, [member])
        else others.push(member)
      }
    }
  }
  return holders
}

function tasksOfSubtopology({ subtopologyId, taskCount }: Work): Task[] {
  return Array.from({ length: taskCount }, (_, partition) => ({ subtopologyId, partition, name: `${subtopologyId}/${partition}` }))
}

/** Partition numbers are in ascending order. */
function setsOf(tasks: Iterable<Task>, kind: TaskKind): Map<string, number[]> {
  const sets = new Map<string, number[]>()
  for (const { subtopologyId, partition } of [...tasks].sort((a, b) => a.partition - b.partition)) {
    const set = taskSet(kind, subtopologyId)
    const list = sets.get(set)
    if (list === undefined) sets.set(set, [partition])
    else list.push(partition)
  }
  return sets
}
