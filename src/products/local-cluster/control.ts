// Protocol between `ottla node …` and the parent of a local cluster: one line of JSON as request and one as answer,
// over a socket on 127.0.0.1. The port and a token are in cluster.json, which only its owner can read.
// `ottla stop` speaks it too, also to a process of `start --detach` (detached-files.ts).
import { connect, createServer, type Server, type Socket } from 'node:net'
import type { Place } from '../testing/faults/links.ts'
import { type DoorFault, type FaultArguments, isDoorFault } from '../testing/faults/table.ts'
import type { Running } from './cluster-file.ts'
import { isAlive } from './freeze.ts'

const ACTIONS = ['list', 'kill', 'stop', 'pause', 'resume', 'start', 'heal', 'add'] as const
export type Action = (typeof ACTIONS)[number] | DoorFault

export interface ControlRequest {
  readonly action: Action
  readonly nodes: readonly number[]
  /** The other side of a fault of the network. Default: all other nodes. */
  readonly others?: readonly Place[] | undefined
  readonly arguments?: FaultArguments | undefined
}

export interface ControlNode {
  readonly id: number
  readonly state: string
  readonly pid: number | null
  readonly port: number
  /** The faults of its disk and network. Missing if it has none. */
  readonly faults?: readonly string[]
}

/** An error message for the user, or the current state of the affected nodes. */
export type ControlAnswer = { readonly error: string } | { readonly nodes: readonly ControlNode[] }

const MOST_BYTES = 64 * 1024
/** Its answer is the exit code, and the end of the connection is that of the process. */
const SHUT_DOWN = 'shut down'
/** Another program may have the port by now, and never answer. */
const PROBE_TIMEOUT_MS = 10_000
/** Longest wait until the system has forgotten a process that has ended. Without an init process, it never does. */
const REAP_MS = 250

/**
 * Accepts requests until `close`. Closes connections that send a wrong token or no complete line.
 * @param stop  makes this process stop in order
 */
export async function serveControl(
  token: string,
  answer: (request: ControlRequest) => Promise<ControlAnswer>,
  stop: (cause: string) => void,
): Promise<{ readonly port: number; close(): void }> {
  const sockets = new Set<Socket>()
  const server: Server = createServer(socket => {
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
    socket.on('error', () => socket.destroy())
    onLine(socket, line => {
      const request = parsed(line)
      if (request?.token === token && request.action === SHUT_DOWN) {
        sockets.delete(socket)
        process.once('exit', exitCode => socket.write(`${JSON.stringify({ exitCode })}\n`))
        stop('ottla stop')
      } else if (request?.token !== token || !(ACTIONS.includes(request.action) || isDoorFault(request.action))) socket.destroy()
      else
        void answer(request).then(
          result => socket.end(`${JSON.stringify(result)}\n`),
          (error: Error) => socket.end(`${JSON.stringify({ error: error.message })}\n`),
        )
    })
  })
  await new Promise<void>((resolve, reject) => server.on('error', reject).listen(0, '127.0.0.1', resolve))
  return {
    port: (server.address() as { port: number }).port,
    close: () => {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/** @returns undefined if no process answers that knows the token, so the parent has ended */
export function askParent(running: Running, request: ControlRequest): Promise<ControlAnswer | undefined> {
  return exchange(running, request)
}

export async function isRunning(running: Running): Promise<boolean> {
  const answer = await exchange<ControlAnswer>(running, { action: 'list', nodes: [] }, PROBE_TIMEOUT_MS)
  return typeof answer === 'object' && answer !== null && ('nodes' in answer || 'error' in answer)
}

/**
 * Resolves when the process has ended, with its nodes.
 * @returns its exit code; undefined if it was killed, or does not know the request
 */
export async function shutDown(running: Running): Promise<number | undefined> {
  const answer = await exchange<{ readonly exitCode: number }>(running, { action: SHUT_DOWN })
  for (const until = Date.now() + REAP_MS; isAlive(running.pid) && Date.now() < until;) await new Promise(done => setTimeout(done, 5))
  return answer?.exitCode
}

/** Resolves when the other end has closed the connection. */
function exchange<Answer>({ controlPort, token }: Running, request: object, timeoutMs = 0): Promise<Answer | undefined> {
  return new Promise(resolve => {
    let answer: Answer | undefined
    const socket = connect(controlPort, '127.0.0.1', () => socket.write(`${JSON.stringify({ token, ...request })}\n`))
    socket.setTimeout(timeoutMs, () => socket.destroy())
    socket.on('error', () => {}).on('close', () => resolve(answer))
    onLine(socket, line => (answer = parsed(line)))
  })
}

function onLine(socket: Socket, take: (line: string) => void): void {
  let text = ''
  const data = (chunk: Buffer) => {
    text += chunk.toString()
    const end = text.indexOf('\n')
    if (end < 0 && text.length < MOST_BYTES) return
    socket.off('data', data)
    if (end < 0) socket.destroy()
    else take(text.slice(0, end))
  }
  socket.on('data', data)
}

function parsed(line: string) {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}
