// The methods of messages between nodes on the internal listener. A number is never reused for another method.

/** Notice: a raft message (src/raft/codec.ts). */
export const RPC_RAFT = 1
/** Request: an operation for the active controller. Heartbeats are among them. */
export const RPC_CONTROLLER = 2
/** Request, on the data lane: a follower's Fetch in Kafka's own encoding. */
export const RPC_FETCH = 4
/** Notice: the offset up to which a follower has flushed. */
export const RPC_PROMISE = 5
/** Request: a node's identity, cluster, voters and addresses, for a node that looks for its cluster (src/node/membership/formation.ts). */
export const RPC_CLUSTER_INFO = 7
/** Request: the gossip address of a node. The request contains that of the sender (src/node/membership/gossiping.ts). */
export const RPC_GOSSIP = 8
/** Request: a transaction coordinator asks the leaders of partitions to write markers (src/coordinators/transaction/between-brokers.ts). */
export const RPC_TRANSACTION_MARKERS = 9
/** Request: the leader of a partition asks a transaction coordinator to add the partition to a transaction, or whether it was added. */
export const RPC_TRANSACTION_PARTITIONS = 10
/** Request: reads or stores states of share groups (src/coordinators/share-state/between-brokers.ts). */
export const RPC_SHARE_STATES = 11
/** Request: the ends of partitions that a broker leads, and the lag of groups in them (src/broker/share-delivery/latest-offsets.ts). */
export const RPC_LATEST_OFFSETS = 12
/** Request, on the data lane: records for the dead letter topic of a share group (src/broker/share-delivery/dead-letters.ts). */
export const RPC_DEAD_LETTERS = 13
