// Serves one connection of the program. Whichever user, password and database it names, it gets the database of its experiment.
import type { Socket } from 'node:net'
import type { Random } from '../../../../env/env.ts'
import { dial } from '../../../../env/real/loopback.ts'
import type { Watcher } from '../dependency.ts'
import { Conversation, type ConversationOptions } from './conversation.ts'
import { type Login, PostgresError, Session } from './session.ts'
import { decodeGreeting, encode, errorMessage, isTls, type Message, MessageReader, negotiationOf, type Startup } from './wire.ts'

export interface ProxyOptions extends ConversationOptions {
  readonly random: Random
  readonly login: Login
  startTls(socket: Socket): Socket
  watch(cut: () => void): Watcher
  /** The response to a CREATE waits for it, so that the first write to a new table is reported. */
  watchNewTables(): Promise<void>
}

const CONNECTION_FAILURE = '08006'

export function serveConnection(client: Socket, o: ProxyOptions): void {
  let bytes = Buffer.alloc(0)
  // An error also closes the socket.
  client
    .on('error', () => {})
    .on('data', function greet(chunk: Buffer) {
      bytes = Buffer.concat([bytes, chunk])
      if (isTls(bytes)) {
        client.off('data', greet).pause().unshift(bytes)
        return serveConnection(o.startTls(client), o)
      }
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
        void connect(client, greeting, o)
      } else {
        client.write(greeting.kind === 'tls' ? 'S' : 'N')
        serveConnection(greeting.kind === 'tls' ? o.startTls(client) : client, o)
      }
    })
}

async function connect(client: Socket, startup: Startup, o: ProxyOptions): Promise<void> {
  const watcher = o.watch(() => client.destroy())
  const closed = new Promise<void>(resolve => client.on('close', () => resolve()))
  const conversation = new Conversation(watcher, o)
  const fault = watcher.faultAt({ step: 'connect', subjects: [] })
  let server: Session | undefined
  let responses: Promise<void> | undefined
  try {
    if (fault?.type === 'error') throw new PostgresError(errorMessage('FATAL', fault.code, fault.text))
    server = await Session.open(o.random, o.login, Object.fromEntries(startup.parameters))
    client.write(encode([...negotiationOf(startup), ...server.welcome]))
    responses = passResponses(server, client, conversation, o)
    await Promise.race([passRequests(client, server, conversation), responses, closed])
  } catch (error) {
    // After the login, an error means that one side has closed its connection.
    const refusal = error instanceof PostgresError ? error.response : errorMessage('FATAL', CONNECTION_FAILURE, (error as Error).message)
    if (server === undefined) await send(client, [refusal])
  } finally {
    client.destroy()
    conversation.endClient()
    watcher.close()
    server?.socket.end()
    await responses?.catch(() => {})
    server?.close()
    conversation.endServer()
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

async function passResponses(server: Session, client: Socket, conversation: Conversation, o: ProxyOptions): Promise<void> {
  for (;;) {
    const passed: Message[] = []
    for (const next of await server.read()) {
      const passing = conversation.fromServer(next)
      if ('type' in passing) {
        client.destroy()
        conversation.endClient()
      } else passed.push(...passing)
    }
    if (conversation.takeCreation()) await o.watchNewTables()
    await send(client, passed)
  }
}

/** Resolves when the system has taken the bytes, so a slow reader slows the other side down. */
function send(socket: Socket, messages: readonly Message[]): Promise<void> {
  return new Promise(resolve => (messages.length === 0 || !socket.writable ? resolve() : socket.write(encode(messages), () => resolve())))
}
