// The stories on virtual time, as the page without a server runs them.
import { expect, test } from 'vitest'
import { Playground } from '../../src/learn/playground.ts'
import { SimulatedStage } from '../../src/learn/stages/simulated.ts'
import { STORIES } from '../../src/learn/stories/stories.ts'
import { CLAIMS, Visitor } from './claims.ts'

const SEED = Number(process.env['SEED'] ?? 1)

test.each(STORIES.slice(1).map(({ title, id }) => [title, id]))('the cluster does what the story "%s" says', async (_, id) => {
  const stage = await SimulatedStage.open(SEED)
  const playground = await stage.world.run(() => Playground.open(stage, id))
  await stage.world.run(() => CLAIMS[id]!(new Visitor(playground)), { maxMs: 60_000 })
  expect(playground.view.story).toMatchObject({ button: null, question: { text: expect.stringContaining('?') } })
  expect(stage.world.failures).toEqual([])
})
