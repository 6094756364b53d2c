// The common part of the programs for Node (../protocol.ts).
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Client, ClientOptions, PolledRecord, SendRequest } from '../protocol.ts'

type NodeClient = Client & { open(): Promise<void> }
type NamedOptions = ClientOptions & { readonly name: string }
type Request = NamedOptions & SendRequest & { readonly id: number; readonly op: keyof NodeClient }

/** Loads the library that the arguments name: a folder, and a package as seen from there. */
export const loadLibrary = <T>(): T => createRequire(join(process.argv[2]!, 'package.json'))(process.argv[3]!) as T

export async function serve(create: (options: NamedOptions) => NodeClient): Promise<void> {
  const clients = new Map<string, NodeClient>()
  const perform = async (request: Request) => {
    if (request.op === 'open') clients.set(request.name, create(request))
    return clients.get(request.name)![request.op](request)
  }
  // Libraries throw in their background work too. That must not end the other clients of this process.
  process.on('uncaughtException', error => console.error(error))
  for await (const line of createInterface({ input: process.stdin })) {
    const request: Request = JSON.parse(line)
    const respond = (response: object) => process.stdout.write(`${JSON.stringify({ id: request.id, ...response })}\n`)
    perform(request).then(
      result => respond({ result: request.op === 'send' || request.op === 'poll' ? result : null }),
      error => respond({ error: describe(error) }),
    )
  }
  process.exit()
}

/** The offset after the last record of each partition. */
export const nextOffsets = (records: readonly PolledRecord[]): { partition: number; offset: number }[] => [
  ...new Map(records.map(({ partition, offset }) => [partition, { partition, offset: offset + 1 }])).values(),
]

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const cause = error.cause ?? (error as { errors?: unknown[] }).errors?.at(-1)
  return `${error.name}: ${error.message}${cause === undefined ? '' : ` (${describe(cause)})`}`
}
