// The check for a duplicate is safe against kills. It is not safe against a member that is paused after it for longer than its session.
import { Kafka } from 'kafkajs'
import { simulationTest } from 'ottla/simulation'
import { connectPostgres, consumeOrders, isRepaired, OPTIONS, sendOrders } from './shop.mjs'

function startPoints(brokers, url) {
  const pool = connectPostgres(url)
  return consumeOrders(new Kafka({ brokers }), 'points', {
    async eachMessage({ message }) {
      const { id } = JSON.parse(message.value)
      if (isRepaired) return pool.query('INSERT INTO points VALUES ($1) ON CONFLICT DO NOTHING', [id])
      const { rows } = await pool.query('SELECT FROM points WHERE order_id = $1', [id])
      if (rows.length === 0) await pool.query('INSERT INTO points VALUES ($1)', [id])
    },
  })
}

simulationTest('each order earns points once', OPTIONS, async ({ run, postgres, kafka, sleep, expect }) => {
  const db = await postgres()
  await db.query(`CREATE TABLE points (order_id int ${isRepaired ? 'UNIQUE' : ''})`)
  await kafka.createTopic({ name: 'orders' })
  run('points', () => startPoints(kafka.brokers, db.url), { copies: 2 })
  await sendOrders({ kafka, sleep })
  await expect(kafka).toHaveLag('points', 0)
  await sleep(1000)
  const { rows } = await db.query('SELECT order_id FROM points')
  expect(
    rows.map(row => row.order_id),
    'Orders with points',
  ).toHaveNoDuplicates()
})
