// The steps of scripts. A step that is impossible when its turn comes is left out, so every part of a script is a script.
// `may` asks only whether a step can happen at all. Whether the manual allows its result is a matter for the verdict.
import type { Admin } from '../../src/client/admin/admin.ts'
import type { Clients } from './clients.ts'
import type { Machine, ScriptCluster } from './cluster.ts'
import { appendTornBatches, flipBits, type Harm, intactBatches, removeLastBatches, removeLogFolders, replaceData, wipe } from './disks.ts'
import type { Ledger } from './ledger.ts'
import { TOPIC } from './setup.ts'
import type { Voters } from './voters.ts'

export interface Playing {
  readonly cluster: ScriptCluster
  readonly clients: Clients
  readonly ledger: Ledger
  readonly voters: Voters
}

interface StepKind {
  readonly hasNode: boolean
  /** @param machine  has no meaning for a step without a node */
  may(playing: Playing, machine: Machine): boolean
  /** The pause after the step begins when the result settles. Most steps do not wait for their requests. */
  run(playing: Playing, machine: Machine): Promise<void> | void
}

/** Longer than a leader waits for a replica that stays away. */
const WAIT_MS = 11_000
const BLIP_MS = 2000
const BURST_RECORDS = 6
const TRICKLE = { writes: 20, pauseMs: 4 }
const KEYS = ['a', 'b', 'c']
/** Each write closes a segment. The cleaner needs one pass to find a tombstone, and a later one to remove it. */
const COMPACTION = { writes: 8, pauseMs: 600 }

const ofNode = (may: StepKind['may'], run: StepKind['run']): StepKind => ({ hasNode: true, may, run })
const ofCluster = (may: (playing: Playing) => boolean, run: (playing: Playing) => Promise<void> | void): StepKind => ({
  hasNode: false,
  may,
  run,
})

const runs = (_: Playing, { node }: Machine): boolean => node.host.running
const isHealthy = (playing: Playing, machine: Machine): boolean => runs(playing, machine) && machine.fault === undefined
const hasLeader = ({ clients }: Playing): boolean => clients.leaders.length > 0
const hasBroker = ({ cluster }: Playing): boolean => cluster.brokers.some(({ node }) => node.serves)
const hasRecords = ({ cluster }: Playing, { node }: Machine): boolean =>
  cluster.topicPartitions.some(state => intactBatches(node, state).length > 0)
/** A cluster cannot outlive the disk of its only controller. */
const isReplaceable = ({ cluster }: Playing, { node }: Machine): boolean => node.isBroker || cluster.setup.voters > 1

export const STEPS = {
  // Clients
  write: ofCluster(hasLeader, write),
  burst: ofCluster(hasLeader, playing => {
    for (let i = 0; i < BURST_RECORDS; i++) write(playing)
  }),
  /** Sends records with acks=1 during the next steps. They reach a leader that serves for a moment, or has too few replicas in sync. */
  trickle: ofCluster(
    () => true,
    playing => void trickle(playing),
  ),
  /** Writes a tombstone for each key of `write`. */
  delete: ofCluster(hasLeader, ({ clients }) => {
    for (const key of KEYS) void clients.write(key, { isTombstone: true })
  }),
  /** Writes another key for so long that the running replicas remove old values, tombstones and markers. */
  compact: ofCluster(playing => hasLeader(playing) && playing.cluster.setup.compact === 1, compact),
  begin: ofCluster(
    playing => hasBroker(playing) && playing.clients.transaction === 'none',
    ({ clients }) => void clients.begin(),
  ),
  commit: ofCluster(
    ({ clients }) => clients.transaction === 'open',
    ({ clients }) => clients.end({ commits: true }),
  ),
  abort: ofCluster(
    ({ clients }) => clients.transaction === 'open',
    ({ clients }) => clients.end({ commits: false }),
  ),
  wait: ofCluster(
    () => true,
    ({ cluster }) => cluster.sleep(WAIT_MS),
  ),

  // Processes and machines
  start: ofNode(
    (playing, machine) => !runs(playing, machine),
    (_, { node }) => node.start(),
  ),
  stop: ofNode(
    (_, { node }) => node.serves,
    ({ ledger }, { node }) => {
      ledger.disturbed()
      void node.stop()
    },
  ),
  kill: ofNode(runs, (playing, machine) => crash(playing, machine, { power: false, silent: false })),
  /** The machine loses its power, and the others hear nothing of it. */
  power: ofNode(runs, (playing, machine) => crash(playing, machine, { power: true, silent: true })),
  /** The machine loses its power in the middle of a write. */
  torn: ofNode(
    (playing, machine) => machine.node.serves && hasRecords(playing, machine),
    (playing, machine) => crash(playing, machine, { power: true, silent: false, off: () => appendTornBatches(machine.node) }),
  ),
  /** All brokers lose their power. */
  blackout: ofCluster(hasBroker, playing => {
    for (const machine of playing.cluster.brokers) if (runs(playing, machine)) crash(playing, machine, { power: true, silent: false })
  }),

  // Faults that heal
  /** Cuts the node off from the other nodes. Clients still reach it. */
  isolate: ofNode(isHealthy, isolate),
  /** As `isolate`, and heals after 2 s. */
  blip: ofNode(isHealthy, (playing, machine) => {
    isolate(playing, machine)
    void playing.cluster.sleep(BLIP_MS).then(() => playing.cluster.heal([machine]))
  }),
  /** The node's disk stops responding. */
  hang: ofNode(isHealthy, ({ cluster, ledger }, machine) => {
    ledger.disturbed()
    cluster.hang(machine)
  }),
  heal: ofCluster(
    ({ cluster }) => cluster.machines.some(({ fault }) => fault !== undefined),
    ({ cluster }) => cluster.heal(),
  ),

  // Disks
  /** Copies the data directory for `restore`, like a snapshot of the file system. */
  copy: ofNode(isReplaceable, (_, machine) => void (machine.copy = machine.node.copyDisk())),
  restore: harm(
    'restore',
    (_, { copy }) => copy !== undefined,
    (_, { node, copy }) => replaceData(node, copy!),
  ),
  wipe: harm('wipe', isReplaceable, (_, { node }) => wipe(node)),
  nofolder: harm('nofolder', hasRecords, (_, { node }) => removeLogFolders(node)),
  flip: harm('flip', hasRecords, ({ cluster }, { node }) => flipBits(node, cluster.world.stream(`flip ${cluster.world.now}`))),
  shorten: harm('shorten', hasRecords, (_, { node }) => removeLastBatches(node)),

  // The operator
  /** Changes min.insync.replicas to 1, or from 1 to 2. */
  minisr: operation((admin, { cluster }) => {
    const value = cluster.topicPartitions[0]!.minIsr === 1 ? 2 : 1
    return admin.incrementalAlterConfigs([
      { type: 'topic', name: TOPIC, operations: [{ operation: 'set', name: 'min.insync.replicas', value }] },
    ])
  }),
  prefer: operation(admin => admin.electLeaders('preferred', null)),
  unclean: ofCluster(
    playing => hasBroker(playing) && playing.cluster.partitions.some(({ leader }) => leader === -1),
    playing => void electUncleanly(playing),
  ),
  /** Moves the topic's replicas off the broker. */
  remove: reassignment((replicas, id) => replicas.filter(other => other !== id)),
  /** Gives the broker a replica of each partition, or cancels their removal. */
  add: reassignment((replicas, id) => [...new Set([...replicas, id])]),
  unvote: ofNode(
    (playing, { id }) => hasBroker(playing) && playing.voters.has(id),
    ({ clients, voters }, { id }) => void clients.administer(admin => voters.remove(admin, id)),
  ),
  /** Makes the node a voter, in place of its former disk if that still has the vote. */
  vote: ofNode(
    (playing, machine) => hasBroker(playing) && playing.voters.mayJoin(machine),
    ({ clients, voters }, machine) => void clients.administer(admin => voters.add(admin, machine)),
  ),
} satisfies Record<string, StepKind>
export type StepName = keyof typeof STEPS

