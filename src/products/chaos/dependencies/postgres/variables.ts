// The environment variables by which a program finds its database. Pure.
import type { Address } from '../../../../util/address.ts'
import type { Login } from './session.ts'

/** The words that may stand in braces in the value of a variable. */
export const ADDRESS_PARTS = ['url', 'host', 'port', 'database', 'user', 'password'] as const

const USUAL = {
  DATABASE_URL: '{url}',
  PGHOST: '{host}',
  PGPORT: '{port}',
  PGDATABASE: '{database}',
  PGUSER: '{user}',
  PGPASSWORD: '{password}',
  SPRING_DATASOURCE_URL: 'jdbc:postgresql://{host}:{port}/{database}',
  SPRING_DATASOURCE_USERNAME: '{user}',
  SPRING_DATASOURCE_PASSWORD: '{password}',
}
/** The first two would lead libpq to another server. The others demand a login or a certificate that the proxy lacks. */
const REMOVED = [
  'PGHOSTADDR',
  'PGSERVICE',
  'PGSSLMODE',
  'PGSSLROOTCERT',
  'PGSSLNEGOTIATION',
  'PGCHANNELBINDING',
  'PGREQUIREAUTH',
  'PGGSSENCMODE',
]
/** The proxy asks for none, and the true one stays within Ottla. */
const PASSWORD = 'ottla'

/** @param named  more variables, whose values have `ADDRESS_PARTS` */
export function postgresVariables(
  { host, port }: Address,
  { user, database }: Login,
  named: Readonly<Record<string, string>>,
): Record<string, string | undefined> {
  const url = `postgresql://${user}:${PASSWORD}@${host}:${port}/${database}`
  const parts = { url, host, port: String(port), database, user, password: PASSWORD }
  const filled = (value: string) => ADDRESS_PARTS.reduce((text, part) => text.replaceAll(`{${part}}`, parts[part]), value)
  return Object.fromEntries([
    ...REMOVED.map(name => [name, undefined]),
    ...Object.entries({ ...USUAL, ...named }).map(([name, value]) => [name, filled(value)]),
  ])
}
