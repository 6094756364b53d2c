// Turns the options for the dependencies into plans, and refuses before anything runs what cannot work.
import { createHmac, randomBytes } from 'node:crypto'
import { percentDecoded } from '../../../src/env/real/http/client.ts'
import { refuseServed } from '../../../src/env/real/loopback.ts'
import { findPostgres } from '../../../src/env/real/processes/postgres-server.ts'
import type { HttpPlan } from '../../../src/products/chaos/dependencies/http-service.ts'
import type { PostgresPlan } from '../../../src/products/chaos/dependencies/postgres/databases.ts'
import { ADDRESS_PARTS } from '../../../src/products/chaos/dependencies/postgres/variables.ts'
import { hiding, hidingInData, parseServerAddress } from '../../../src/products/chaos/dependencies/tcp/address.ts'
import type { ProxyPlan } from '../../../src/products/chaos/dependencies/tcp/proxied-server.ts'
import { linesOf, type SampleLine } from '../../../src/products/chaos/program-run/traffic/sample.ts'
import { isLoopback } from '../../../src/util/address.ts'

import { UsageError, whole } from '../terminal/failure.ts'
import { warn } from '../terminal/output.ts'
import { fromFile } from './given-file.ts'
import { sqlFilesOf } from './sql-plan.ts'

export interface DependencyOptions {
  readonly postgres?: string | true
  readonly sql?: readonly string[]
  readonly migrate?: string
  readonly postgresEnv?: readonly string[]
  readonly disposableServer?: string
  readonly http?: readonly string[]
  readonly idempotencyKey?: readonly string[]
  readonly proxy?: readonly string[]
}

const SERVER_URL = 'postgres://postgres:secret@localhost:5433'
const OTHER_SERVER = `name a server that holds nothing of value, such as a new container: --disposable-server ${SERVER_URL}`
const NO_BINARIES = `--postgres needs the programs initdb and postgres. Install them, or add their folder to PATH:
  apt install postgresql
  dnf install postgresql-server
  brew install postgresql@17
  conda install -c conda-forge postgresql
Or ${OTHER_SERVER}`

/** @throws UsageError */
export async function postgresPlanOf({
  postgres,
  sql = [],
  postgresEnv = [],
  disposableServer,
}: DependencyOptions): Promise<PostgresPlan | undefined> {
  if (postgres === undefined) return undefined
  if (String(postgres).includes('://'))
    throw new UsageError(`--postgres starts a server of its own, and takes only a port. Or ${OTHER_SERVER}`)
  const port = postgres === true ? undefined : whole('--postgres', postgres, 1, 65_535)
  const variables = Object.fromEntries(postgresEnv.map(postgresVariable))
  const files = sqlFilesOf(sql, text => warn(`ottla: ${text}`))
  if (port !== undefined)
    await refuseServed(port).catch(({ code }: NodeJS.ErrnoException) => {
      const advice =
        code === 'EACCES'
          ? 'Choose port 1024 or higher'
          : 'The program would write to the server that listens there, so stop that server first'
      throw new UsageError(`--postgres: port ${port} cannot be used (${code}). ${advice}`)
    })
  return { server: disposableServer === undefined ? binaries() : loginOf(disposableServer), files, port, variables }
}

function binaries(): string {
  if (process.platform === 'win32') throw new UsageError(`On Windows, --postgres cannot start a server. Use WSL, or ${OTHER_SERVER}`)
  const folder = findPostgres()
  if (folder === undefined) throw new UsageError(NO_BINARIES)
  return folder
}

/** No message quotes the URL, which has a password. */
function loginOf(text: string): PostgresPlan['server'] {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || !/^postgres(ql)?:$/.test(url.protocol) || url.hostname === '' || url.hash !== '')
    throw new UsageError(`--disposable-server: expected a URL such as ${SERVER_URL}, with %-escapes for special characters in the password`)
  if (!/^(\?sslmode=(disable|allow|prefer))?$/.test(url.search))
    throw new UsageError('--disposable-server: the URL cannot have parameters. Ottla connects to this server without TLS')
  return {
    address: { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 5432) },
    user: percentDecoded(url.username) || 'postgres',
    password: percentDecoded(url.password) || (process.env['PGPASSWORD'] ?? ''),
    database: percentDecoded(url.pathname.slice(1)) || 'postgres',
  }
}

