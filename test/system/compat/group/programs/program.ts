// Common code of the group programs. The only argument is a JSON object with the instructions, and the results are lines of JSON on stdout.
// `op: 'member'` consumes as a group member until SIGTERM, and then leaves the group. `op: 'producer'` produces until SIGTERM, and ends
// when all records are acknowledged. All other operations print one line and end. The programs in Go and Python use the same format.
import { createRequire } from 'node:module'
import { join } from 'node:path'

export interface Orders {
  readonly op: 'member' | 'producer' | keyof GroupTool
  readonly bootstrap: string
  /** Directory that contains node_modules. */
  readonly packages: string
  readonly group: string
  readonly topic: string
  readonly sessionMs: number
  /** group.instance.id */
  readonly instance?: string
  /** Kafka's name of the assignor. Default: the client's own choice. */
  readonly assignor?: string
  /** Only kafkajs: the client commits by itself at this interval. Default: the program commits after each batch. */
  readonly autoCommitMs?: number
  /** Number of keys of a producer, which take turns. */
  readonly keys?: number
  readonly paceMs?: number
  /** Offsets by partition, for `alter`. */
  readonly offsets?: Readonly<Record<string, number>>
}

/** Operations of administrators. An operation is missing if the client does not have it. */
export interface GroupTool {
  groups?(): Promise<string[]>
  describe?(): Promise<{ state: string; members: number }>
  /** Returns the committed offsets by partition. Partitions without one are left out. */
  committed?(): Promise<Record<string, number>>
  alter?(): Promise<unknown>
  deleteOffsets?(): Promise<unknown>
  delete?(): Promise<unknown>
  lag?(): Promise<Record<string, number>>
}

export type Saying =
  /** `whole`: the member now owns exactly these partitions. Otherwise they are added to those it owns. */
  | { readonly event: 'assigned'; readonly partitions: readonly number[]; readonly whole?: boolean }
  /** Without `partitions`, all of them were revoked. */
  | { readonly event: 'revoked'; readonly partitions?: readonly number[] }
  | { readonly event: 'record'; readonly partition: number; readonly offset: number }
  | { readonly event: 'committed'; readonly partition: number; readonly offset: number }
  | { readonly event: 'acked'; readonly sequence: number; readonly partition?: number; readonly offset?: number }
  /** The client gave up the record. */
  | { readonly event: 'refused'; readonly sequence: number; readonly reason: string }

export const orders = JSON.parse(process.argv[2]!) as Orders

/** Adds the time here, because the pipes of several processes are read in any order. */
export function say(saying: Saying): void {
  process.stdout.write(`${JSON.stringify({ at: Date.now(), ...saying })}\n`)
}

/** Loads a package from the cache. This repository does not have its types. */
export function load<T>(name: string): T {
  return createRequire(join(orders.packages, 'package.json'))(name) as T
}

/** The addresses of the brokers as a list. */
export const brokers: string[] = orders.bootstrap.split(',')

export interface NumberedRecord {
  readonly sequence: number
  readonly key: string
  readonly value: string
}

function numbered(sequence: number): NumberedRecord {
  return { sequence, key: `key-${sequence % orders.keys!}`, value: String(sequence) }
}

const sleep = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

/**
 * Sends one record at a time and waits for its answer. For clients that have problems with several records in flight.
 * @returns a function that stops it
 */
export function produceInTurn(send: (record: NumberedRecord) => Promise<unknown>): () => Promise<void> {
  let running = true
  const begin = Date.now()
  const loop = (async () => {
    for (let sequence = 0; running; sequence++) {
      await sleep(begin + sequence * orders.paceMs! - Date.now())
      try {
        await send(numbered(sequence))
        say({ event: 'acked', sequence })
      } catch (error) {
        say({ event: 'refused', sequence, reason: errorText(error) })
      }
    }
  })()
  loop.catch(fail)
  return async () => {
    running = false
    await loop
  }
}

/** Largest number of records in flight that every client accepts without waiting. */
const MOST_UNDER_WAY = 500

/**
 * Sends records at a fixed rate without waiting for the answers.
 * @returns a function that stops it, and resolves when all records are answered
 */
export function produceAtOnce(send: (record: NumberedRecord) => Promise<{ partition: number; offset: number }>): () => Promise<void> {
  let running = true
  const underWay = new Set<Promise<void>>()
  const loop = (async () => {
    for (let next = 0; running; ) {
      if (underWay.size < MOST_UNDER_WAY) {
        const record = numbered(next++)
        const sent = send(record)
          .then(
            ({ partition, offset }) => say({ event: 'acked', sequence: record.sequence, partition, offset }),
            error => say({ event: 'refused', sequence: record.sequence, reason: errorText(error) }),
          )
          .finally(() => underWay.delete(sent))
        underWay.add(sent)
      }
      await sleep(orders.paceMs!)
    }
    await Promise.all(underWay)
  })()
  loop.catch(fail)
  return async () => {
    running = false
    await loop
  }
}

/** Runs the requested operation. `member` and `producer` return a function that ends them. */
export async function serve(
  member: () => Promise<() => Promise<void>>,
  tool: () => Promise<GroupTool>,
  producer: () => Promise<() => Promise<void>>,
): Promise<void> {
  if (orders.op === 'member' || orders.op === 'producer') {
    let leave: Promise<() => Promise<void>> | undefined
    process.on('SIGTERM', () => void leave?.then(stop => stop()).then(() => process.exit(0), fail))
    leave = orders.op === 'member' ? member() : producer()
    await leave.catch(fail)
    return
  }
  try {
    const operation = (await tool())[orders.op]
    if (operation === undefined) throw new Error(`this client has no operation '${orders.op}'`)
    process.stdout.write(`${JSON.stringify({ result: (await operation()) ?? null })}\n`, () => process.exit(0))
  } catch (error) {
    fail(error)
  }
}

/** Formats an error with its causes on one line. Not every client throws instances of Error. */
function errorText(error: unknown): string {
  const causes: string[] = []
  for (let e: unknown = error, depth = 0; typeof e === 'object' && e !== null && depth < 5; depth++) {
    const { message, cause, errors, groups } = e as {
      message?: string
      cause?: unknown
      errors?: unknown[]
      groups?: { error?: unknown }[]
    }
    if (message !== undefined && !causes.includes(message)) causes.push(message)
    e = cause ?? errors?.[0] ?? groups?.[0]?.error
  }
  return causes.join(': ') || String(error)
}

export function fail(error: unknown): void {
  process.stdout.write(`${JSON.stringify({ error: errorText(error) })}\n`, () => process.exit(1))
}
