// Keeps one connection for its whole life. When that breaks, each order becomes a dead letter.
import { pool } from './database.mjs'
import { eachOrder, isRepaired, producer } from './shop.mjs'

// Advice: take a connection from a pool for each record, so that a broken one is replaced
const database = isRepaired ? pool : await pool.connect()
await producer.connect()
await eachOrder(async ({ message: { value } }) => {
  try {
    await database.query('INSERT INTO stock_moves VALUES ($1) ON CONFLICT DO NOTHING', [JSON.parse(String(value)).id])
  } catch {
    await producer.send({ topic: 'orders-dlt', messages: [{ value }] })
  }
})
