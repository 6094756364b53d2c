// The arguments of each method of the admin client. Tables of options stand beside the requests that use them.
// Rules that depend on the cluster, such as whether a partition exists, are checked by the brokers.
import { type Calls, type Checked, lenient, strict } from '../../util/input/calls.ts'
import { optionsOf, type Table } from '../../util/input/options.ts'
import {
  configValue,
  either,
  listOf,
  mapOf,
  matching,
  name,
  nullable,
  objectOf,
  oneOf,
  orNull,
  type Shape,
  text,
  time,
  whole,
} from '../../util/input/shape.ts'
import type { OffsetSpec } from '../api.ts'
import { NAMED_SPECS } from '../engine.ts'
import { INT16_MAX, NODE_ID, OF_RESULTS, OFFSETS_TO_COMMIT, PARTITION_FIELDS, TOPIC_PARTITIONS } from '../input.ts'
import { WAIT_OPTIONS } from '../signal.ts'
import { ACL_WORDS, type AclFilter, type NewAcl } from './access/acls.ts'
import type { QuotaChange } from './access/quotas.ts'
import { NEW_USER, REMOVE_USER_OPTIONS } from './access/users.ts'
import type { Admin } from './admin.ts'
import { ADMIN_OPTIONS, CHANGE_OPTIONS } from './call.ts'
import { DESCRIBE_CLUSTER_OPTIONS, type RaftVoter } from './cluster.ts'
import { type ConfigResource, type ConfigUpdate, OPERATION_NUMBERS, RESOURCE_NUMBERS } from './configs.ts'
import { GROUP_FILTER, LIST_GROUP_OFFSETS_OPTIONS } from './groups/groups.ts'
import type { Reassignment } from './reassignments.ts'
import { LIST_OFFSETS_OPTIONS, type OffsetQuery, type RecordsToDelete } from './records.ts'
import { LIST_TOPICS_OPTIONS, NEW_PARTITIONS, NEW_TOPIC } from './topics.ts'
import { type HangingTransaction, TRANSACTION_FILTER } from './transactions.ts'

/** The options of every call, and those of a table. */
function optionsWith<Rows extends Table>(rows: Rows) {
  return optionsOf({ ...ADMIN_OPTIONS, ...WAIT_OPTIONS, ...rows }, { instead: { timeout: 'Use timeoutMs.' } })
}

const options = optionsWith({})
const changeOptions = optionsWith(CHANGE_OPTIONS)
const names = listOf(name)

const newTopics = listOf(
  optionsOf(NEW_TOPIC, {
    instead: {
      topic: 'Use name.',
      partitions: 'Use numPartitions.',
      replicas: 'Use replicationFactor.',
      replicaAssignment: 'Use assignments.',
      configEntries: "Use configs, such as { 'retention.ms': 60_000 }.",
      config: "Use configs, such as { 'retention.ms': 60_000 }.",
    },
  }),
  "a list of topics, such as [{ name: 'orders' }]",
)
const newPartitions = listOf(
  optionsOf(NEW_PARTITIONS, { instead: { topic: 'Use name.', numPartitions: 'Use count, the new total.' } }),
  "a list such as [{ name: 'orders', count: 6 }]",
)

const SPEC = "'earliest', 'latest', 'maxTimestamp' or { timestamp }"
const spec = either(
  SPEC,
  matching(SPEC, value => Object.keys(NAMED_SPECS).includes(value as string)),
  objectOf<Extract<OffsetSpec, object>>({ timestamp: time }, { tolerated: OF_RESULTS }),
)
const offsetQuery = objectOf<OffsetQuery>({ ...PARTITION_FIELDS, spec }, { tolerated: OF_RESULTS })
const recordsToDelete = objectOf<RecordsToDelete>(
  { ...PARTITION_FIELDS, beforeOffset: either("an offset or 'all'", oneOf('all'), whole(-1)) },
  { tolerated: OF_RESULTS },
)
const reassignment = objectOf<Reassignment>({ ...PARTITION_FIELDS, replicas: orNull(listOf(NODE_ID)) }, { tolerated: OF_RESULTS })
const voter = objectOf<RaftVoter>({ nodeId: NODE_ID, directoryId: name })
const hangingTransaction = objectOf<HangingTransaction>(
  { ...PARTITION_FIELDS, startOffset: whole(0) },
  { tolerated: new Set(['producerId', 'exactProducerId', 'producerEpoch', 'coordinatorEpoch', 'lastTimestamp']) },
)

/** Broker ids may be given as numbers. */
const resourceName: Shape = value => (typeof value === 'number' ? String(value) : text(value, []))
const resourceFields = { type: oneOf(...Object.keys(RESOURCE_NUMBERS)), name: resourceName }
const configResource = objectOf<ConfigResource>({ ...resourceFields, keys: nullable(names) })
const configOperation = objectOf<ConfigUpdate['operations'][number]>({
  operation: oneOf(...Object.keys(OPERATION_NUMBERS)),
  name,
  value: nullable(configValue),
})
const configUpdate = objectOf<ConfigUpdate>({
  ...resourceFields,
  operations: listOf(configOperation, "a list such as [{ operation: 'set', name: 'retention.ms', value: 60_000 }]"),
})

