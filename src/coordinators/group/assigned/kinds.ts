// The three kinds of groups to whose members the coordinator assigns partitions or tasks, and all that differs between them. Everything
// else stands once, in this folder: epochs and the target assignment (target.ts), the way of a member to its target (reconcile.ts), static
// members and fencing (members.ts), sessions and memory (held-groups.ts), the six records (records.ts), and commits (commits.ts).
//
// Differences that are values stand in `KINDS`. These are code, in the folder of each kind; the last column names the file:
//
//                       ../consumer (KIP-848)          ../share-group (KIP-932)      ../streams (KIP-1071)
// a member reads        topics by name or expression   topics by name                the topics of the topology      heartbeat
// the epoch rises for   other subscriptions or topics, the same, and a new member    other members, topics, tags,    heartbeat
//                       and a member that goes         without topics                racks or standby tasks
// assignors             uniform, range                 simple                        sticky, with standby tasks      assignor
// a partition has       one owner                      any number of members         one active task                 heartbeat
// a member gets it      when its owner gives it up     at once                       as in a consumer group          heartbeat
// static members        yes                            no                            yes                             heartbeat
// states besides Empty  Assigning, Reconciling         none                          Assigning, Reconciling,         group
// and Stable                                                                         NotReady
// the record `topics`   the topics of an expression    the partitions with a state   the topology                    records
// types of records      3, 5 to 8, 16                  10 to 15                      17, 19 to 23                    records
//
// Only consumer groups have members with the classic protocol (../consumer/classic-members.ts). Only streams groups wait for more members
// before their first assignment, and pass addresses between members (../streams/streams-groups.ts). Only share groups commit no offsets
// (../assigned-groups.ts): the leaders of their partitions keep their progress in __share_group_state.

/** Kafka's names, as they stand in ListGroups and in the names of settings. */
export type KindName = 'consumer' | 'share' | 'streams'

function row<const T>(consumer: T, share: T, streams: T): Readonly<Record<KindName, T>> {
  return { consumer, share, streams }
}

// biome-ignore format: a table
export const KINDS = {
  //                          consumer          share          streams
  /** The name in messages. */
  title:                  row('Consumer group', 'Share group', 'Streams group'),
  /**
   * The first member ends a classic group with the same id. `inUse`: also one with members, which come along; `empty`: only one without
   * members; `never`: none, not even one that only has offsets.
   */
  replacesClassicGroup:   row('inUse',          'never',       'empty'),
  /** A client with the classic protocol ends an empty group by joining it. */
  yieldsToClassicGroup:   row(true,             false,         true),
  /** The epoch of the target assignment of a new group. */
  firstTargetEpoch:       row(0,                0,             1),
  /** When the last member leaves, the target assignment gets the epoch of the group. */
  retargetsWhenEmpty:     row(true,             false,         true),
  /** When a group is deleted, the record `topics` goes after the record `epoch`, and not before it. */
  deletesTopicsLast:      row(false,            false,         true),
} as const
