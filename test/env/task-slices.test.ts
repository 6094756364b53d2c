import { expect, test } from 'vitest'
import { TaskSlices } from '../../src/env/task-slices.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'

test('tasks start in order, and other events run between their slices', async () => {
  const world = new SimWorld(1)
  const seen: string[] = []
  await world.run(
    async () => {
      const { clock } = world.env('node')
      const slices = new TaskSlices(clock, { tasksPerSlice: 2, maxPauseMs: 0 })
      const run = async (task: string) => {
        await slices.enter()
        seen.push(task)
        if (task !== 'a' && task !== 'c') return
        clock.setTimer(0, () => seen.push('event'))
        await run(`after ${task}`)
      }
      await Promise.all(['a', 'b', 'c', 'd'].map(run))
    },
    { maxMs: 1000 },
  )
  expect(seen).toEqual(['a', 'b', 'event', 'c', 'd', 'event', 'after a', 'after c'])
})