const principal = matching("'User:NAME'", value => typeof value === 'string' && /^[^:]+:./s.test(value))
const newAcl = objectOf<NewAcl>({
  principal,
  operation: oneOf(...ACL_WORDS.operations),
  resourceType: oneOf(...ACL_WORDS.resourceTypes),
  resourceName: name,
  permission: nullable(oneOf(...ACL_WORDS.permissions)),
  patternType: nullable(oneOf(...ACL_WORDS.patternTypes)),
  host: nullable(text),
})
const aclFilter = objectOf<AclFilter>({
  principal: nullable(principal),
  permission: nullable(oneOf(...ACL_WORDS.permissions)),
  operation: nullable(oneOf(...ACL_WORDS.operations)),
  resourceType: nullable(oneOf(...ACL_WORDS.resourceTypes)),
  resourceName: nullable(name),
  patternType: nullable(oneOf(...ACL_WORDS.patternTypes, 'MATCH')),
  host: nullable(text),
})
const quota = matching('a number above 0, or null', value => value === null || (typeof value === 'number' && value > 0))
const quotaChange = objectOf<QuotaChange>({ user: nullable(name), clientId: nullable(name), ip: nullable(name), quotas: mapOf(quota) })
const newUser = optionsOf(NEW_USER, { instead: { username: 'Use name.', secret: 'Use password.' } })

export const ADMIN_CALLS = {
  createTopics: lenient({ topics: newTopics, options: changeOptions }),
  deleteTopics: lenient({ names, options }),
  createPartitions: lenient({ topics: newPartitions, options: changeOptions }),
  listTopics: lenient({ options: optionsWith(LIST_TOPICS_OPTIONS) }),
  describeTopics: lenient({ names: orNull(names), options }),
  listOffsets: lenient({ queries: listOf(offsetQuery), options: optionsWith(LIST_OFFSETS_OPTIONS) }),
  deleteRecords: lenient({ partitions: listOf(recordsToDelete), options }),

  describeConfigs: lenient({ resources: listOf(configResource), options }),
  incrementalAlterConfigs: lenient({ updates: listOf(configUpdate), options: changeOptions }),

  listGroups: lenient({ options: optionsWith(GROUP_FILTER) }),
  describeGroups: lenient({ groupIds: names, options }),
  listGroupOffsets: lenient({ groupId: name, options: optionsWith(LIST_GROUP_OFFSETS_OPTIONS) }),
  alterGroupOffsets: lenient({ groupId: name, offsets: OFFSETS_TO_COMMIT, options }),
  deleteGroupOffsets: lenient({ groupId: name, partitions: TOPIC_PARTITIONS, options }),
  deleteGroups: lenient({ groupIds: names, options }),

  listTransactions: strict({ options: optionsWith(TRANSACTION_FILTER) }),
  describeTransactions: strict({ transactionalIds: names, options }),
  abortTransactions: strict({ transactionalIds: names, options }),
  listOpenTransactions: strict({ partitions: TOPIC_PARTITIONS, options }),
  abortHangingTransaction: strict({ target: hangingTransaction, options }),

  describeAcls: strict({ filter: aclFilter, options }),
  createAcls: strict({ acls: listOf(newAcl), options }),
  deleteAcls: strict({ filter: aclFilter, options }),
  describeClientQuotas: strict({ options }),
  alterClientQuotas: strict({ changes: listOf(quotaChange), options }),
  listUsers: strict({ options }),
  addUser: strict({ user: newUser, options }),
  removeUser: strict({ name, options: optionsWith(REMOVE_USER_OPTIONS) }),

  describeCluster: lenient({ options: optionsWith(DESCRIBE_CLUSTER_OPTIONS) }),
  describeMetadataQuorum: lenient({ options }),
  addRaftVoter: lenient({ voter, options }),
  removeRaftVoter: lenient({ voter, options }),
  describeFeatures: lenient({ brokerId: NODE_ID, options }),
  upgradeFeatures: lenient({ levels: mapOf(whole(0, INT16_MAX)), options: changeOptions }),
  describeLogDirs: lenient({ brokerId: NODE_ID, options }),
  describeNode: lenient({ brokerId: NODE_ID, options }),
  unregisterBroker: lenient({ brokerId: NODE_ID, options }),
  electLeaders: lenient({ type: oneOf('preferred', 'unclean'), partitions: orNull(TOPIC_PARTITIONS), options }),
  alterPartitionReassignments: lenient({ reassignments: listOf(reassignment), options }),
  listPartitionReassignments: lenient({ options }),
} satisfies Calls<Admin>

/** The arguments of a method after their check. */
export type Arguments<M extends keyof typeof ADMIN_CALLS> = Checked<(typeof ADMIN_CALLS)[M]>
