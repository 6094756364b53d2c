// Gossip between processes with libp2p's gossipsub. No other file uses libp2p,
// and this one is loaded only if there are other nodes (load.ts).
//
// Only nodes that know the cluster secret can connect. The key of the whole network (pnet) and the key of every node are derived from the
// secret. So the peer id of a node is known in advance, and a node keeps its id without a file.
//
// The packages need help with these points (docs/internals/NON-OBVIOUS.md):
// - After a second connection between two nodes, neither receives anything any more. So the newest connection replaces the others,
//   and usually only one side connects (dialling.ts).
// - They neither introduce peers to each other nor reconnect. The loop in this file does both.
// - The node that answers may not be the expected one, and gossipsub may have forgotten a connected peer. This file checks both.
// - Only pings detect a link that has become silent. Subscriptions and decoded messages are unlimited by default.
import { gossipsub } from '@chainsafe/libp2p-gossipsub'
import { noise } from '@chainsafe/libp2p-noise'
import { yamux } from '@chainsafe/libp2p-yamux'
import { privateKeyFromRaw } from '@libp2p/crypto/keys'
import { identify } from '@libp2p/identify'
import { type PeerId, type PrivateKey, TopicValidatorResult } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { preSharedKey } from '@libp2p/pnet'
import { tcp } from '@libp2p/tcp'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import type { Env, Timer } from '../env/env.ts'
import { hmacSha256 } from '../util/hmac.ts'
import { FULL_MESH_NODES, REDIAL_MS, toDial } from './dialling.ts'
import type { GossipAddress, GossipNetwork, GossipNetworkOptions } from './gossip.ts'
import { keyPairFromSeed } from './key-pair.ts'

/** Every message begins with a unique id. Without it, two messages with the same content would count as one. */
const ID_BYTES = 24
const MAX_MESSAGE_BYTES = 32 * 1024
const DIAL_TIMEOUT_MS = 5000
/** A peer that is connected for this long without receiving our messages has lost its streams. */
const DEAF_MS = 10_000
/** How often the connections are checked while all peers receive our messages. */
const CHECK_MS = 5000
/** A ping opens a stream, which costs as much as ten messages. So a silent link is found within half a minute. */
const PING_EVERY_MS = 30_000
/** Messages are passed on for this long after another node has joined or left. */
const UNSETTLED_MS = 30_000
/** Later, one message of this many is. It is for nodes that the sender cannot reach. */
const PASS_ON_EVERY = 8
const MAX_PEERS = 1000

interface Peer {
  readonly address: GossipAddress
  readonly id: PeerId
  waitingSince: number
  triedAt: number
  failures: number
  isDialled: boolean
  deafSince: number | undefined
}

export async function openLibp2p(env: Env, options: GossipNetworkOptions): Promise<GossipNetwork> {
  const meant: Meant = new Map()
  const node = await createNode(options, meant)
  try {
    await node.start()
  } catch (error) {
    await node.stop()
    throw error
  }
  return new Libp2pNetwork(env, node, { ...options, meant })
}

type Libp2pNode = Awaited<ReturnType<typeof createNode>>

/** The expected peer for each address to which this node is connecting. */
type Meant = Map<string, PeerId>

async function createNode({ nodeId, clusterId, secret, host, port }: GossipNetworkOptions, meant: Meant) {
  const topic = topicOf(clusterId)
  const node = await createLibp2p({
    start: false,
    privateKey: keyOf({ clusterId, secret }, nodeId),
    addresses: { listen: [`${listenAddress(host)}/tcp/${port}`] },
    transports: [tcp({ dialOpts: { noDelay: true }, listenOpts: { noDelay: true } })],
    connectionProtector: preSharedKey({ psk: sharedKey({ clusterId, secret }) }),
    connectionEncrypters: [noise()],
    streamMuxers: [yamux({ enableKeepAlive: false })],
    connectionMonitor: { pingInterval: PING_EVERY_MS, pingTimeout: { minTimeout: 5000, maxTimeout: 5000 } },
    connectionManager: {
      dialTimeout: DIAL_TIMEOUT_MS,
      inboundUpgradeTimeout: DIAL_TIMEOUT_MS,
      // All nodes of a cluster on one machine may start at the same time.
      inboundConnectionThreshold: 1000,
      maxIncomingPendingConnections: 64,
      maxConnections: MAX_PEERS,
    },
    connectionGater: {
      denyDialMultiaddr: () => false,
      denyOutboundEncryptedConnection: (peer, { remoteAddr }) => meant.get(remoteAddr.toString())?.equals(peer) !== true,
      denyInboundUpgradedConnection: (peer: PeerId) => supersede(peer),
      denyOutboundUpgradedConnection: (peer: PeerId) => supersede(peer),
    },
    services: {
      identify: identify({ runOnConnectionOpen: true }),
      gossip: gossipsub({
        globalSignaturePolicy: 'StrictNoSign',
        msgIdFn: ({ data }) => data.subarray(0, ID_BYTES),
        allowedTopics: [topic],
        allowPublishToZeroTopicPeers: true,
        emitSelf: false,
        doPX: false,
        fallbackToFloodsub: false,
        batchPublish: true,
        // A node's own messages go to all connected nodes. The mesh passes them on to nodes that are not connected to the sender,
        // as far as `#mayPassOn` allows.
        floodPublish: true,
        asyncValidation: true,
        // It repairs the mesh, which matters only to nodes that are not connected to the sender.
        heartbeatInterval: 3000,
        D: 2,
        Dlo: 1,
        Dhi: 3,
        Dscore: 1,
        Dout: 0,
        seenTTL: 30_000,
        maxInboundDataLength: MAX_MESSAGE_BYTES,
        decodeRpcLimits: {
          maxSubscriptions: 8,
          maxMessages: 1000,
          maxIhaveMessageIDs: 1000,
          maxIwantMessageIDs: 1000,
          maxIdontwantMessageIDs: 1000,
          maxControlMessages: 100,
          maxPeerInfos: 0,
        },
        // Many nodes on one machine are not an attack. Scores decide nothing here, so they need not be renewed every second.
        scoreParams: { IPColocationFactorWeight: 0, behaviourPenaltyWeight: 0, decayInterval: 30_000 },
      }),
    },
  })
  /** Closes the older connections with that peer. Settles with true if one is left; then the new one is refused. */
  async function supersede(peer: PeerId): Promise<boolean> {
    const old = node.getConnections(peer)
    for (const connection of old) connection.abort(new Error('another connection took its place'))
    for (let i = 0; i < 10 && node.getConnections(peer).length > 0; i++) await Promise.all(old.map(connection => connection.close()))
    return node.getConnections(peer).length > 0
  }
  return node
}

