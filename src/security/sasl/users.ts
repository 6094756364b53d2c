// Users with their secrets as text: `alice:secret,bob:geheim`, or a JSON object when a secret contains a comma. In a file, each line has
// one user. Blanks around a name or a secret do not count, except in JSON. Messages about mistakes never quote the text.

type Users = ReadonlyMap<string, string>

/** @returns the users, or the reason why the text cannot be read */
export function parseUsers(text: string): Users | string {
  const given = text.trim()
  return given.startsWith('{') ? usersInJson(given) : usersIn(given.split(given.includes('\n') ? '\n' : ','))
}

/** As `parseUsers`, for a file: a secret may contain commas, and lines that begin with # are comments. */
export function parseUsersFile(text: string): Users | string {
  const given = text.trim()
  return given.startsWith('{') ? usersInJson(given) : usersIn(given.split(/\r\n?|\n/).filter(line => !line.trimStart().startsWith('#')))
}

export function whyNoUsers(text: string): string | undefined {
  const users = parseUsers(text)
  return typeof users === 'string' ? users : undefined
}

function usersIn(entries: readonly string[]): Users | string {
  const users: [string, string][] = []
  for (const [i, entry] of entries.map(each => each.trim()).entries()) {
    if (entry === '') continue
    const colon = entry.indexOf(':')
    if (colon === -1) return `Entry ${i + 1} has no colon: expected NAME:SECRET`
    users.push([entry.slice(0, colon).trim(), entry.slice(colon + 1).trim()])
  }
  return checked(users)
}

function usersInJson(text: string): Users | string {
  try {
    return checked(Object.entries(JSON.parse(text)))
  } catch {
    return 'It begins like a JSON object, but is not valid JSON'
  }
}

function checked(entries: readonly (readonly [string, unknown])[]): Users | string {
  const users = new Map<string, string>()
  for (const [i, [name, secret]] of entries.entries()) {
    if (name === '') return `Entry ${i + 1} has no name`
    if (typeof secret !== 'string' || secret === '') return `User ${name} has no secret`
    if (`${name}${secret}`.includes('\0')) return `Entry ${i + 1} contains a zero byte`
    if (users.has(name)) return `User ${name} is listed twice`
    users.set(name, secret)
  }
  return users
}
