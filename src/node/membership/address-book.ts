// The internal addresses of all nodes. At the start they come from the configuration, the embedding program or the data directory;
// later from the registrations in the metadata log.
// The node keeps a connection to each voter, so that it notices the voter's end. A voter also keeps one to each broker,
// because as the controller it would have to fence them.
import { type Clock, EnvError, type Kv, sleep } from '../../env/env.ts'
import type { ImageChange } from '../../metadata/image/image.ts'
import type { Peers } from '../../net/rpc/peers.ts'
import { RPC_CLUSTER_INFO } from '../../net/rpc/rpc-methods.ts'
import { KafkaError, ProtocolError } from '../../protocol/errors.ts'
import type { KnownAddress } from './formation.ts'
import { type KnownNetwork, networkOperation } from './known-nodes.ts'

export interface AddressBookOptions {
  readonly clock: Clock
  readonly self: KnownAddress
  readonly peers: Peers
  readonly meta: Kv
  /** The level of the cluster's formats; 0 if it is not known yet. */
  readonly level: () => number
  /** The addresses, port, secret and level that are stored in the data directory. */
  readonly network: KnownNetwork
  readonly fail: (error: Error) => void
}

/** Timeout for a node that is looked for at a new address. */
const EXAMINATION_MS = 1000
/**
 * Time before the same node is looked for again, and the number of nodes that are looked for at once.
 * They limit the effect of false hints.
 */
const EXAMINATION_REST_MS = 2000
const MAX_EXAMINED = 32

export class AddressBook {
  readonly #o: AddressBookOptions
  readonly #addresses = new Map<number, KnownAddress>()
  #voters: ReadonlySet<number> = new Set()
  #votes = false
  /** False until this node has caught up. Registrations that it applies before are older than the addresses given at the start. */
  #isCurrent = false
  /** Nodes that are being looked for at a hinted address. */
  readonly #examined = new Set<number>()
  #stored: string
  #closed = false

  constructor(options: AddressBookOptions) {
    this.#o = options
    this.#stored = JSON.stringify([options.network.addresses, options.network.level])
    this.#addresses.set(options.self.nodeId, options.self)
  }

  /** True if this node has caught up with the metadata log. */
  get isCurrent(): boolean {
    return this.#isCurrent
  }

  /** Sets addresses. They replace earlier ones. */
  tell(addresses: Iterable<KnownAddress>): void {
    for (const { nodeId, host, port } of addresses) {
      // Port 0 means any free port, so the address is not known yet.
      if (nodeId === this.#o.self.nodeId || port === 0) continue
      this.#addresses.set(nodeId, { nodeId, host, port })
      this.#o.peers.setAddress(nodeId, { host, port })
    }
  }

  /**
   * Sets the voters.
   * @param o.votes  true if this node is one of them
   * @param o.serving  the brokers that are not fenced
   */
  watch(voters: readonly number[], { votes, serving }: { readonly votes: boolean; readonly serving: readonly number[] }): void {
    const watched = new Set([...voters, ...(votes ? serving : [])])
    const before = [...this.#voters, ...(this.#votes ? serving : [])]
    this.#voters = new Set(voters)
    this.#votes = votes
    for (const id of before) if (!watched.has(id)) this.#o.peers.unwatch(id)
    for (const id of watched) if (id !== this.#o.self.nodeId) this.#o.peers.watch(id)
    if (this.#isCurrent) this.#store()
  }

  /** This node has caught up. Registrations from now on are newer than the known addresses. */
  caughtUp(): void {
    this.#isCurrent = true
    this.#store()
  }

  applied(changes: readonly ImageChange[]): void {
    let isChanged = false
    for (const change of changes) {
      isChanged ||= change.type === 'featureChanged'
      if (change.type !== 'brokerChanged' || change.brokerId === this.#o.self.nodeId) continue
      const { brokerId, broker, previous } = change
      // Connections to voters are always kept, those to other brokers only while the brokers serve.
      if (!this.#voters.has(brokerId) && (broker === undefined || broker.fenced)) this.#o.peers.unwatch(brokerId)
      const address = broker?.internalListener
      if (address == null || (!this.#isCurrent && this.#addresses.has(brokerId) && this.#voters.has(brokerId))) continue
      // Fencing an old registration says nothing about the address. The node may have another one already, and register there next.
      const isRegistered = previous?.brokerEpoch !== broker!.brokerEpoch
      if (isRegistered || !this.#addresses.has(brokerId)) this.tell([{ nodeId: brokerId, host: address.host, port: address.port }])
      if (this.#votes && !broker!.fenced) this.#o.peers.watch(brokerId)
      isChanged ||= this.#voters.has(brokerId)
    }
    if (isChanged && this.#isCurrent) this.#store()
  }

  /** Addresses that another member knows. They may be newer or older than those here. */
  heard(addresses: readonly KnownAddress[]): void {
    for (const address of addresses) this.#addresses.has(address.nodeId) ? this.hinted(address) : this.tell([address])
  }

  /** A hint that a node has another address. It is used if the node does not answer at the known address, but does at the new one. */
  hinted({ nodeId, host, port }: KnownAddress): void {
    const known = this.#addresses.get(nodeId)
    if (nodeId === this.#o.self.nodeId || (known?.host === host && known.port === port)) return
    if (this.#examined.has(nodeId) || this.#examined.size >= MAX_EXAMINED || this.#closed) return
    this.#examined.add(nodeId)
    this.#examine({ nodeId, host, port }, known)
      .catch((error: Error) => {
        if (!(error instanceof EnvError || error instanceof KafkaError || error instanceof ProtocolError)) this.#o.fail(error)
      })
      .then(() => sleep(this.#o.clock, EXAMINATION_REST_MS))
      .then(() => this.#examined.delete(nodeId))
  }

  async #examine(hinted: KnownAddress, known: KnownAddress | undefined): Promise<void> {
    const { peers } = this.#o
    const { nodeId } = hinted
    if (known !== undefined && typeof (await peers.probe(nodeId, EXAMINATION_MS)) === 'object') return
    const { identity } = await peers.requestAt(hinted, RPC_CLUSTER_INFO, [], { timeoutMs: EXAMINATION_MS })
    if (identity.nodeId !== nodeId || this.#addresses.get(nodeId) !== known || this.#closed) return
    this.tell([hinted])
    if (this.#isCurrent && this.#voters.has(nodeId)) this.#store()
  }

  all(): readonly KnownAddress[] {
    return [...this.#addresses.values()]
  }

  close(): void {
    this.#closed = true
  }

  /**
   * Stores the addresses of the voters, so that this node finds them when it starts again, and the level, so that it then knows at once
   * which handshake it must refuse.
   */
  #store(): void {
    const { self, network } = this.#o
    const own = network.internalPort === 0 ? { ...self, port: 0 } : self
    const addresses = this.all().flatMap(known => (this.#voters.has(known.nodeId) ? [known.nodeId === self.nodeId ? own : known] : []))
    const level = this.#o.level()
    const stored = JSON.stringify([addresses, level])
    if (stored === this.#stored) return
    this.#stored = stored
    this.#o.meta.batch([networkOperation({ ...network, addresses, level })], { sync: true }).catch((error: Error) => {
      if (!this.#closed) this.#o.fail(error)
    })
  }
}
