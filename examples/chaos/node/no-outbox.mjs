// An HTTP service that stores an order, and then writes it to Kafka.
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { pool } from './database.mjs'
import { isRepaired, producer } from './shop.mjs'

const MOVE = 'INSERT INTO stock_moves VALUES ($1)'

/** @param {string} value */
async function accept(value) {
  const { id } = JSON.parse(value)
  // Advice: store the record in an outbox table in the same transaction,
  if (isRepaired) return pool.query(`WITH moved AS (${MOVE}) INSERT INTO outbox (payload) VALUES ($2)`, [id, value])
  await pool.query(MOVE, [id])
  return producer.send({ topic: 'orders', messages: [{ value }] })
}

// Advice: and send it from there until it is acknowledged
async function relay() {
  const { rows } = await pool.query('SELECT id, payload FROM outbox ORDER BY id')
  for (const { id, payload } of rows) {
    await producer.send({ topic: 'orders', messages: [{ value: payload }] })
    await pool.query('DELETE FROM outbox WHERE id = $1', [id])
  }
}

await producer.connect()
createServer(async (request, response) => {
  const status = await text(request)
    .then(accept)
    .then(
      () => 200,
      () => 500,
    )
  response.writeHead(status).end()
}).listen(Number(process.env['CHECKOUT_PORT']), '127.0.0.1')

while (isRepaired)
  await relay()
    .catch(console.error)
    .then(() => sleep(200))
