// Runs the nodes of one JVM: shim/Host.java writes a line of JSON for each operation. The nodes have real sockets, files and time.
// They share this process, because a process for each node would cost more than most tests.

import { generateKeyPair } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { inspect, promisify } from 'node:util'
import type { Interceptor } from '../../../src/broker/handler.ts'
import { parseConfig } from '../../../src/config/config.ts'
import type { Logger, LogLevel } from '../../../src/env/env.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { Node } from '../../../src/node/node.ts'
import type { Principal } from '../../../src/security/principal.ts'
import { VIEWS } from './views.ts'

interface Start {
  readonly config: Record<string, string>
  /** The user of all clients of a listener, by its name. See `principals` in shim/Security.java. */
  readonly principals: Record<string, Principal>
  /** The file for the node's log. */
  readonly log: string
}

interface Request {
  readonly id: number
  readonly operation: 'start' | 'stop' | 'delete' | 'rsaKey' | keyof typeof VIEWS
  readonly directory: string
  readonly argument: never
}

const LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error']

/** By data directory. A stopped node stays, because tests read its last state. */
const nodes = new Map<string, Node>()

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line) as Request
  serve(request).then(
    result => send({ id: request.id, result }),
    error => send({ id: request.id, error: String(error) }),
  )
}
process.exit()

async function serve({ operation, directory, argument }: Request): Promise<unknown> {
  const node = nodes.get(directory)
  if (operation === 'start') return start(directory, argument)
  if (operation === 'rsaKey') return rsaKey()
  if (operation === 'stop') return node?.close()
  if (operation === 'delete') {
    nodes.delete(directory)
    return rm(directory, { recursive: true, force: true })
  }
  if (node === undefined) throw new Error(`the node in ${directory} has not started`)
  return VIEWS[operation](node, argument)
}

async function start(directory: string, { config, principals, log }: Start): Promise<void> {
  const logger = fileLogger(log, `node ${config['node.id']}`)
  const ignored: string[] = []
  const node = await Node.open(realEnv({ logger }), {
    directory,
    config: parseConfig(config, { onUnknown: key => ignored.push(key) }),
    hasSharedThread: false,
    ...(Object.keys(principals).length > 0 && { intercept: asUsers(principals) }),
  })
  logger.log('info', 'ignored settings', { keys: ignored.join() })
  nodes.set(directory, node)
  void node.failed.then(error => send({ failure: `node ${node.nodeId} failed: ${error.stack}` }))
}

async function rsaKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: 2048 })
  return privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64')
}

function asUsers(principals: Start['principals']): Interceptor {
  return (handler, broker, request, context) => {
    context.session.principal = principals[context.session.listenerName]!
    return handler.handle(broker, request, context)
  }
}

function fileLogger(file: string, name: string): Logger {
  const threshold: { level: LogLevel } = { level: 'info' }
  return {
    threshold,
    log(level, event, fields) {
      if (LEVELS.indexOf(level) < LEVELS.indexOf(threshold.level)) return
      const text = JSON.stringify(fields, (_, value) => (value instanceof Error || typeof value === 'bigint' ? inspect(value) : value))
      appendFileSync(file, `${new Date().toISOString()} ${level} ${name}: ${event} ${text ?? ''}\n`)
    },
  }
}

function send(message: object): void {
  process.stdout.write(`${JSON.stringify(message)}\n`)
}
