// `ottla kafka-configs` for users, client ids and addresses: their quotas, and the SCRAM credentials of users.
// Differs from Kafka 4.3: one command may set both SCRAM mechanisms of a user, as it could with ZooKeeper.
import type { Admin } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { ToolError } from '../terminal/failure.ts'
import { print } from '../terminal/output.ts'

const KINDS = {
  users: { field: 'user', label: 'user-principal' },
  clients: { field: 'clientId', label: 'client-id' },
  ips: { field: 'ip', label: 'ip' },
} as const
export type ClientType = keyof typeof KINDS
export const CLIENT_TYPES = Object.keys(KINDS) as readonly ClientType[]

export interface ClientEntity {
  readonly type: ClientType
  /** '' for the default; undefined for all entities of the type. */
  readonly name: string | undefined
}

export interface Changes {
  readonly added: ReadonlyMap<string, string>
  readonly deleted: readonly string[]
}

type Quota = Awaited<ReturnType<Admin['quotas']['list']>>[number]
type Mechanism = 'scram-sha-256' | 'scram-sha-512'

const isScram = (key: string) => key === 'SCRAM-SHA-256' || key === 'SCRAM-SHA-512'

export async function alterClients(admin: Admin, entities: readonly ClientEntity[], changes: Changes): Promise<void> {
  const keys = [...changes.added.keys(), ...changes.deleted]
  if (!keys.some(isScram)) return alterQuotas(admin, entities, changes)
  if (!keys.every(isScram)) throw new ToolError('Cannot alter both quota and SCRAM credential configs simultaneously: use two commands')
  const { type, name } = entities[0]!
  if (entities.length > 1 || type !== 'users' || !name)
    throw new ToolError('SCRAM credentials belong to one user: give --entity-type users --entity-name NAME, and no other entity')
  const users = [...changes.added].map(([key, text]) => ({
    name,
    mechanisms: [key.toLowerCase() as Mechanism],
    ...credentialOf(key, text),
  }))
  for (const key of changes.deleted) await admin.removeUser(name, { mechanisms: [key.toLowerCase() as Mechanism] })
  for (const user of users) await admin.addUser(user)
}

/** As in Kafka, the password is all that follows `password=`. Messages do not quote it. */
function credentialOf(key: string, text: string): { password: string; iterations: number } {
  const [, count = '4096', password] = /^(?:iterations=(\d+),)?password=(.+)$/s.exec(text) ?? []
  if (password === undefined) throw new ToolError(`Invalid credential property ${key}: expected ${key}=[iterations=8192,password=SECRET]`)
  const iterations = Number(count)
  if (iterations < 4096) throw new ToolError(`Iterations ${iterations} is less than the minimum 4096 required for ${key}`)
  if (iterations > 16_384) throw new ToolError(`Iterations ${iterations} is more than the maximum 16384 for ${key}`)
  return { password, iterations }
}

async function alterQuotas(admin: Admin, entities: readonly ClientEntity[], { added, deleted }: Changes): Promise<void> {
  const quotas: Record<string, number | null> = Object.fromEntries(deleted.map(key => [key, null]))
  for (const [key, text] of added) {
    // The value of a mistyped SCRAM mechanism is a password.
    if (text.trim() === '' || !Number.isFinite(Number(text)))
      throw new ToolError(`Cannot parse quota configuration value for ${key}: expected a number`)
    quotas[key] = Number(text)
  }
  if (deleted.length > 0) {
    const [present] = await quotasOf(admin, entities)
    const absent = deleted.filter(key => present?.quotas[key] === undefined)
    if (absent.length > 0) throw new Error(`Invalid config(s): ${absent.join(',')}`)
  }
  await admin.alterClientQuotas([{ ...Object.fromEntries(entities.map(({ type, name }) => [KINDS[type].field, name || null])), quotas }])
}

export async function describeClients(admin: Admin, entities: readonly ClientEntity[]): Promise<void> {
  const lines = (await quotasOf(admin, entities)).map(quota => {
    const names = Object.values(KINDS).flatMap(({ field, label }) =>
      quota[field] === undefined ? [] : [quota[field] === null ? `the default ${label}` : `${label} '${quota[field]}'`],
    )
    const values = Object.entries(quota.quotas).map(([key, value]) => `${key}=${javaDouble(value)}`)
    return `Quota configs for ${names.join(', ')} are ${values.join(', ')}`
  })
  const { type, name } = entities[0]!
  const users = entities.length === 1 && type === 'users' && name !== '' ? await admin.listUsers() : []
  for (const user of users.filter(each => name === undefined || each.name === name)) {
    const credentials = user.mechanisms.map(({ mechanism, iterations }) => `${mechanism.toUpperCase()}=iterations=${iterations}`)
    lines.push(`SCRAM credential configs for user-principal '${user.name}' are ${credentials.join(', ')}`)
  }
  await print(lines.map(line => `${visible(line)}\n`).join(''))
}

/** Returns the quotas that have exactly these types of entities, and their names if these are given. */
async function quotasOf(admin: Admin, entities: readonly ClientEntity[]): Promise<Quota[]> {
  const fits = (quota: Quota, type: ClientType) => {
    const [wanted, name] = [entities.find(each => each.type === type), quota[KINDS[type].field]]
    if (wanted === undefined || name === undefined) return wanted === name
    return wanted.name === undefined || wanted.name === (name ?? '')
  }
  return (await admin.describeClientQuotas()).filter(quota => CLIENT_TYPES.every(type => fits(quota, type)))
}

/** Java prints 1024.0, 1.048576E7 and 5.0E-4. */
function javaDouble(value: number): string {
  const text = value >= 1e-3 && value < 1e7 ? String(value) : value.toExponential().replace(/e\+?/, 'E')
  return text.replace(/^\d+(?=E|$)/, '$&.0')
}
