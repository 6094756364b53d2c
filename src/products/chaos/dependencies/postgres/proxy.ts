// Serves one connection of the program. Whichever user, password and database it names, it gets the database of its experiment.
import type { Socket } from 'node:net'
import type { Random } from '../../../../env/env.ts'
import { dial } from '../../../../env/real/loopback.ts'
import type { DependencySetting, Watcher } from '../dependency.ts'
import { Conversation } from './conversation.ts'
import { type Login, PostgresError, Session } from './session.ts'
import { decodeGreeting, encode, errorMessage, type Message, MessageReader } from './wire.ts'

export interface ProxyOptions extends Pick<DependencySetting, 'idsIn'> {
  readonly random: Random
  readonly login: Login
  startTls(socket: Socket): Socket
  watch(cut: () => void): Watcher
}

const CONNECTION_FAILURE = '08006'

export function serveConnection(client: Socket, o: ProxyOptions): void {
  let bytes = Buffer.alloc(0)
  // An error also closes the socket.
  client
    .on('error', () => {})
    .on('data', function greet(chunk: Buffer) {
      bytes = Buffer.concat([bytes, chunk])
      const first = decodeGreeting(bytes)
      if (first === undefined) return
      const { greeting, rest } = first
      client.off('data', greet)
      if (greeting.kind === 'invalid') client.destroy()
      else if (greeting.kind === 'cancel')
        dial(o.login.address)
          .on('error', () => {})
          .on('close', () => client.destroy())
          .resume()
          .end(bytes)
      else if (greeting.kind === 'startup') {
        client.pause().unshift(rest)
        void connect(client, Object.fromEntries(greeting.parameters), o)
      } else {
        client.write(greeting.kind === 'tls' ? 'S' : 'N')
        serveConnection(greeting.kind === 'tls' ? o.startTls(client) : client, o)
      }
    })
}

async function connect(client: Socket, parameters: Record<string, string>, o: ProxyOptions): Promise<void> {
  const watcher = o.watch(() => client.destroy())
  const closed = new Promise<void>(resolve => client.on('close', () => resolve()))
  const conversation = new Conversation(watcher, o.idsIn)
  const fault = watcher.faultAt({ step: 'connect', subjects: [] })
  let server: Session | undefined
  try {
    if (fault?.type === 'error') throw new PostgresError(errorMessage('FATAL', fault.code, fault.text))
    server = await Session.open(o.random, o.login, parameters)
    client.write(encode(server.welcome))
    await Promise.race([passRequests(client, server, conversation), passResponses(server, client, conversation), closed])
  } catch (error) {
    // After the login, an error means that one side has closed its connection.
    const refusal = error instanceof PostgresError ? error.response : errorMessage('FATAL', CONNECTION_FAILURE, (error as Error).message)
    if (server === undefined) await send(client, [refusal])
  } finally {
    client.destroy()
    server?.close()
    conversation.end()
    watcher.close()
  }
}

async function passRequests(client: Socket, server: Session, conversation: Conversation): Promise<void> {
  const reader = new MessageReader()
  for await (const chunk of client) {
    const passed: Message[] = []
    for (const next of reader.push(chunk)) {
      let passing = conversation.fromClient(next)
      while ('type' in passing) {
        if (passing.type === 'cut') return
        await Promise.all([send(server.socket, passed.splice(0)), passing.until])
        if (client.destroyed) return
        passing = conversation.fromClient(next)
      }
      passed.push(...passing)
    }
    await send(server.socket, passed)
  }
}

async function passResponses(server: Session, client: Socket, conversation: Conversation): Promise<void> {
  for (;;) {
    const passed: Message[] = []
    for (const next of await server.read()) {
      const passing = conversation.fromServer(next)
      if ('type' in passing) return
      passed.push(...passing)
    }
    await send(client, passed)
  }
}

/** Resolves when the system has taken the bytes, so a slow reader slows the other side down. */
function send(socket: Socket, messages: readonly Message[]): Promise<void> {
  return new Promise(resolve => (messages.length === 0 ? resolve() : socket.write(encode(messages), () => resolve())))
}
