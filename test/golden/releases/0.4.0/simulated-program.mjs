// A program of simulation.mjs: a service that charges an order, stores it, and only then responds. Its callers repeat a failed request.
import { createServer } from 'node:http'
import pg from 'pg'

async function accept(id) {
  const charge = await fetch(`http://payments/${id}`, { method: 'POST' })
  if (!charge.ok) throw new Error(await charge.text())
  const client = new pg.Client({ connectionString: process.env.DATABASE_URL }).on('error', () => {})
  await client.connect()
  try {
    await client.query('begin')
    await client.query('insert into orders values ($1) on conflict do nothing', [id])
    await client.query('commit')
  } finally {
    await client.end()
  }
}

createServer(async (request, response) => {
  response.statusCode = await accept(Number(request.url.slice(1))).then(() => 201, () => 503)
  response.end()
}).listen(3000)