class Libp2pNetwork implements GossipNetwork {
  readonly port: number
  readonly #env: Env
  readonly #node: Libp2pNode
  readonly #options: GossipNetworkOptions & { readonly meant: Meant }
  readonly #topic: string
  readonly #peers = new Map<number, Peer>()
  /** The first part identifies this process, the last 8 bytes count the messages. */
  readonly #messageId: Buffer
  #timer: Timer | undefined
  #isClosed = false
  /** Time at which another node joined or left. */
  #changedAt: number

  constructor(env: Env, node: Libp2pNode, options: GossipNetworkOptions & { readonly meant: Meant }) {
    this.#env = env
    this.#node = node
    this.#options = options
    this.#topic = topicOf(options.clusterId)
    this.#messageId = Buffer.concat([env.random.bytes(ID_BYTES - 8), Buffer.alloc(8)])
    this.port = portOf(node.getMultiaddrs())
    this.#changedAt = env.clock.now()
    const { gossip } = node.services
    const mesh = gossip as unknown as WithValidation
    gossip.addEventListener('gossipsub:message', ({ detail: { msg, msgId, propagationSource } }) => {
      if (msg.topic !== this.#topic || msg.data.length <= ID_BYTES) return
      if (this.#mayPassOn(msg.data)) mesh.reportMessageValidationResult(msgId, propagationSource.toString(), TopicValidatorResult.Accept)
      options.received(msg.data.slice(ID_BYTES))
    })
    gossip.addEventListener('subscription-change', ({ detail: { subscriptions } }) => {
      this.#changedAt = env.clock.now()
      if (subscriptions.some(({ topic, subscribe }) => subscribe && topic === this.#topic)) options.joined()
    })
    node.addEventListener('peer:disconnect', ({ detail: id }) => this.#lost(id))
    gossip.subscribe(this.#topic)
    this.#checkPeers()
  }

  get peerCount(): number {
    return this.#isClosed ? 0 : this.#node.services.gossip.getSubscribers(this.#topic).length
  }

  know(address: GossipAddress): void {
    const { nodeId, host, port } = address
    const known = this.#peers.get(nodeId)
    if (known?.address.host === host && known.address.port === port) return
    if (this.#isClosed || (known === undefined && this.#peers.size >= MAX_PEERS)) return
    // A peer that is already connected at this address keeps its connection.
    // Connecting to it under another node id would replace that connection by a failed attempt.
    const there = [...this.#peers.values()].find(({ address: other }) => other.host === host && other.port === port)
    if (there !== undefined && this.#node.getConnections(there.id).length > 0) return
    const id = peerIdFromPrivateKey(keyOf(this.#options, nodeId))
    const state = {
      waitingSince: this.#env.clock.now(),
      triedAt: Number.NEGATIVE_INFINITY,
      failures: 0,
      isDialled: false,
      deafSince: undefined,
    }
    this.#peers.set(nodeId, { address, id, ...state })
    this.#checkPeers()
  }

  publish(payload: Uint8Array): void {
    if (this.#isClosed || payload.length + ID_BYTES > MAX_MESSAGE_BYTES) return
    this.#messageId.writeBigUInt64BE(this.#messageId.readBigUInt64BE(ID_BYTES - 8) + 1n, ID_BYTES - 8)
    this.#node.services.gossip.publish(this.#topic, Buffer.concat([this.#messageId, payload])).catch(ignore)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    const gossip = this.#node.services.gossip as unknown as WithHeartbeat
    gossip.status?.heartbeatTimeout?.close()
    await gossip.stop()
    await this.#node.stop()
    const { components } = this.#node as WithAddressUpdate
    components?.addressManager?._updatePeerStoreAddresses?.stop?.()
  }

  /** Connects to missing peers, and disconnects peers that do not receive our messages. */
  readonly #checkPeers = (): void => {
    if (this.#isClosed) return
    const now = this.#env.clock.now()
    const hearing = new Set(this.#node.services.gossip.getSubscribers(this.#topic).map(String))
    const undecided = [...this.#peers.values()].filter(({ isDialled }) => !isDialled)
    const candidates = undecided.map(peer => {
      const isConnected = this.#node.getConnections(peer.id).length > 0
      if (isConnected) this.#listenTo(peer, hearing.has(peer.id.toString()), now)
      const { waitingSince, triedAt, failures } = peer
      return { nodeId: peer.address.nodeId, waitingSince, triedAt, failures, isConnected }
    })
    for (const nodeId of toDial(this.#options.nodeId, candidates, now)) void this.#dial(this.#peers.get(nodeId)!)
    const isWhole = [...this.#peers.values()].every(({ id }) => hearing.has(id.toString()))
    this.#timer?.cancel()
    this.#timer = this.#env.clock.setTimer(isWhole ? CHECK_MS : REDIAL_MS, this.#checkPeers)
  }

  /**
   * Usually every node is connected to the sender, and copies from others are a waste. Nodes that are new or cut off from the sender need
   * them, and large clusters, in which not all nodes are connected.
   */
  #mayPassOn(message: Uint8Array): boolean {
    if (this.#peers.size >= FULL_MESH_NODES || this.#env.clock.now() < this.#changedAt + UNSETTLED_MS) return true
    return message[ID_BYTES - 1]! % PASS_ON_EVERY === 0
  }

  #lost(id: PeerId): void {
    this.#changedAt = this.#env.clock.now()
    const peer = [...this.#peers.values()].find(known => known.id.equals(id))
    if (peer === undefined || peer.isDialled) return
    peer.waitingSince = this.#env.clock.now()
    this.#checkPeers()
  }

  #listenTo(peer: Peer, hearsUs: boolean, now: number): void {
    peer.waitingSince = now
    peer.failures = 0
    if (hearsUs) peer.deafSince = undefined
    else if ((peer.deafSince ??= now) < now - DEAF_MS) {
      peer.deafSince = undefined
      this.#node.hangUp(peer.id).catch(ignore)
    }
  }

  async #dial(peer: Peer): Promise<void> {
    peer.triedAt = this.#env.clock.now()
    peer.failures++
    peer.isDialled = true
    const address = multiaddr(dialAddress(peer.address))
    this.#options.meant.set(address.toString(), peer.id)
    try {
      await this.#node.dial(address)
    } catch {
      // The next call of `#checkPeers` tries again.
    }
    peer.isDialled = false
    this.#options.meant.delete(address.toString())
  }
}

/** Lets gossipsub pass a message on. Its public type lacks the method. */
interface WithValidation {
  reportMessageValidationResult(messageId: string, from: string, result: TopicValidatorResult): void
}

/** Timers that the packages do not stop when they are closed. They would keep the process alive for a second. */
interface WithHeartbeat {
  readonly status?: { readonly heartbeatTimeout?: NodeJS.Timeout }
  stop(): Promise<void>
}
interface WithAddressUpdate {
  readonly components?: { readonly addressManager?: { readonly _updatePeerStoreAddresses?: { stop?(): void } } }
}

interface Membership {
  readonly clusterId: string
  readonly secret: Uint8Array
}

function topicOf(clusterId: string): string {
  return `ottla/${clusterId}`
}

/** HKDF with SHA-256 (RFC 5869), one block. */
function derive({ clusterId, secret }: Membership, purpose: string): Buffer {
  const extracted = hmacSha256(Buffer.from('ottla gossip'), [secret])
  return hmacSha256(extracted, [Buffer.from(`${clusterId} ${purpose}`), Buffer.of(1)])
}

function sharedKey(membership: Membership): Buffer {
  return Buffer.from(`/key/swarm/psk/1.0.0/\n/base16/\n${derive(membership, 'network').toString('hex')}`)
}

function keyOf(membership: Membership, nodeId: number): PrivateKey {
  return privateKeyFromRaw(keyPairFromSeed(derive(membership, `node ${nodeId}`)))
}

const IPV4 = /^\d+\.\d+\.\d+\.\d+$/

function listenAddress(host: string): string {
  if (host.includes(':')) return `/ip6/${host}`
  return `/ip4/${host === 'localhost' ? '127.0.0.1' : IPV4.test(host) ? host : '0.0.0.0'}`
}

function dialAddress({ host, port }: GossipAddress): string {
  const kind = host.includes(':') ? 'ip6' : IPV4.test(host) ? 'ip4' : 'dns4'
  return `/${kind}/${host}/tcp/${port}`
}

function portOf(addresses: readonly Multiaddr[]): number {
  return Number(addresses[0]?.toOptions().port ?? 0)
}

function ignore(): void {}
