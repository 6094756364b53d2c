// A server of the user's, such as Redis, MySQL or MongoDB, behind a proxy that knows no protocol and changes no byte.
// The proxy cannot see results, nor tell a read from a write. The results come from `--check`, or from the program's other places.
import type { Socket } from 'node:net'
import { dial, type LoopbackServer, serveSockets } from '../../../../env/real/loopback.ts'
import type { StateWrite } from '../../state/state.ts'
import type { Dependency, DependencySetting, Watcher } from '../dependency.ts'
import type { ServerAddress } from './address.ts'
import { operationOf, type ProxiedRequest, type RequestEnd, Requests, type RequestsOptions, tracesOf } from './requests.ts'

export interface ProxyPlan extends Pick<RequestsOptions, 'checksumOf'> {
  /** The variable that gets the address. */
  readonly name: string
  readonly address: ServerAddress
}

/** One connection of the program, with its connection to the server. */
interface Link {
  readonly client: Socket
  readonly server: Socket
  readonly watcher: Watcher
  readonly requests: Requests
  /** The requests that have reached the server, and have no response yet. */
  readonly waiting: ProxiedRequest[]
  /** True if a fault has ended it. */
  isCut: boolean
}

const MOST_WRITES = 500_000
/** A protocol may have no responses at all. Beyond this number, the oldest request counts as done. */
const MOST_WAITING = 1000

export class ProxiedServer implements Dependency {
  readonly #plan: ProxyPlan
  readonly #setting: DependencySetting
  /** One for each copy. */
  readonly #listeners: LoopbackServer[] = []
  readonly #serverSockets = new Set<Socket>()
  readonly #positions = new Map<string, number>()
  readonly #writes: StateWrite[] = []
  #failure: string | undefined

  static async open(plan: ProxyPlan, setting: DependencySetting): Promise<ProxiedServer> {
    const proxy = new ProxiedServer(plan, setting)
    for (let copy = 0; copy < setting.copies; copy++) proxy.#listeners.push(await serveSockets(0, client => proxy.#serve(copy, client)))
    return proxy
  }

  private constructor(plan: ProxyPlan, setting: DependencySetting) {
    this.#plan = plan
    this.#setting = setting
  }

  /** The commands beside the program reach the server directly. */
  variablesOf(copy: number | undefined): Record<string, string> {
    const { name, address } = this.#plan
    return { [name]: copy === undefined ? address.text : address.at(this.#listeners[copy]!.port) }
  }

  async outputs(): Promise<[]> {
    if (this.#failure !== undefined) throw new Error(`--proxy ${this.#plan.name}: ${this.#failure}`)
    return []
  }

  state(): [] {
    return []
  }

  usedStores(): [] {
    return []
  }

  /** The requests that hold an id, and those that a fault has hit. One that has reached the server counts as committed. */
  writes(): readonly StateWrite[] {
    return this.#writes
  }

  async close(): Promise<void> {
    for (const socket of this.#serverSockets) socket.destroy()
    await Promise.all(this.#listeners.map(listener => listener.close()))
  }

  #serve(copy: number, client: Socket): void {
    const { name, checksumOf } = this.#plan
    let link: Link | undefined
    const watcher = this.#setting.watch('proxy', copy, () => link && cut(link), name)
    // An error also closes the socket.
    client.on('error', () => {}).on('close', () => watcher.close())
    if (watcher.faultAt({ step: 'connect', subjects: [], server: name }) !== undefined) client.resetAndDestroy()
    else {
      const requests = new Requests({ idsIn: this.#setting.idsIn, positions: this.#positions, checksumOf })
      link = { client, server: this.#dial(), watcher, requests, waiting: [], isCut: false }
      this.#join(link)
    }
  }

  /** A server that is down is no fault of the program. */
  #dial(): Socket {
    const socket = dial(this.#plan.address.server)
    const fail = ({ code }: NodeJS.ErrnoException) => {
      this.#failure ??= `its server cannot be reached (${code}). Start that server before the run`
    }
    this.#serverSockets.add(socket)
    return socket
      .on('error', fail)
      .on('connect', () => socket.off('error', fail).on('error', () => {}))
      .on('close', () => this.#serverSockets.delete(socket))
  }

  #join(link: Link): void {
    const { client, server, requests, waiting } = link
    client.on('data', (bytes: Buffer) => this.#passRequest(link, requests.read(bytes), bytes))
    server.on('data', (bytes: Buffer) => this.#passResponse(link, bytes))
    server.on('close', () => client.destroySoon())
    client.on('close', () => {
      // The server still gets the requests that have passed.
      server.end().resume()
      // A last request without an id is most often a goodbye, which has no response.
      for (const request of waiting.splice(0)) if (link.isCut || request.ids.length > 0) this.#note(link, request, 'response lost')
    })
  }

  #passRequest(link: Link, request: ProxiedRequest, bytes: Buffer): void {
    const { client, server, watcher, waiting } = link
    const fault = watcher.faultAt(operationOf(this.#plan.name, 'write', request))
    client.pause()
    if (fault?.type === 'hang') void fault.until.then(() => this.#passRequest(link, request, bytes))
    else if (fault !== undefined || client.destroyed) {
      cut(link)
      this.#note(link, request, 'dropped')
    } else {
      if (waiting.push(request) > MOST_WAITING) this.#note(link, waiting.shift()!, 'done')
      server.write(bytes, () => client.resume())
    }
  }

  #passResponse(link: Link, bytes: Buffer): void {
    const { client, server, watcher, requests, waiting } = link
    if (!client.destroyed && waiting.some(request => watcher.faultAt(operationOf(this.#plan.name, 'after commit', request)))) cut(link)
    if (client.destroyed) return
    for (const request of waiting.splice(0)) {
      requests.complete(request)
      this.#note(link, request, 'done')
    }
    server.pause()
    client.write(bytes, () => server.resume())
  }

  #note({ watcher, isCut }: Link, request: ProxiedRequest, end: RequestEnd): void {
    const { event, write } = tracesOf(this.#plan.name, request, { end, isHit: isCut })
    watcher.note(event)
    if (this.#writes.length === MOST_WRITES) this.#failure ??= `there are more than ${MOST_WRITES} requests`
    else if (write !== undefined) this.#writes.push(write)
  }
}

function cut(link: Link): void {
  link.isCut = true
  link.client.destroy()
}
