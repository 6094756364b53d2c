import { expect, test } from 'vitest'
import type { Partitions } from '../../../../src/coordinators/group/assigned/types.ts'
import { assignTasks, type Work, type Worker } from '../../../../src/coordinators/group/streams/assignor.ts'
import { idsOf, type TaskKind } from '../../../../src/coordinators/group/streams/tasks.ts'
import { SeededRandom } from '../../../../src/env/virtual/random.ts'
import { seriesLength } from '../../../series.ts'

const SEEDS = seriesLength(300)

/** `0/7`: subtopology 0, partition 7. */
function namesOf(tasks: Partitions, kind: TaskKind): string[] {
  return idsOf(tasks, kind).flatMap(({ subtopologyId, partitions }) => partitions.map(partition => `${subtopologyId}/${partition}`))
}

function judge(workers: readonly Worker[], work: readonly Work[], replicas: number): ReadonlyMap<string, Partitions> {
  const assignment = assignTasks(workers, work, replicas)
  const processOf = new Map(workers.map(({ memberId, processId }) => [memberId, processId]))
  expect([...assignment.keys()].sort()).toEqual([...processOf.keys()].sort())
  const all = (of: readonly Work[]) => of.flatMap(each => Array.from({ length: each.taskCount }, (_, i) => `${each.subtopologyId}/${i}`))
  const active = [...assignment.values()].map(tasks => namesOf(tasks, 'active'))
  expect(active.flat().sort()).toEqual(all(work).sort())
  const counts = active.map(({ length }) => length)
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1)
  const standby = [...assignment.values()].flatMap(tasks => namesOf(tasks, 'standby'))
  const wanted = Math.min(replicas, new Set(processOf.values()).size - 1)
  expect(standby.sort()).toEqual(
    all(work.filter(({ isStateful }) => isStateful))
      .flatMap(name => Array<string>(wanted).fill(name))
      .sort(),
  )
  const inProcesses = [...assignment].flatMap(([memberId, tasks]) =>
    [...namesOf(tasks, 'active'), ...namesOf(tasks, 'standby')].map(name => `${processOf.get(memberId)} ${name}`),
  )
  expect(new Set(inProcesses).size, 'a process has a task twice').toBe(inProcesses.length)
  const zoneOf = new Map(workers.map(({ memberId, tags }) => [memberId, tags[0]]))
  for (const name of new Set(standby)) {
    const holders = [...assignment].filter(([, tasks]) => [...namesOf(tasks, 'active'), ...namesOf(tasks, 'standby')].includes(name))
    const zones = new Set(holders.map(([memberId]) => zoneOf.get(memberId)))
    expect(zones.size, 'copies are together in a zone').toBe(Math.min(1 + wanted, new Set(zoneOf.values()).size))
  }
  return assignment
}

test(`in ${SEEDS} random groups each task is active once, and its copies are in different processes and zones`, () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new SeededRandom(seed, 'tasks')
    const work = Array.from({ length: 1 + random.integer(4) }, (_, i) => {
      return { subtopologyId: `${i}`, taskCount: 1 + random.integer(12), isStateful: random.integer(2) === 0 }
    })
    const replicas = random.integer(3)
    const zoneCount = random.integer(4)
    let workers: readonly Worker[] = []
    for (let round = 0, ids = 0; round < 6; round++) {
      const stay = workers.filter(() => random.integer(4) > 0)
      const come = Array.from({ length: (stay.length === 0 ? 1 : 0) + random.integer(3) }, (): Worker => {
        const process = random.integer(4)
        const tags = zoneCount === 0 ? [] : [`z${process % zoneCount}`]
        return { memberId: `m${ids++}`, processId: `p${process}`, tags, before: new Map() }
      })
      workers = [...stay, ...come]
      const assignment = judge(workers, work, replicas)
      workers = workers.map(worker => ({ ...worker, before: assignment.get(worker.memberId)! }))
      expect(judge(workers, work, replicas), 'tasks move without need').toEqual(assignment)
    }
  }
})

test('the tasks of a member that has left go to those that have their states', () => {
  const work = [{ subtopologyId: '0', taskCount: 4, isStateful: true }]
  const worker = (memberId: string, active: number, standby: number): Worker => {
    const before = new Map([['active/0', [active]], ['standby/0', [standby]]]) // biome-ignore format: pairs
    return { memberId, processId: memberId, tags: [], before }
  }
  const assignment = judge([worker('b', 0, 2), worker('c', 1, 3)], work, 1)
  expect(namesOf(assignment.get('b')!, 'active')).toEqual(['0/0', '0/2'])
  expect(namesOf(assignment.get('c')!, 'active')).toEqual(['0/1', '0/3'])
})
