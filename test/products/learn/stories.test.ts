// The stories on virtual time, as the page without a server runs them.
import { expect, test } from 'vitest'
import { Playground } from '../../../src/products/learn/playground.ts'
import { SimulatedStage } from '../../../src/products/learn/stages/simulated.ts'
import { partsAt, STORIES, storyOf } from '../../../src/products/learn/stories/stories.ts'
import { untilInSync, untilLeaderIsNot } from '../../../src/products/learn/stories/story.ts'
import { testSeries } from '../../series.ts'
import { CLAIMS, Visitor } from './claims.ts'

const SEED = Number(process.env['SEED'] ?? 1)

testSeries(STORIES.slice(1).map(({ title, id }) => [title, id]))('the cluster does what the story "%s" says', async (_, id) => {
  const stage = await SimulatedStage.open(SEED)
  const playground = await stage.world.run(() => Playground.open(stage, id))
  await stage.world.run(() => CLAIMS[id]!(new Visitor(playground)), { maxMs: 60_000 })
  expect(playground.view.story).toMatchObject({ button: null, question: { text: expect.stringContaining('?') } })
  expect(stage.world.failures).toEqual([])
})

async function inStory(id: string, play: (you: Visitor) => Promise<void>): Promise<void> {
  const stage = await SimulatedStage.open(SEED)
  const playground = await stage.world.run(() => Playground.open(stage, id))
  await stage.world.run(() => play(new Visitor(playground)), { maxMs: 200_000 })
}

test('with min.insync.replicas=1 from the start, the record of "Too few copies" does not wait', () =>
  inStory('two-die', async you => {
    await you.scene.setMinInSync(1)
    await you.next()
    await you.next()
    await you.scene.wait(100)
    expect(you.producer).toMatchObject({ sent: 2, acknowledged: 2, waitingCount: 0 })
  }))

test('the words of each mark stand in its text, apart from those of other marks', () => {
  for (const { text, marks } of STORIES.flatMap(({ steps, ending, question }) => [...steps, ending, ...(question ? [question] : [])])) {
    let end = 0
    for (const words of Object.values(marks).sort((a, b) => text.indexOf(a) - text.indexOf(b))) {
      expect(text.indexOf(words), `"${words}" in: ${text}`).toBeGreaterThanOrEqual(end)
      end = text.indexOf(words) + words.length
    }
  }
})

test('a part appears with the step that introduces it and stays, and free play has all', () => {
  expect(partsAt(storyOf('record'), 0)).toEqual(['producer', 'brokers'])
  expect(partsAt(storyOf('offsets'), 0)).not.toContain('bookmark')
  expect(partsAt(storyOf('offsets'), 1)).toContain('bookmark')
  expect(partsAt(storyOf('leader'), 0)).toContain('bookmark')
  expect(partsAt(storyOf('play'), 0)).toBeNull()
})

test('each acknowledged record that a new leader lacks is counted as lost, also if it is no longer drawn', async () => {
  const stage = await SimulatedStage.open(SEED)
  const { scene } = await stage.world.run(() => Playground.open(stage, 'acks'))
  const burst = (key: string) => Promise.all(Array.from({ length: 25 }, () => scene.sender.send(key)))
  const play = async () => {
    await burst('alice')
    await untilInSync(scene, 3)
    await scene.apply(1, 'cut')
    await burst('ben')
    await untilLeaderIsNot(scene, 1)
  }
  await stage.world.run(play, { maxMs: 60_000 })
  expect(scene.frame.producer).toMatchObject({ acknowledged: 50, lost: 25 })
})