function postgresVariable(text: string): [string, string] {
  const [name, value = '{url}'] = variableOf('--postgres-env', text)
  const known = ADDRESS_PARTS.map(part => `{${part}}`)
  const used: string[] = value.match(/\{\w*\}/g) ?? []
  if (used.length === 0 || !used.every(part => known.includes(part)))
    throw new UsageError(`--postgres-env ${name}: expected a value with some of ${known.join(', ')}, and no other word in braces`)
  return [name, value]
}

function variableOf(option: string, text: string): [name: string, value: string | undefined] {
  const [, name, value] = /^([\w.-]+)(?:=(.+))?$/s.exec(text) ?? []
  if (name === undefined) throw new UsageError(`${option}: expected the name of a variable, or NAME=VALUE. Repeat ${option} for more`)
  return [name, value]
}

/** @throws UsageError */
export function httpPlansOf({ http = [], idempotencyKey: keyNames }: DependencyOptions, sample: readonly SampleLine[]): HttpPlan[] {
  if (keyNames && http.length === 0) throw new UsageError('--idempotency-key needs --http')
  const repeatedIds = sample.flatMap(linesOf).flatMap(({ otherIds }) => Object.entries(otherIds))
  const variables = http.map(text => variableOf('--http', text))
  if (new Map(variables).size < variables.length) throw new UsageError('--http names the same variable twice')
  return variables.map(([name, value]) => ({
    name,
    keyNames,
    repeatedIds,
    source: value === undefined ? responseOf('{}') : sourceOf(name, value),
  }))
}

function sourceOf(name: string, value: string): HttpPlan['source'] {
  if (!/:\/\/|^[\w.-]+:\d+/.test(value)) return fromFile('--http', value, responseOf)
  const url = /^https?:\/\//i.test(value) && URL.canParse(value) ? new URL(value) : undefined
  if (url === undefined || url.username !== '' || url.password !== '')
    throw new UsageError(`--http ${name}: expected a file, or the URL of a mock without a login, such as http://localhost:9000`)
  return url
}

function responseOf(text: string): HttpPlan['source'] {
  const type = /^\s*[[{]/.test(text) ? 'application/json' : /^\s*</.test(text) ? 'application/xml' : 'text/plain; charset=utf-8'
  return { body: Buffer.from(text), contentType: type }
}

/** Connects to no server, because `--reset` may start it. @throws UsageError */
export function proxyPlansOf({ proxy = [], http = [], postgresEnv = [] }: DependencyOptions): ProxyPlan[] {
  const names = [...proxy, ...http, ...postgresEnv].map(text => text.split('=')[0])
  return proxy.map(proxyOf).map(({ name, address }) => {
    if (names.indexOf(name) !== names.lastIndexOf(name)) throw new UsageError(`--proxy ${name}: the options name this variable twice`)
    if (!isLoopback(address.server.host))
      warn(
        `ottla: --proxy ${name}: ${address.server.host} is not a loopback address. The program writes to it, so it must be a test server`,
      )
    const key = randomBytes(16)
    return { name, address, checksumOf: bytes => createHmac('sha256', key).update(bytes).digest('hex').slice(0, 8) }
  })
}

function proxyOf(text: string): Pick<ProxyPlan, 'name' | 'address'> {
  const [, name, value] = /^([\w.-]+)=(.*)$/s.exec(text) ?? []
  if (name === undefined) throw new UsageError('--proxy: expected a variable and an address, such as REDIS_URL=redis://localhost:6399')
  const address = parseServerAddress(value!.trim())
  if (typeof address === 'string') throw new UsageError(`--proxy ${name}: ${address}`)
  return { name, address }
}

/** Returns a function that hides the passwords of `--proxy` in a text. Programs print their address, and commands repeat its password. */
export function passwordHider(options: DependencyOptions): (text: string) => string {
  return hiding(passwordsOf(options))
}

/** Results quote rows and records, in which a program may have stored an error with its address. */
export const withoutPasswords = <T>(data: T, options: DependencyOptions): T => hidingInData(passwordsOf(options))(data)

const passwordsOf = ({ proxy = [] }: DependencyOptions): string[] => proxy.flatMap(text => proxyOf(text).address.passwords)
