// Stores how to reach the other nodes, in `meta` under "node/network": this node's internal port, the cluster secret if the configuration
// has none, the last addresses of the voters, and the level of the cluster's formats. Addresses are only hints, because the configuration
// and registrations are newer.
import type { Kv, KvOperation } from '../../env/env.ts'
import { PackError, pack, unpack } from '../../util/pack.ts'
import { type KnownAddress, packAddresses, readAddresses } from './formation.ts'

export interface KnownNetwork {
  /** Undefined if no port was chosen for this node. */
  readonly internalPort: number | undefined
  readonly secret: string | undefined
  readonly addresses: readonly KnownAddress[]
  /** Level of ottla.version that this node has seen in its cluster; 0 if it is not known. The cluster's level never goes down. */
  readonly level: number
}

const KEY = Buffer.from('node/network')
const NETWORK = 4
const VERSION = 1
const NOTHING: KnownNetwork = { internalPort: undefined, secret: undefined, addresses: [], level: 0 }

/** @throws PackError */
export async function readNetwork(meta: Kv): Promise<KnownNetwork> {
  const bytes = await meta.get(KEY)
  if (bytes === undefined) return NOTHING
  const { type, version, fields } = unpack(bytes, 'known nodes')
  const [internalPort, secret, addresses, level] = [fields[0], fields[1], readAddresses(fields[2]), fields[3]]
  if (type !== NETWORK || version !== VERSION || addresses === undefined)
    throw new PackError('the list of known nodes in the data directory is damaged')
  return {
    internalPort: Number.isSafeInteger(internalPort) ? (internalPort as number) : undefined,
    secret: typeof secret === 'string' ? secret : undefined,
    addresses,
    level: Number.isSafeInteger(level) ? (level as number) : 0,
  }
}

/** The write that stores these values in `meta`. */
export function networkOperation({ internalPort, secret, addresses, level }: KnownNetwork): KvOperation {
  const fields = [internalPort ?? null, secret ?? null, packAddresses(addresses), level]
  return { type: 'put', key: KEY, value: pack(NETWORK, VERSION, fields) }
}