export function electUncleanly({ clients, ledger }: Playing): Promise<boolean> {
  ledger.allowsUnclean = true
  return clients.administer(admin => admin.electLeaders('unclean', null))
}

function write({ clients, cluster }: Playing): void {
  void clients.write(KEYS[Math.floor(clients.sent.length / cluster.setup.partitions) % KEYS.length]!)
}

/** Each record has its own key. If compaction removed one, the ledger would take the gap for a lost record that had the same offset. */
async function trickle({ clients, cluster }: Playing): Promise<void> {
  for (let i = 0; i < TRICKLE.writes; i++) {
    void clients.write(`trickle-${clients.sent.length}`, { acks: 1 })
    await cluster.sleep(TRICKLE.pauseMs)
  }
}

async function compact({ clients, cluster }: Playing): Promise<void> {
  for (let i = 0; i < COMPACTION.writes; i++) {
    void clients.write('filler')
    await cluster.sleep(COMPACTION.pauseMs)
  }
}

function crash(
  { ledger }: Playing,
  machine: Machine,
  how: { readonly power: boolean; readonly silent: boolean; readonly off?: () => void },
): void {
  ledger.crash(machine, () => machine.node.kill({ ...how, downMs: Number.POSITIVE_INFINITY }))
}

function isolate({ cluster, ledger }: Playing, machine: Machine): void {
  ledger.disturbed()
  cluster.isolate(machine)
}

function harm(name: Harm, may: StepKind['may'], change: (playing: Playing, machine: Machine) => void): StepKind {
  return ofNode(
    (playing, machine) => !runs(playing, machine) && may(playing, machine),
    (playing, machine) => {
      playing.ledger.harm(machine, name, () => change(playing, machine))
      if (name === 'restore') playing.voters.restored(machine)
    },
  )
}

function operation(request: (admin: Admin, playing: Playing) => Promise<unknown>): StepKind {
  return ofCluster(hasBroker, playing => void playing.clients.administer(admin => request(admin, playing)))
}

function reassignment(change: (replicas: readonly number[], id: number) => number[]): StepKind {
  const movesOf = ({ cluster }: Playing, { id }: Machine) =>
    cluster.topicPartitions.flatMap(({ partition, replicas, removingReplicas }) => {
      const target = replicas.filter(each => !removingReplicas.includes(each))
      const changed = change(target, id)
      return changed.length === target.length || changed.length === 0 ? [] : [{ topic: TOPIC, partition, replicas: changed }]
    })
  return ofNode(
    (playing, machine) => hasBroker(playing) && machine.node.isBroker && movesOf(playing, machine).length > 0,
    (playing, machine) => void playing.clients.administer(admin => admin.alterPartitionReassignments(movesOf(playing, machine))),
  )
}
