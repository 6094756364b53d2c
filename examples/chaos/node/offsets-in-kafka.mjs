// Stores a row, and then commits its offset to Kafka. The fixed version stores both in one statement.
import { pool } from './database.mjs'
import { eachOrder, isRepaired } from './shop.mjs'

const WITH_OFFSET = `WITH advanced AS (
    INSERT INTO offsets VALUES ($2, $3) ON CONFLICT (part) DO UPDATE SET next_offset = $3 WHERE offsets.next_offset < $3 RETURNING 1
  ) INSERT INTO audit (order_id) SELECT $1 FROM advanced`

await eachOrder(async ({ partition, message }) => {
  const { id } = JSON.parse(String(message.value))
  if (isRepaired) await pool.query(WITH_OFFSET, [id, partition, Number(message.offset) + 1])
  else await pool.query('INSERT INTO audit (order_id) VALUES ($1)', [id])
})
