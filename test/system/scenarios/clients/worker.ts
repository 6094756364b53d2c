// One client in a library's program, which is replaced after a failure, and the record of its progress.
import { setTimeout as sleep } from 'node:timers/promises'
import type { AgentProcess } from '../../../harness/process.ts'
import type { Step, Worker } from './judge.ts'
import type { Client, ClientOptions } from './programs/protocol.ts'

type Identity = Pick<Worker, 'name' | 'role' | 'streams' | 'timeoutsMs'>

const RETRY_MS = 200

export class RunningWorker implements Worker {
  readonly name: string
  readonly role: Worker['role']
  readonly streams: readonly string[]
  readonly timeoutsMs: number
  readonly steps: Step[] = []
  readonly errors: { readonly timeMs: number; readonly what: string }[] = []
  stoppedMs: number | undefined
  /** For the next client. */
  options: ClientOptions
  readonly #agent: AgentProcess
  #clientCount = 0
  #lastCall = ''

  constructor(agent: AgentProcess, { name, role, streams, timeoutsMs }: Identity, options: ClientOptions) {
    this.name = name
    this.role = role
    this.streams = streams
    this.timeoutsMs = timeoutsMs
    this.#agent = agent
    this.options = options
  }

  get state(): string {
    return `its last call was ${this.#lastCall}, and its last error ${this.errors.at(-1)?.what ?? 'none'}`
  }

  /** Opens a client and calls `use`. If that returns or fails, it goes on with a new client, until `isOver`. */
  async run(isOver: () => boolean, use: (client: Client, clientId: string) => Promise<void>): Promise<void> {
    while (!isOver()) {
      const name = `${this.name}-${++this.#clientCount}`
      const call = <T>(op: string, fields?: object) => this.#call(op, { name, ...fields }) as Promise<T>
      const client: Client = {
        send: request => call('send', request),
        poll: () => call('poll'),
        begin: () => call('begin'),
        sendOffsets: () => call('sendOffsets'),
        commit: () => call('commit'),
        abort: () => call('abort'),
        close: () => call('close'),
      }
      // `#call` has noted the errors.
      await call('open', this.options)
        .then(() => use(client, name))
        .catch(() => sleep(RETRY_MS))
      // A consumer must have left its group before the next one joins.
      const closed = client.close().catch(() => {})
      if (this.role !== 'producer') await closed
    }
  }

  /** Notes that the worker has got to a record. @param id  a stream and a number, such as `serial-0#17` */
  reach(id: string): void {
    const [stream, number] = id.split('#') as [string, string]
    this.steps.push({ stream, number: Number(number), timeMs: Date.now() })
  }

  async #call(op: string, fields: object): Promise<unknown> {
    this.#lastCall = op
    try {
      return await this.#agent.call(op, fields)
    } catch (error) {
      this.errors.push({ timeMs: Date.now(), what: `${op}: ${(error as Error).message.slice(0, 400)}` })
      throw error
    }
  }
}
