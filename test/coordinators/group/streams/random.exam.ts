// Random members of one application: threads of several processes join, leave, restart and die, while answers are lost, topics grow, the
// number of standby tasks changes, the log refuses records and the coordinator crashes. No task is ever active twice, and no process has a
// task twice. When all of that ends, each task is active once, and has its standby tasks.
import { expect, test } from 'vitest'
import type { StreamsRequest, StreamsResponse } from '../../../../src/coordinators/group/streams/group.ts'
import type { StreamsReply } from '../../../../src/coordinators/group/streams/streams-groups.ts'
import { type TaskIds, tasksOf } from '../../../../src/coordinators/group/streams/tasks.ts'
import { SeededRandom } from '../../../../src/env/virtual/random.ts'
import { COORDINATOR_NOT_AVAILABLE, NONE, NOT_ENOUGH_REPLICAS } from '../../../../src/protocol/errors.ts'
import { TestShard } from '../consumer/test-shard.ts'
import { topologyOf } from './topology-of.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 40)
const STEPS = 200
const TOPOLOGY = topologyOf(`
  0: a -> r
  1: r | s
  2: b`)
const INTERNAL_TOPICS = ['r', 's']

/** A thread of an application as Kafka Streams behaves: it names its tasks when they have changed, and after an error. */
class Thread {
  readonly memberId: string
  readonly processId: string
  /** Null: it is not a static member. */
  readonly instanceId: string | null
  epoch = 0
  /** `active/0 3`: task 3 of subtopology 0. */
  tasks: ReadonlySet<string> = new Set()
  reported: ReadonlySet<string> | undefined

  constructor(memberId: string, processId: string, instanceId: string | null = null) {
    this.memberId = memberId
    this.processId = processId
    this.instanceId = instanceId
  }
}

class World {
  readonly it = new TestShard()
  readonly #random: SeededRandom
  threads: Thread[] = []
  #taskCount = 0
  #ids = 0

  constructor(seed: number) {
    this.#random = new SeededRandom(seed, 'streams group')
    this.it.settings.assignmentIntervalMs = this.#some([0, 0, 1000])
    this.it.settings.initialDelayMs = this.#some([0, 3000])
    this.it.settings.standbyReplicas = this.#random.integer(3)
    this.#setTopics(1 + this.#random.integer(4))
  }

