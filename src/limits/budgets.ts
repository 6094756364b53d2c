// All budgets of a node: how much memory, time and how many connections its parts may use. docs/reference/limits.md has the ones that users
// notice.
// Each part takes its budget from this table. Constants of an algorithm stand beside the algorithm.
//
// Memory budgets with `shrinks` get smaller in a container with little memory, so that the kernel does not kill the node: from
// PLENTY_BYTES on they have their full size, below it they fall in proportion to the memory above BASE_BYTES, to LEAST_SHARE at the least.
import type { Env } from '../env/env.ts'

const MIB = 1024 * 1024

export interface Budget {
  /** In bytes, milliseconds or pieces, as the chapter of the table says. */
  readonly size: number
  /** True if the size depends on the container's memory limit. */
  readonly shrinks?: boolean
  /** The part of the node that has this budget for itself. */
  readonly per: 'node' | 'client connection' | 'connection to a node' | 'leader' | 'database' | 'partition' | 'request'
  readonly whenUsedUp: string
}

export const MEMORY = {
  /** Requests in memory, including incomplete ones. Default of queued.max.request.bytes; a configured value is used as it is. */
  requests: {
    size: 24 * MIB,
    shrinks: true,
    per: 'node',
    whenUsedUp:
      'connections are paused and resume in order; ' +
      'at twice the budget, the connections that have waited longest with an incomplete request are closed',
  },
  /** Requests in flight on one connection. */
  requestsOfConnection: { size: 8 * MIB, per: 'client connection', whenUsedUp: 'the connection is paused; a single request may be larger' },
  /** Fetched records and responses that clients have not read. */
  fetchResponses: { size: 24 * MIB, shrinks: true, per: 'node', whenUsedUp: 'each fetch request gets one batch' },
  /** The same, including the single batches. */
  fetchResponsesAtMost: {
    size: 36 * MIB,
    shrinks: true,
    per: 'node',
    whenUsedUp: 'fetch requests wait until they time out and return no records, so consumers retry',
  },
  /** Responses that clients have not read. */
  unreadResponses: { size: 16 * MIB, per: 'node', whenUsedUp: 'a client that reads nothing for 15 seconds is disconnected' },
  /** TLS handshakes in progress. */
  handshakes: {
    size: 24 * MIB,
    shrinks: true,
    per: 'node',
    whenUsedUp: 'further connections wait, newest first, and handshakes that take more than 2 s are closed one by one',
  },
  /** Partitions of incremental fetch sessions (KIP-227). */
  fetchSessions: {
    size: 24 * MIB,
    shrinks: true,
    per: 'node',
    whenUsedUp: 'fetch sessions are not created or extended, and clients send full fetch requests',
  },
  /** The newest records of all partitions. At most an eighth of the JavaScript heap. */
  newestRecords: { size: 64 * MIB, shrinks: true, per: 'node', whenUsedUp: 'older records are read from the segment files' },
  /** Older records that fast consumers have not asked for yet. */
  readAhead: { size: 24 * MIB, shrinks: true, per: 'node', whenUsedUp: 'older records are read when consumers ask for them' },
  /** Records from the archive that consumers read or are about to, and the indexes of their segments. Only with tiered storage. */
  remoteRecords: { size: 40 * MIB, shrinks: true, per: 'node', whenUsedUp: 'consumers of archived records take turns' },
  /** Members of all groups. */
  groupMembers: { size: 128 * MIB, per: 'node', whenUsedUp: 'new members get COORDINATOR_NOT_AVAILABLE, and clients retry' },
  /** The youngest connections of transactional producers, by which late requests are recognised. 4,000 to 10,000 transactional ids. */
  connectionOrder: {
    size: 4 * MIB,
    shrinks: true,
    per: 'node',
    whenUsedUp: 'the ids that have been idle longest are forgotten, and a late request of theirs is carried out as in Kafka',
  },
  /** Fetched records that a follower has not written yet. */
  unwrittenFetches: {
    size: 32 * MIB,
    shrinks: true,
    per: 'leader',
    whenUsedUp: 'the follower fetches no more until its disk has caught up',
  },
  /** Writes that LevelDB collects before it writes a table. */
  databaseWrites: { size: 8 * MIB, shrinks: true, per: 'database', whenUsedUp: 'LevelDB writes a table' },
  /** Memory kept for the next requests of clients. */
  spareForRequests: { size: 16 * MIB, shrinks: true, per: 'node', whenUsedUp: 'memory is freed and allocated again' },
  /** Memory kept for the next reads of segment files: two fetch requests for sixteen partitions with a client's default limits. */
  spareForReads: { size: 32 * MIB, shrinks: true, per: 'node', whenUsedUp: 'memory is freed and allocated again' },
  /** Memory kept for the next responses of other nodes. */
  spareForResponses: { size: 16 * MIB, shrinks: true, per: 'node', whenUsedUp: 'memory is freed and allocated again' },
  /** Requests of another node that are not answered yet. */
  requestsOfNode: { size: 64 * MIB, per: 'connection to a node', whenUsedUp: 'the connection is paused' },
  /** Requests that wait until another node reads. */
  unsentToNode: { size: 64 * MIB, per: 'connection to a node', whenUsedUp: 'new requests to this node fail, and are retried' },
  /** Requests that wait for a connection to another node. */
  waitingForNode: { size: 8 * MIB, per: 'connection to a node', whenUsedUp: 'new requests to this node fail, and are retried' },
} as const satisfies Record<string, Budget>

