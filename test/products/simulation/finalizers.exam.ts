// V8 collects garbage at real times, so a collection must change nothing in a run.
import http from 'node:http'
import { setTimeout as wait } from 'node:timers/promises'
import { queryObjects } from 'node:v8'
import { expect, test } from 'vitest'
import { play } from './play.ts'

/** `queryObjects` begins with a full collection. Finalizers run in later turns of the event loop. */
async function collect(): Promise<void> {
  queryObjects(class {})
  for (let turn = 0; turn < 10; turn++) await wait(0)
}

test('a collection does not close the connection of a response that the program has not read', () =>
  play(async ({ run, outside, sleep }) => {
    let isClosed = false
    run('shop', () => void http.createServer((_, response) => response.on('close', () => (isClosed = true)).write('a')).listen(3000))
    expect(await fetch('http://shop:3000').then(({ status }) => status)).toBe(200)
    await sleep(100)
    await outside(collect)
    await sleep(100)
    expect(isClosed).toBe(false)
  }))

test('an object is finalized only after its run', async () => {
  const finalized: number[] = []
  const registry = new FinalizationRegistry<number>(run => finalized.push(run))
  const register = (run: number) => registry.register({}, run)
  let runCount = 0
  await play(async ({ outside, sleep }) => {
    register(++runCount)
    await sleep(100)
    await outside(collect)
    expect(finalized).not.toContain(runCount)
  })
  await collect()
  await expect.poll(() => finalized).toHaveLength(runCount)
})