  step(): void {
    const what = this.#random.integer(40)
    const thread = this.threads.length === 0 ? undefined : this.#some(this.threads)
    if (what < 2 && this.threads.length < 7) this.#start()
    else if (what < 4 && thread !== undefined) this.#stop(thread)
    else if (what < 5) this.#setTopics(this.#random.integer(6))
    else if (what < 6) this.it.settings.standbyReplicas = this.#random.integer(3)
    else if (what < 7) this.it.crash()
    else if (what < 9) this.#troubleLog()
    else if (what < 12) this.#pass()
    else if (thread !== undefined) this.beat(thread, this.#random.integer(4) === 0)
    this.check()
  }

  /** @param isLost  the thread does not get the answer */
  beat(thread: Thread, isLost = false): void {
    const { epoch, processId, instanceId, tasks, reported } = thread
    const joins = epoch === 0
    const answer = this.#ask(thread.memberId, epoch, {
      instanceId,
      ...(joins ? { topology: TOPOLOGY, rebalanceTimeoutMs: 60_000, processId } : {}),
      ...(joins || reported !== tasks ? listsOf(tasks) : {}),
    })
    thread.reported = tasks
    if (answer === undefined || isLost || answer.errorCode === COORDINATOR_NOT_AVAILABLE) thread.reported = undefined
    else if (answer.errorCode !== NONE) {
      thread.tasks = new Set()
      thread.epoch = 0
    } else {
      thread.epoch = answer.memberEpoch
      const { activeTasks, standbyTasks } = answer
      if (activeTasks != null && standbyTasks != null) thread.tasks = namesOf({ activeTasks, standbyTasks, warmupTasks: [] })
    }
  }

  #ask(memberId: string, memberEpoch: number, o: Partial<StreamsRequest>): StreamsResponse | undefined {
    const body: StreamsRequest = {
      groupId: 'g',
      memberId,
      memberEpoch,
      endpointInformationEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      topology: null,
      activeTasks: null,
      standbyTasks: null,
      warmupTasks: null,
      processId: null,
      userEndpoint: null,
      clientTags: null,
      taskOffsets: null,
      taskEndOffsets: null,
      shutdownApplication: false,
      ...o,
    }
    const heartbeat = { kind: 'streams', body, clientId: memberId, apiVersion: 1, clientHost: '/h' } as const
    const token = this.it.decide((shard, request, at) => shard.heartbeat({ request, heartbeat }, at))
    return (this.it.answerTo(token) as StreamsReply | undefined)?.answer
  }

  check(): void {
    const all = this.threads.flatMap(({ tasks, processId }) => [...tasks].map(name => ({ name, processId })))
    const active = all.flatMap(({ name }) => (name.startsWith('active/') ? [name] : []))
    expect(new Set(active).size, 'a task is active twice').toBe(active.length)
    const inProcesses = all.map(({ name, processId }) => `${processId} ${name.slice(name.indexOf('/'))}`)
    expect(new Set(inProcesses).size, 'a process has a task twice').toBe(inProcesses.length)
  }

  /** Nothing disturbs the threads any more. */
  settle(): void {
    this.it.refusal = 0
    this.it.isFlushing = true
    this.it.flush()
    if (this.threads.length === 0) this.threads.push(new Thread('last', 'p0'))
    // Otherwise everything stays as it is, so a thread finds out by itself that it has lost an answer.
    if (this.#taskCount === 0) this.#setTopics(3)
    for (let round = 0; round < 40; round++) {
      for (const thread of this.threads) this.beat(thread)
      this.check()
      this.it.pass(5000)
    }
    const names = this.threads.flatMap(({ tasks }) => [...tasks])
    const numbersOf = (set: string) => names.filter(name => name.startsWith(`${set} `)).map(name => Number(name.split(' ')[1]))
    const all = Array.from({ length: this.#taskCount }, (_, partition) => partition)
    for (const set of ['active/0', 'active/1', 'active/2']) expect(numbersOf(set).sort()).toEqual(all)
    const copies = Math.min(this.it.settings.standbyReplicas, new Set(this.threads.map(({ processId }) => processId)).size - 1)
    expect(numbersOf('standby/1').sort()).toEqual(all.flatMap(partition => Array<number>(copies).fill(partition)))
    expect(names.length).toBe((3 + copies) * this.#taskCount)
    expect(this.it.shard.list()).toEqual([{ groupId: 'g', protocolType: 'streams', groupState: 'Stable', groupType: 'streams' }])
    expect(this.it.shard.assigned.streams.describe('g')!.members.length).toBe(this.threads.length)
  }

  #start(): void {
    const id = ++this.#ids
    this.threads.push(new Thread(`m${id}`, `p${this.#random.integer(3)}`, this.#some([null, `i${id}`])))
  }

  /** The threads of an application leave, or die. A static one may come back with a new member id. */
  #stop(thread: Thread): void {
    const { memberId, processId, instanceId } = thread
    this.threads = this.threads.filter(each => each !== thread)
    const restarts = instanceId !== null && this.#random.integer(3) > 0
    if (restarts) this.threads.push(new Thread(`m${++this.#ids}`, processId, instanceId))
    if (this.#random.integer(3) > 0) this.#ask(memberId, restarts ? -2 : -1, { instanceId })
  }

  #troubleLog(): void {
    this.it.refusal = this.it.refusal === 0 && this.#random.integer(3) === 0 ? NOT_ENOUGH_REPLICAS : 0
    if (this.it.isFlushing) this.it.isFlushing = this.#random.integer(3) > 0
    else {
      this.it.isFlushing = true
      this.it.flush()
    }
  }

  /** Live threads send heartbeats in time. */
  #pass(): void {
    this.it.pass(this.#random.integer(5000))
    for (const thread of this.threads) this.beat(thread)
  }

  /** The topics of the application have the same number of partitions. */
  #setTopics(count: number): void {
    this.#taskCount = count
    for (const name of ['a', 'b', ...INTERNAL_TOPICS]) this.it.setTopic(name, count)
  }

  #some<T>(list: readonly T[]): T {
    return list[this.#random.integer(list.length)]!
  }
}

interface Lists {
  readonly activeTasks: readonly TaskIds[]
  readonly standbyTasks: readonly TaskIds[]
  readonly warmupTasks: readonly TaskIds[]
}

function namesOf(lists: Lists): Set<string> {
  return new Set([...tasksOf(lists)].flatMap(([set, partitions]) => partitions.map(partition => `${set} ${partition}`)))
}

function listsOf(tasks: ReadonlySet<string>) {
  const list = (kind: string) => {
    const ids = new Map<string, number[]>()
    for (const name of tasks) {
      const [, found, subtopologyId = '', partition] = /^(\w+)\/(\w+) (\d+)$/.exec(name)!
      if (found === kind) ids.set(subtopologyId, [...(ids.get(subtopologyId) ?? []), Number(partition)])
    }
    return [...ids].map(([subtopologyId, partitions]) => ({ subtopologyId, partitions }))
  }
  return { activeTasks: list('active'), standbyTasks: list('standby'), warmupTasks: [] }
}

test(`in ${SEEDS} random histories no task is active twice, and in the end each is active once`, () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = new World(seed)
    try {
      for (let step = 0; step < STEPS; step++) world.step()
      world.settle()
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error })
    }
  }
})
