// Measures how Apache Kafka answers clients with few permissions (test/broker/access/table), and compares that with the committed answers.

import { readFileSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { ROOT } from '../../../../build/root.ts'
import { FrameReader } from '../../../../src/net/kafka/frames.ts'
import { CreateAcls } from '../../../../src/protocol/api/30-create-acls.ts'
import { decodeResponse, encodeRequest } from '../../../../src/protocol/message.ts'
import type { Api, RequestIn, ResponseOut } from '../../../../src/protocol/schema.ts'
import { allowOnly, answersTo } from '../../../broker/access/table/answers.ts'
import { QUESTIONS } from '../../../broker/access/table/questions.ts'

const FILE = join(ROOT, 'test/broker/access/table/answers-of-kafka.txt')

/** Settings with which the broker takes its ACLs from `comparePermissions`. */
export const WITH_ACLS = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found=true',
  'group.initial.rebalance.delay.ms=0',
]

/** Address of the client with few permissions. The broker and the administrator have 127.0.0.1. */
const OTHER_HOST = '127.0.0.3'

/** @returns whether the committed answers are Kafka's. With UPDATE=1 they are written anew */
export async function comparePermissions(port: number): Promise<boolean> {
  const [administrator, client] = await Promise.all([Client.open(port, '127.0.0.1'), Client.open(port, OTHER_HOST)])
  try {
    await administrator.ask(CreateAcls, 3, allowOnly('127.0.0.1'))
    const pause = () => new Promise<void>(resolve => setTimeout(resolve, 20))
    const answers = `${(await answersTo(QUESTIONS, { administrator, client, host: OTHER_HOST, pause })).join('\n')}\n`
    if (process.env['UPDATE'] === '1') writeFileSync(FILE, answers)
    const committed = readFileSync(FILE, 'utf8').split('\n')
    const changed = answers.split('\n').filter(line => !committed.includes(line))
    for (const line of changed) process.stdout.write(`Kafka now answers: ${line.trim()}\n`)
    process.stdout.write(`${QUESTIONS.length} questions with three sets of permissions, ${changed.length} answers changed\n`)
    return changed.length === 0
  } finally {
    administrator.close()
    client.close()
  }
}

/** A connection from a chosen address of this machine. */
class Client {
  readonly #socket: Socket
  readonly #frames = new FrameReader(100_000_000)
  #arrived: ((frame: Buffer) => void) | undefined
  #lost: ((error: Error) => void) | undefined
  #correlationId = 0

  static open(port: number, localAddress: string): Promise<Client> {
    return new Promise((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port, localAddress }, () => resolve(new Client(socket)))
      socket.once('error', reject)
    })
  }

  constructor(socket: Socket) {
    this.#socket = socket
    socket.on('data', (chunk: Buffer) => this.#frames.push(chunk, frame => this.#arrived?.(frame)))
    socket.on('close', () => this.#lost?.(new Error('the connection was closed')))
  }

  ask<A extends Api>(api: A, version: number, body: RequestIn<A>): Promise<ResponseOut<A>> {
    return new Promise((resolve, reject) => {
      this.#arrived = frame => resolve(decodeResponse(api, version, frame).body as ResponseOut<A>)
      this.#lost = reject
      for (const chunk of encodeRequest(api, version, ++this.#correlationId, 'permissions', body)) this.#socket.write(chunk)
    })
  }

  close(): void {
    this.#socket.destroy()
  }
}
