// `ottla user …`: users that are stored in the cluster. Those in the settings of brokers are not among them.

import { visible } from '../../../src/util/quote.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { credentials } from '../typed/credentials.ts'

export async function list(options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const users = await admin.listUsers()
    if (options.json) for (const user of users) await printJson(user)
    else if (users.length === 0) await print("No users are stored in the cluster. The brokers' settings may define users too.\n")
    else {
      const rows = users.map(({ name, mechanisms }) => [name, mechanisms.map(({ mechanism }) => mechanism).join(', ')])
      await print(table(['USER', 'LOGS IN BY'], rows))
    }
  })
}

/** @param text  NAME:SECRET, or NAME alone if the secret is in OTTLA_PASSWORD */
export async function add(text: string, options: ClientOptions): Promise<void> {
  const secret = process.env['OTTLA_PASSWORD']
  const { username: name, password } = credentials(text.includes(':') || secret === undefined ? text : `${text}:${secret}`)
  await withAdmin(options, async admin => {
    await admin.addUser({ name, password })
    if (options.json) await printJson({ user: name })
    else await print(`User ${visible(name)} can log in by SCRAM.\n`)
  })
}

export async function remove(name: string, options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    await admin.removeUser(name)
    if (options.json) await printJson({ user: name })
    else await print(`User ${visible(name)} can no longer log in. Open connections stay open.\n`)
  })
}
