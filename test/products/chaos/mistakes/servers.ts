// The real servers for the programs of examples/chaos that use `--proxy`. Each run has one of its own, on the loopback.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../../../free-ports.ts'
import { lastLines, run } from '../../../harness/process.ts'

export interface Server {
  /** The port in the manual. A run replaces it in all these texts. */
  readonly port: number
  /** A line for `sh` in an empty folder. */
  readonly start: string
  /** A line for `sh` that fails until the server is up. */
  readonly prepare: string
  readonly options: Readonly<Record<'proxy' | 'check' | 'reset', string>>
}

const START_MS = 180_000
const MYSQLD = `mysqld --no-defaults --user=${userInfo().username} --datadir="$PWD/data" --performance-schema=0 --skip-log-bin`
const MYSQL = 'mysql -h 127.0.0.1 -P 3399 -u root'

/** docs/develop/chaos-proxy.md shows these options. */
export const SERVERS = {
  redis: {
    port: 6399,
    start: 'exec redis-server --bind 127.0.0.1 --port 6399 --save ""',
    prepare: 'redis-cli -p 6399 ping',
    options: {
      proxy: 'REDIS_URL=redis://localhost:6399',
      check: 'redis-cli -p 6399 get orders',
      reset: 'redis-cli -p 6399 del orders offsets',
    },
  },
  mysql: {
    port: 3399,
    start: `${MYSQLD} --initialize-insecure && exec ${MYSQLD} --bind-address=127.0.0.1 --port=3399 --socket="$PWD/socket" --mysqlx=0`,
    prepare: `${MYSQL} -e "create database shop; create table shop.shipments (order_id bigint primary key)"`,
    options: {
      proxy: 'MYSQL_DSN=root@tcp(localhost:3399)/shop',
      check: `${MYSQL} -Ne "select * from shop.shipments"`,
      reset: `${MYSQL} -e "delete from shop.shipments"`,
    },
  },
  mongodb: {
    port: 27099,
    start: 'exec mongod --bind_ip 127.0.0.1 --port 27099 --nounixsocket --dbpath . --wiredTigerCacheSizeGB 0.25',
    prepare: 'mongoexport --port 27099 -d shop -c shipments',
    options: {
      proxy: 'MONGO_URL=mongodb://localhost:27099/shop?directConnection=true',
      check: 'mongoexport "$MONGO_URL" -c shipments',
      reset: 'for c in seen shipments; do mongoimport "$MONGO_URL" -c $c --drop </dev/null; done',
    },
  },
} satisfies Record<string, Server>

/** @param work  gets the options of `ottla chaos run` that lead to the server */
export async function withServer<T>(server: Server | undefined, work: (options: readonly string[]) => Promise<T>): Promise<T> {
  if (server === undefined) return work([])
  const [port, cwd] = [await freePort(), mkdtempSync(join(tmpdir(), 'ottla-server-'))]
  const here = (text: string) => text.replaceAll(String(server.port), String(port))
  const child = spawn('sh', ['-c', here(server.start)], { cwd })
  const exited = once(child, 'exit')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => (output = `${output}${chunk}`.slice(-2000)))
  try {
    for (const deadlineMs = performance.now() + START_MS; ; await sleep(500)) {
      const { code, stderr } = await run('sh', ['-c', here(server.prepare)], { expect: 'any' })
      if (code === 0) break
      if (child.exitCode !== null || performance.now() > deadlineMs) throw new Error(`no server: ${lastLines(`${output}\n${stderr}`)}`)
    }
    return await work(Object.entries(server.options).flatMap(([name, value]) => [`--${name}`, here(value)]))
  } finally {
    child.kill('SIGKILL')
    await exited
    rmSync(cwd, { recursive: true })
  }
}
