// Asks a voter for two facts that no heartbeat carries: whether its disk hangs, and how many brokers it reaches. It responds without its
// disk. Releases before 0.6.0 refuse the request.
// The request is a timeout in milliseconds, and the ids of the brokers to try. The response is `hungMs` and the count. All are doubles.
import type { CountReached } from '../../metadata/controller/leadership/reach.ts'
import { RPC_VOTER_HEALTH } from '../../net/rpc/rpc-methods.ts'
import type { InternalNetwork } from '../membership/internal-network.ts'

/** The status waits no longer than this for a voter. */
const DISK_TIMEOUT_MS = 400
const DOUBLE_BYTES = 8

export class VoterHealth {
  readonly #nodeId: number
  readonly #peers: InternalNetwork['peers']

  constructor(nodeId: number, network: InternalNetwork, flushes: { readonly hungMs: number }) {
    this.#nodeId = nodeId
    this.#peers = network.peers
    network.onRequest(RPC_VOTER_HEALTH, async payload => {
      const [timeoutMs = 0, ...brokerIds] = decode(payload)
      return [encode([flushes.hungMs, await this.countReached(nodeId, brokerIds, timeoutMs)])]
    })
  }

  readonly countReached: CountReached = async (nodeId, brokerIds, timeoutMs) => {
    if (nodeId !== this.#nodeId) {
      const { hungMs, reachedCount } = await this.#request(nodeId, [timeoutMs, ...brokerIds], 2 * timeoutMs)
      return hungMs > 0 ? 0 : reachedCount
    }
    const reaches = async (id: number) => id === nodeId || typeof (await this.#peers.probe(id, timeoutMs)) === 'object'
    return (await Promise.all(brokerIds.map(reaches))).filter(Boolean).length
  }

  /** Returns those of the voters that say that their disks hang. */
  async hungDisks(voterIds: readonly number[]): Promise<{ nodeId: number; stalledMs: number }[]> {
    const diskOf = async (nodeId: number) => ({ nodeId, stalledMs: (await this.#request(nodeId, [0], DISK_TIMEOUT_MS)).hungMs })
    const disks = await Promise.all(voterIds.filter(id => this.#peers.isConnected(id)).map(diskOf))
    return disks.filter(({ stalledMs }) => stalledMs > 0)
  }

  async #request(nodeId: number, request: readonly number[], timeoutMs: number): Promise<Record<'hungMs' | 'reachedCount', number>> {
    // Any failure means that the voter gives no evidence.
    const [hungMs = 0, reachedCount = 0] = await this.#peers
      .request(nodeId, 'control', RPC_VOTER_HEALTH, [encode(request)], { timeoutMs })
      .then(decode, () => [])
    return { hungMs, reachedCount }
  }
}

function encode(numbers: readonly number[]): Buffer {
  const bytes = Buffer.alloc(DOUBLE_BYTES * numbers.length)
  for (const [i, number] of numbers.entries()) bytes.writeDoubleBE(number, DOUBLE_BYTES * i)
  return bytes
}

function decode(bytes: Buffer): number[] {
  return Array.from({ length: Math.floor(bytes.length / DOUBLE_BYTES) }, (_, i) => bytes.readDoubleBE(DOUBLE_BYTES * i))
}
