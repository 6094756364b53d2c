// Simulation tests of correct programs, as they could be written for 0.5.0. That release added no fault and no step. Its file of failed
// runs has link faults that overlap, and a pause that a matcher waits for.
import { simulationTest } from 'ottla/simulation'

const IDS = [1, 2, 3, 4, 5, 6]

simulationTest('a program bills each order in its own time zone', { seeds: 3, cores: 1 }, async ({ run, kafka, sleep, expect }) => {
  const hours = new Map()
  await kafka.createTopic({ name: 'orders', partitions: 2 })
  run('billing', './simulated-program.mjs', { copies: 2, argument: hours, env: { TZ: 'Asia/Tokyo' } })
  for (const id of IDS) await kafka.send('orders', { id, timeMs: id * 3_600_000 }, { key: String(id) }), await sleep(500)
  await expect(kafka).toHaveLag('billing', 0)
  expect(IDS.map(id => hours.get(id))).toEqual(IDS.map(id => id + 9))
})

const WITHOUT_FAULTS = { nodes: 1, seeds: 1, cores: 1, faults: [] }

simulationTest('a sleep ends with a process that never comes back', WITHOUT_FAULTS, async ({ run, kafka, fault, sleep, expect }) => {
  const steps = []
  run('sleeper', async () => {
    steps.push('started')
    await sleep(5000)
    steps.push('woke')
  })
  await kafka.until(() => steps.length > 0)
  await fault({ type: 'kill', target: 'sleeper-1', ms: Infinity })
  await sleep(10_000)
  expect(steps).toEqual(['started'])
})