/** Approximate memory of a TLS connection that has not finished its handshake. */
export const HANDSHAKE_BYTES = 96 * 1024

export const TIME = {
  /** A TLS handshake. */
  handshake: { size: 10_000, per: 'client connection', whenUsedUp: 'the connection is closed' },
  /** Requests that arrive while the broker registers. */
  requestsAtStart: { size: 3000, per: 'request', whenUsedUp: 'the connection is closed, and the client connects again' },
  /** From the beginning of a connection until its client has logged in, at listeners where clients have to. Checked every 15 seconds. */
  login: { size: 30_000, per: 'client connection', whenUsedUp: 'the connection is closed' },
  /** Requests in progress when the node closes. */
  requestsAtEnd: { size: 5000, per: 'node', whenUsedUp: 'the connections are closed' },
  /**
   * After the lease of a leader has ended, as it does while a new controller is elected: the wait for its renewal. Batches of idempotent
   * producers that are in the log wait, and so do requests to coordinators.
   */
  endedLease: { size: 2000, per: 'request', whenUsedUp: 'the client is told to look for another leader or coordinator' },
  /** A leader asks the controller whether it still leads, before a response that costs a client its position. */
  leadershipProof: { size: 2000, per: 'request', whenUsedUp: 'the partition gets NOT_LEADER_OR_FOLLOWER, and the client retries' },
  /** The first fetch requests of a share group wait until the offset at which it begins is stored. */
  shareStart: { size: 5000, per: 'partition', whenUsedUp: 'the partition gets NOT_LEADER_OR_FOLLOWER, and the client retries' },
  /** A produce request waits for a disk budget that is freeing space. */
  spaceInBudget: { size: 5000, per: 'request', whenUsedUp: 'the waiting batches get KAFKA_STORAGE_ERROR, and clients send them again' },
  /** Asking all coordinators which records are read. */
  groupPositions: { size: 2000, per: 'request', whenUsedUp: 'all records count as unread, and the request is retried' },
  /** The bytes that a follower with a disk budget has granted its leader, unless it renews the grant. */
  diskGrant: {
    size: 10_000,
    per: 'leader',
    whenUsedUp: 'the leader stops enforcing the disk budget of a follower that has not reported its free space in time',
  },
  /** Transactions neither begin nor end while the logs are cut for the archive. That usually takes four round trips between nodes. */
  archivePause: { size: 1000, per: 'node', whenUsedUp: 'transactions resume, and the restore point is attempted again' },
  /** A round of the archive waits for partitions with a large backlog. */
  archiveBacklog: {
    size: 30_000,
    per: 'node',
    whenUsedUp: 'the manifest lists only the records that have been archived so far',
  },
  /** A round of the archive waits for a broker. */
  archiveCopy: { size: 60_000, per: 'node', whenUsedUp: 'the manifest is written without the new records of that broker' },
  /** The last round of the archive when the node closes. */
  archiveAtEnd: { size: 5000, per: 'node', whenUsedUp: 'the node stops, and its newest records are archived later' },
  /** Passing leaderships to other nodes, while the controller answers. */
  handingOver: { size: 30_000, per: 'node', whenUsedUp: 'the node stops, and the controller elects new leaders afterwards' },
} as const satisfies Record<string, Budget>

