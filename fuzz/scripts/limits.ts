// The sentences of the manual that allow a loss or an outage, and the circumstances in which each applies to a batch.
// A test checks that docs/operate has each sentence, so a limit that leaves the manual must leave the verdict too.
import type { Harm } from './disks.ts'

export const LIMITS = {
  lastCopy: 'no acknowledged record is lost if the topic has another in-sync replica',
  twoCopies: 'restore one node at a time',
  late: 'After that time the partition goes on without it',
  onlyHolder: 'With `min.insync.replicas=1`, the cluster may regard only one replica as complete',
  lostEnd: 'If a log loses bytes at its very end together with a crash',
  damagedLog: 'without another in-sync replica',
  unclean: 'Records that the new leader lacks leave the topic',
  twoHistories: 'The leaders take its newer records at their old offsets, unless clients have written to that partition meanwhile',
  movedAway: 'If the partition has moved off that node meanwhile, its log is set aside',
  olderHistory: 'The brokers wait for the missing voter, and nothing is lost',
  expiredTombstone: 'keys that were deleted since the split may be back',
  recovered: 'If the replica was out of sync, acknowledged records may be missing',
  displaced: 'a replica may lack an older value that compaction had removed in favour of a lost one',
  lostMarker: 'If a transaction marker was lost, the replicas may differ in the records that compaction had removed because of it',
  notSetAside: 'before its crash instead of setting them aside',
  noLeader: 'No running replica is known to have all acknowledged records',
  noController: 'if most voters were restored or are lost, no controller is elected',
  allDisks: 'all disks are lost',
} as const
export type Limit = keyof typeof LIMITS

/** The manual gives the other replicas 10 s. A node's wait begins a little before it serves. */
const LATE_MS = 9500

/** The situation of one batch at one moment. */
export interface BatchSituation {
  /** The replicas whose logs have the batch. */
  readonly keepers: readonly { readonly nodeId: number; readonly isAvailable: boolean }[]
  /** The nodes from which a harm took the batch, with the time for which each has served since. */
  readonly losers: readonly { readonly nodeId: number; readonly harm: Harm; readonly upMs: number }[]
  /** The last ISR that met min.insync.replicas. */
  readonly holders: readonly number[]
  /** The holders that the cluster may not count any more: they got an old copy, or have left the ELR because of a torn write. */
  readonly distrustedIds?: readonly number[]
  /** The lowest effective min.insync.replicas that the partition has had. */
  readonly minIsr: number
  /** True if the last keeper has just lost the batch by a step of the script, and not by a decision of its own. */
  readonly isJustTaken: boolean
  /** True from an operator's unclean election until the partition acknowledges a write. */
  readonly isElectedUncleanly: boolean
}

/** Returns the limit that lets the partition go on without the batch from now on, if there is one. */
export function limitOf(situation: BatchSituation): Limit | undefined {
  const { keepers, losers, holders, distrustedIds = [], minIsr, isJustTaken, isElectedUncleanly } = situation
  if (keepers.length === 0) return isJustTaken && losers.length >= minIsr ? 'lastCopy' : undefined
  const available = keepers.filter(({ isAvailable }) => isAvailable)
  if (isElectedUncleanly && available.length === 0) return 'unclean'
  // A node notices every other harm when it starts.
  const unaware = losers.filter(({ harm }) => harm === 'restore' || harm === 'shorten')
  if (unaware.length > 1 && !available.some(({ nodeId }) => holders.includes(nodeId))) return 'twoCopies'
  for (const { nodeId, harm, upMs } of unaware) {
    if (holders.length === 1 && holders[0] === nodeId) return harm === 'restore' ? 'onlyHolder' : 'lostEnd'
    if (upMs >= LATE_MS && available.length === 0) return harm === 'restore' ? 'late' : 'lostEnd'
  }
  // Damage at the end of a log looks like a torn write, so the last leader may go on when it has waited for the others.
  const hasWaited = losers.some(({ harm, upMs }) => harm === 'flip' && upMs >= LATE_MS)
  const isNoHolderLeft = holders.every(id => distrustedIds.includes(id) || losers.some(({ nodeId }) => nodeId === id))
  return hasWaited && isNoHolderLeft && available.length === 0 ? 'damagedLog' : undefined
}
