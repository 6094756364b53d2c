// Chooses the nodes that the faults of the liveness phase hit. A majority of the voters is always spared.

import type { SeededRandom } from '../../src/env/virtual/random.ts'
import type { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import type { LivenessPlan, Outage, Role } from './liveness-plan.ts'
import { WRITTEN } from './probes.ts'

export interface Victim {
  readonly node: ClusterNode
  readonly outage: Outage
  /** The other ends of the links, if the outage is one of links. */
  readonly peers: readonly ClusterNode[]
}

const LED_TOPICS = { leader: WRITTEN.name, 'group coordinator': '__consumer_offsets', 'transaction coordinator': '__transaction_state' }

export function chooseVictims(cluster: SimulatedCluster, plan: LivenessPlan, random: SeededRandom): Victim[] {
  const places = cluster.nodes.map(node => ({ node, place: random.fraction() }))
  const shuffled = places.sort((a, b) => a.place - b.place).map(({ node }) => node)
  const victimOf = (node: ClusterNode, outage: Outage): Victim => {
    const others = cluster.nodes.filter(other => other !== node)
    const brokers = others.filter(other => other.isBroker && !hasRole(other, 'controller'))
    const peers = outage.from === 'brokers' ? brokers : outage.from === 'one broker' ? [random.pick(brokers)] : others
    return { node, outage, peers }
  }
  if (plan.stalls === undefined) return largestMinority(shuffled, plan).map((node, i) => victimOf(node, plan.outages[i]!))
  const voters = shuffled.filter(({ isFirstVoter }) => isFirstVoter)
  const victims: Victim[] = []
  const sparesMajority = (next: ClusterNode) =>
    2 * voters.filter(voter => voter === next || victims.some(({ node }) => node === voter)).length < voters.length
  for (const outage of plan.outages) {
    const candidates = shuffled.filter(sparesMajority)
    victims.push(victimOf(candidates.find(node => hasRole(node, outage.role)) ?? random.pick(candidates), outage))
  }
  return victims
}

/** As many voters as the quorum can do without, and fewer than half of the brokers that do not vote. */
function largestMinority(nodes: readonly ClusterNode[], { breaksController }: LivenessPlan): ClusterNode[] {
  const rank = (node: ClusterNode) => (hasRole(node, 'controller') ? (breaksController ? -1 : 1) : 0)
  const voters = nodes.filter(({ isFirstVoter }) => isFirstVoter).sort((a, b) => rank(a) - rank(b))
  const others = nodes.filter(({ isFirstVoter }) => !isFirstVoter)
  return [voters, others].flatMap(kind => kind.slice(0, Math.max(0, (kind.length - 1) >> 1)))
}

function hasRole({ id, node }: ClusterNode, role: Role | undefined): boolean {
  if (role === 'controller') return node!.quorum.isLeader
  return role !== undefined && node!.image.topics.get(LED_TOPICS[role])?.partitions[0]?.leader === id
}
