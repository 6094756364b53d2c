// Fetch (1): reads record batches, for consumers and followers. KIP-227 (sessions), KIP-320 (epochs), KIP-392 (read replicas), KIP-516
// (topic ids, 13+), KIP-903 (replica epochs), KIP-951, KIP-853, KIP-1166.
import { api, arr, FIRST_OWN_TAG, i8, i16, i32, i64, MAX_I64, receivedProducerId, records, str, struct, uuid } from '../schema.ts'

export const Fetch = api('Fetch', 1, '4-18', {
  flex: 12,
  request: {
    clusterId: str.null().tag(0, '12+'),
    replicaId: i32.in('-14', -1),
    replicaState: struct({ replicaId: i32.def(-1), replicaEpoch: i64.def(-1) }).tag(1, '15+'),
    maxWaitMs: i32,
    minBytes: i32,
    maxBytes: i32.def(0x7fffffff),
    isolationLevel: i8.def(0),
    sessionId: i32.in('7+'),
    sessionEpoch: i32.in('7+', -1),
    topics: arr({
      topic: str.in('-12'),
      topicId: uuid.in('13+'),
      partitions: arr({
        partition: i32,
        currentLeaderEpoch: i32.in('9+', -1),
        fetchOffset: i64.clamped(),
        lastFetchedEpoch: i32.in('12+', -1),
        logStartOffset: i64.in('5+', -1),
        partitionMaxBytes: i32,
        replicaDirectoryId: uuid.tag(0, '17+'),
        highWatermark: i64.tag(1, '18+', MAX_I64),
        /** Only between Ottla's brokers (src/replication/leader/best-log.ts), like the two fields after it. */
        recentEpochs: arr({ epoch: i32, startOffset: i64 }).tag(FIRST_OWN_TAG, '17+'),
        reachedEpoch: i32.tag(FIRST_OWN_TAG + 1, '17+', -1),
        committedOffset: i64.tag(FIRST_OWN_TAG + 2, '17+', -1),
      }),
    }),
    forgottenTopicsData: arr({ topic: str.in('-12'), topicId: uuid.in('13+'), partitions: arr(i32) }).in('7+'),
    rackId: str.in('11+'),
  },
  response: {
    throttleTimeMs: i32.def(0),
    errorCode: i16.in('7+'),
    sessionId: i32.in('7+'),
    responses: arr({
      topic: str.in('-12'),
      topicId: uuid.in('13+'),
      partitions: arr({
        partitionIndex: i32,
        errorCode: i16.def(0),
        highWatermark: i64,
        lastStableOffset: i64.def(-1),
        logStartOffset: i64.in('5+', -1),
        divergingEpoch: struct({ epoch: i32.def(-1), endOffset: i64.def(-1) }).tag(0, '12+'),
        currentLeader: struct({ leaderId: i32.def(-1), leaderEpoch: i32.def(-1) }).tag(1, '12+'),
        snapshotId: struct({ endOffset: i64.def(-1), epoch: i32.def(-1) }).tag(2, '12+'),
        /** Only between Ottla's brokers (src/replication/follower/renewal.ts). */
        removals: struct({ endOffset: i64.def(0), count: i64.def(0) }).tag(FIRST_OWN_TAG, '17+'),
        /** Only for a follower that has no record of the leader's epoch yet (src/log/state/reached-epoch.ts). */
        epochStartOffset: i64.tag(FIRST_OWN_TAG + 1, '17+', 0),
        abortedTransactions: arr({ producerId: receivedProducerId, firstOffset: i64 }).null(),
        preferredReadReplica: i32.in('11+', -1),
        records: records.null(),
      }),
    }),
    nodeEndpoints: arr({ nodeId: i32, host: str, port: i32, rack: str.null() }).tag(0, '16+'),
  },
})

/** Returns the epoch of the fetch that follows on one with this epoch in the same session. 0 only opens a session (KIP-227). */
export function nextSessionEpoch(sessionEpoch: number): number {
  return sessionEpoch >= 0x7fffffff ? 1 : sessionEpoch + 1
}
