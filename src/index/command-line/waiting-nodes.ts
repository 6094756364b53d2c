// For a command that reaches no broker: asks its bootstrap servers whether they run and wait for other nodes.
import { clientTls } from '../../client/internal.ts'
import { realEnv } from '../../env/real/env.ts'
import { MAJORITY_RUNS, MAJORITY_RUNS_ADVICE } from '../../metrics/node-report.ts'
import { whyWaits } from '../../products/operations/state/ask/waiting.ts'
import { waitingText } from '../../products/operations/state/words.ts'
import { parseAddress } from '../../util/address.ts'
import type { ClientSecurity } from './client-security.ts'

interface WaitingNode {
  readonly address: string
  /** A sentence without a full stop, which names the node. */
  readonly reason: string
}

/** @param addresses  each as host:port. Those at which no node waits are left out of the result */
export async function waitingNodes(addresses: readonly string[], { tls }: Pick<ClientSecurity, 'tls'>): Promise<WaitingNode[]> {
  const reasons = await Promise.all(addresses.map(address => reasonAt(address, tls)))
  return addresses.map((address, i) => ({ address, reason: reasons[i]! })).filter(({ reason }) => reason !== '')
}

async function reasonAt(text: string, tls: ClientSecurity['tls']): Promise<string> {
  const address = parseAddress(text)
  return address === undefined ? '' : whyWaits(realEnv({ logger: { log: () => {} } }), { ...address, tls: clientTls(tls) })
}

/** The explanation for a command that reaches no broker. */
export function noneServes(nodes: readonly WaitingNode[]): string {
  const wayOut = 'If most voters are permanently lost, run this on a surviving node to see a recovery plan: ottla quorum recover --data DIR'
  const hasMajority = nodes.some(({ reason }) => reason.includes(MAJORITY_RUNS))
  return [...nodes.map(waitingText), hasMajority ? MAJORITY_RUNS_ADVICE : `Start the other voters. ${wayOut}`].join('\n')
}