/** Sizes are shares of the files and sockets that the process may have open. The rest is for databases, other nodes and Node itself. */
export const SHARE_OF_FILES = {
  /** Also limited by max.connections. */
  clientConnections: {
    size: 0.5,
    per: 'node',
    whenUsedUp: 'new connections replace the oldest ones that have not logged in, or are closed on arrival',
  },
  /** TLS connections that have not finished their handshake. */
  handshakes: { size: 0.1, per: 'node', whenUsedUp: 'the connections that have waited longest are closed' },
  segmentFiles: { size: 0.2, per: 'node', whenUsedUp: 'unused files are closed, and a write waits until its file may be opened' },
} as const satisfies Record<string, Budget>

/** Sizes are shares of disk.budget, which limits the whole data directory (src/broker/disk-budget/). */
export const DISK_BUDGET = {
  /** For commits, markers, metadata and compaction while new records are refused. At most 1 GiB. */
  margin: { size: 1 / 8, per: 'node', whenUsedUp: 'a follower stops replicating records; offset commits and metadata changes continue' },
  /** Kept free below the margin by deleting read records. At most 1 GiB. */
  headroom: { size: 1 / 16, per: 'node', whenUsedUp: 'new records wait, or the oldest are deleted unread (disk.budget.policy)' },
  /** One segment; less with more than eight logs. */
  segment: { size: 1 / 64, per: 'partition', whenUsedUp: 'the next segment begins' },
} as const satisfies Record<string, Budget>

export const COUNTS = {
  /** Idempotent producers that the logs remember. Each takes about 400 bytes. */
  producers: { size: 500_000, per: 'node', whenUsedUp: 'the producers that have been idle longest are forgotten, as if they had expired' },
  /** With more of them, writing a snapshot would take many milliseconds. */
  producersOfPartition: {
    size: 100_000,
    per: 'partition',
    whenUsedUp: 'the producers that have been idle longest are forgotten, as if they had expired',
  },
  /** Partitions that members of share groups read, each member counted. */
  sharedPartitions: {
    size: 50_000,
    per: 'node',
    whenUsedUp: 'share sessions are not created or extended, and their members retry',
  },
  /** Stored batches that are read to be compared with a duplicate. */
  duplicateReads: { size: 8, per: 'node', whenUsedUp: 'other duplicates wait for their acknowledgement' },
  /** Writes to dead letter topics of share groups. Each takes up to a few MiB. */
  deadLetterWrites: { size: 4, per: 'node', whenUsedUp: 'failed records wait in their partitions' },
  /** Uploads of backlogs to the archive, and as many of closed segments. Each holds one part of its object in memory. */
  archiveUploads: { size: 2, per: 'node', whenUsedUp: 'the other partitions wait' },
  /** Places in the archive with the records of one round and partition. Every node keeps about 150 bytes for each. */
  archiveTails: { size: 100_000, per: 'node', whenUsedUp: "a partition's archived records are merged into one object earlier than usual" },
  /** Partitions for which fetch requests wait. */
  awaitedPartitions: { size: 100_000, per: 'node', whenUsedUp: 'fetch requests for more than 100 partitions are answered at once' },
  /** Heartbeats a second from members of consumer, share and streams groups, beyond those of the configured interval. */
  earlyHeartbeats: { size: 40, per: 'node', whenUsedUp: 'the members get longer heartbeat intervals, and learn of a rebalance later' },
  /** The same from members that wait for partitions, or have to give some up. */
  waitingHeartbeats: { size: 100, per: 'node', whenUsedUp: 'these members get longer heartbeat intervals' },
} as const satisfies Record<string, Budget>

/** Approximate memory use of a node without partitions and clients. */
const BASE_BYTES = 64 * MIB
/** A node that uses all budgets in full fits into this memory limit. */
export const PLENTY_BYTES = 512 * MIB
const LEAST_SHARE = 0.05

/** The part of its container that a process's memory budgets depend on. */
export type MemoryLimit = Pick<Env, 'memoryLimitBytes'>

/** Size of a memory budget in this process, in bytes. */
export function memoryFor(limit: MemoryLimit, name: keyof typeof MEMORY): number {
  const { size, shrinks }: Budget = MEMORY[name]
  return shrinks === true ? budgetWithin(limit, size) : size
}

/**
 * Reduces a memory budget in a small container.
 * @param bytes  the budget on a machine with plenty of memory
 * @returns the budget to use in this process
 */
export function budgetWithin({ memoryLimitBytes = Number.POSITIVE_INFINITY }: MemoryLimit, bytes: number): number {
  const share = (memoryLimitBytes - BASE_BYTES) / (PLENTY_BYTES - BASE_BYTES)
  return Math.floor(bytes * Math.min(1, Math.max(LEAST_SHARE, share)))
}
