// `ottla quota …`

import type { Admin } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { UsageError } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { sizeOption } from '../typed/quantity.ts'

export interface QuotaOptions extends ClientOptions {
  readonly user?: string
  readonly clientId?: string
  readonly ip?: string
  readonly produce?: string
  readonly consume?: string
  readonly cpu?: string
  readonly partitions?: string
  readonly connections?: string
}

type Quota = Awaited<ReturnType<Admin['quotas']['list']>>[number]
type Target = Omit<Quota, 'quotas'>

/** Options with their quota in Kafka, and how it is shown. */
const QUOTAS = {
  produce: { key: 'producer_byte_rate', unit: ' bytes/s' },
  consume: { key: 'consumer_byte_rate', unit: ' bytes/s' },
  cpu: { key: 'request_percentage', unit: '%' },
  partitions: { key: 'controller_mutation_rate', unit: '/s' },
  connections: { key: 'connection_creation_rate', unit: '/s' },
} as const
const NAMES = Object.keys(QUOTAS) as (keyof typeof QUOTAS)[]

export async function list(options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const found = await admin.describeClientQuotas()
    if (options.json) for (const quota of found) await printJson(quota)
    else if (found.length === 0) await print('There are no quotas.\n')
    else await print(table(['CLIENTS', 'QUOTAS'], found.map(quota => [nameOf(quota), shown(quota)]).sort()))
  })
}

export async function set(options: QuotaOptions): Promise<void> {
  const target = targetOf(options)
  const quotas = Object.fromEntries(
    NAMES.filter(name => options[name] !== undefined).map(name => [QUOTAS[name].key, amountOf(name, options[name]!)]),
  )
  if (Object.keys(quotas).length === 0) throw new UsageError(`specify a quota: ${NAMES.map(name => `--${name}`).join(', ')}`)
  await withAdmin(loginOf(options), async admin => {
    await admin.alterClientQuotas([{ ...target, quotas }])
    if (options.json) await printJson({ ...target, quotas })
    else await print(`${visible(nameOf(target))}: ${shown({ quotas })}\n`)
  })
}

/** Removes all quotas of the given clients. */
export async function remove(options: QuotaOptions): Promise<void> {
  const target = targetOf(options)
  await withAdmin(loginOf(options), async admin => {
    const found = (await admin.describeClientQuotas()).find(quota => nameOf(quota) === nameOf(target))
    if (found === undefined) throw new Error(`${visible(nameOf(target))} has no quotas. To list all: ottla quota list`)
    const quotas = Object.fromEntries(Object.keys(found.quotas).map(key => [key, null]))
    await admin.alterClientQuotas([{ ...target, quotas }])
    if (options.json) await printJson(found)
    else await print(`${visible(nameOf(target))} has no quotas any more.\n`)
  })
}

/** `--user` names the clients here, so only the environment says who logs in. */
function loginOf({ user: _, ...options }: QuotaOptions): ClientOptions {
  const user = process.env['OTTLA_USER']
  return user ? { ...options, user } : options
}

function amountOf(name: keyof typeof QUOTAS, text: string): number {
  if (name === 'produce' || name === 'consume') return sizeOption(`--${name}`, text)
  const value = Number(text.replace(/%$/, ''))
  if (!(value > 0)) throw new UsageError(`--${name} is '${text}': expected a number above 0`)
  return value
}

function targetOf({ user, clientId, ip }: QuotaOptions): Target {
  if (ip !== undefined && (user !== undefined || clientId !== undefined))
    throw new UsageError('--ip cannot be combined with --user or --client-id')
  if (ip === undefined && user === undefined && clientId === undefined)
    throw new UsageError('specify the clients: --user, --client-id or --ip')
  const each = (name: string) => (name === '*' ? null : name)
  return {
    ...(user === undefined ? {} : { user: each(user) }),
    ...(clientId === undefined ? {} : { clientId: each(clientId) }),
    ...(ip === undefined ? {} : { ip: each(ip) }),
  }
}

function nameOf({ user, clientId, ip }: Target): string {
  const part = (kind: string, name: string | null | undefined) =>
    name === undefined ? [] : [name === null ? `every ${kind}` : `${kind} ${name}`]
  return [...part('user', user), ...part('client id', clientId), ...part('address', ip)].join(', ')
}

function shown({ quotas }: Pick<Quota, 'quotas'>): string {
  const place = (key: string) => NAMES.findIndex(each => QUOTAS[each].key === key)
  return Object.entries(quotas)
    .sort(([a], [b]) => place(a) - place(b))
    .map(([key, value]) => {
      const name = NAMES.find(each => QUOTAS[each].key === key)
      return name === undefined ? `${key} ${value}` : `${name} ${value}${QUOTAS[name].unit}`
    })
    .join(', ')
}
