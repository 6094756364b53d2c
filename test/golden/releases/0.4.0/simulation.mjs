// A simulation test of a correct program, as it could be written for 0.4.0. Its file of failed runs has the steps that 0.4.0 added.
import { simulationTest } from 'ottla/simulation'

const IDS = [1, 2, 3, 4, 5, 6]

simulationTest('a service with a database charges and stores each order', { nodes: 1, seeds: 3, cores: 1 }, async ({ run, serve, postgres, sleep, expect }) => {
  const database = await postgres()
  await database.query('create table orders (id int primary key)')
  const charged = new Set()
  serve('payments', request => (charged.add(Number(new URL(request.url).pathname.slice(1))), new Response('charged')))
  run('shop', './simulated-program.mjs', { copies: 2, env: { DATABASE_URL: database.url } })
  const order = id => fetch(`http://shop:3000/${id}`, { method: 'POST' }).then(({ ok }) => ok, () => false)
  for (const id of IDS) while (!(await order(id))) await sleep(500)
  expect((await database.query('select id from orders order by id')).rows.map(({ id }) => id)).toEqual(IDS)
  expect([...charged].sort()).toEqual(IDS)
})
