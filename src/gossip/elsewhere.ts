// Runs a gossip network in another thread. libp2p's packages use the processor for up to 100 ms without a pause,
// or for a second when a node joins. In the node's own thread, this would delay everything else.
// `openElsewhere` is for the node's thread, `serveGossip` for the other one.
import { type Env, EnvError } from '../env/env.ts'
import type { GossipAddress, GossipNetwork, GossipNetworkOptions, OpenGossipNetwork } from './gossip.ts'

/** Delivers messages in order. They must be cloneable. */
export interface Channel {
  post(message: unknown): void
  onMessage(listener: (message: unknown) => void): void
  /** The other end has ended and receives nothing more. */
  onEnd(listener: (reason: Error) => void): void
  /** Ends the other end, and settles when it has ended. */
  close(): Promise<void>
}

type Place = Omit<GossipNetworkOptions, 'received' | 'joined'>
type Order =
  | { readonly type: 'open'; readonly place: Place }
  | { readonly type: 'know'; readonly address: GossipAddress }
  | { readonly type: 'publish'; readonly payload: Uint8Array }
  | { readonly type: 'close' }
type ThreadEvent =
  | { readonly type: 'opened'; readonly port: number }
  | { readonly type: 'failed'; readonly code: string | undefined; readonly message: string }
  | { readonly type: 'received'; readonly payload: Uint8Array }
  | { readonly type: 'joined' }
  | { readonly type: 'peers'; readonly count: number }
  | { readonly type: 'closed' }

/** Time between two counts of the peers. */
const COUNT_EVERY_MS = 3000

export async function openElsewhere(channel: Channel, { received, joined, ...place }: GossipNetworkOptions): Promise<GossipNetwork> {
  let peerCount = 0
  let isGone = false
  const order = (message: Order) => {
    if (!isGone) channel.post(message)
  }
  let [opened, failed, closed]: [(port: number) => void, (error: Error) => void, () => void] = [() => {}, () => {}, () => {}]
  const opening = new Promise<number>((resolve, reject) => ([opened, failed] = [resolve, reject]))
  const closing = new Promise<void>(resolve => (closed = resolve))
  channel.onEnd(reason => {
    isGone = true
    peerCount = 0
    failed(reason)
    closed()
  })
  channel.onMessage(message => {
    const event = message as ThreadEvent
    if (event.type === 'opened') opened(event.port)
    else if (event.type === 'failed') failed(event.code === undefined ? new Error(event.message) : new EnvError(event.code, event.message))
    else if (event.type === 'received') received(event.payload)
    else if (event.type === 'joined') joined()
    else if (event.type === 'peers') peerCount = isGone ? 0 : event.count
    else closed()
  })
  order({ type: 'open', place })
  try {
    const port = await opening
    let ending: Promise<void> | undefined
    const end = async () => {
      order({ type: 'close' })
      isGone = true
      peerCount = 0
      await closing
      await channel.close()
    }
    return {
      port,
      get peerCount() {
        return peerCount
      },
      know: address => order({ type: 'know', address }),
      publish: payload => order({ type: 'publish', payload }),
      close: () => (ending ??= end()),
    }
  } catch (error) {
    await channel.close()
    throw error
  }
}

/** Runs a gossip network and carries out the commands of the other end. */
export function serveGossip(env: Env, channel: Channel, open: OpenGossipNetwork): void {
  let network: GossipNetwork | undefined
  let reportedPeers = 0
  const report = (event: ThreadEvent) => channel.post(event)
  const count = () => {
    const peers = network?.peerCount ?? 0
    if (peers !== reportedPeers) report({ type: 'peers', count: (reportedPeers = peers) })
  }
  const countOn = () => {
    if (network === undefined) return
    count()
    env.clock.setTimer(COUNT_EVERY_MS, countOn)
  }
  const begin = async (place: Place) => {
    try {
      network = await open(env, {
        ...place,
        received: payload => report({ type: 'received', payload }),
        joined: () => {
          count()
          report({ type: 'joined' })
        },
      })
      report({ type: 'opened', port: network.port })
      countOn()
    } catch (error) {
      const { code, message } = error as Partial<EnvError> & Error
      report({ type: 'failed', code, message })
    }
  }
  const end = async () => {
    const ending = network
    network = undefined
    await ending?.close()
    report({ type: 'closed' })
  }
  channel.onMessage(message => {
    const order = message as Order
    if (order.type === 'open') void begin(order.place)
    else if (order.type === 'know') network?.know(order.address)
    else if (order.type === 'publish') network?.publish(order.payload)
    else void end()
  })
}
