// The controller commits a change and dies. The broker has no response, and repeats its request at the next controller.
import { expect, test } from 'vitest'
import type { ControllerOperations, OperationResult } from '../../../src/metadata/controller/operations.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { createTopics } from '../../metadata/node.ts'
import { testSeries } from '../../series.ts'
import { hostOf, type TestCluster, withCluster } from './test-cluster.ts'

type Call = (controller: ControllerOperations, cluster: TestCluster) => Promise<OperationResult<unknown>>

const timeoutMs = 30_000
const create =
  (name: string): Call =>
  c =>
    c.createTopics(createTopics({ name }))
const deleteTopics =
  (...topicNames: string[]): Call =>
  c =>
    c.deleteTopics({ timeoutMs, topics: [], topicNames })
const grow =
  (count: number): Call =>
  c =>
    c.createPartitions({ timeoutMs, validateOnly: false, topics: [{ name: 'orders', count, assignments: null }] })
const move =
  (replicas: number[] | null): Call =>
  c =>
    c.alterPartitionReassignments({
      timeoutMs,
      allowReplicationFactorChange: true,
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas }] }],
    })
const elect: Call = c => c.electLeaders({ timeoutMs, electionType: 0, topicPartitions: [{ topic: 'orders', partitions: [0] }] })
const deleteUser =
  (name: string): Call =>
  c =>
    c.alterUserScramCredentials({ deletions: [{ name, mechanism: 1 }], upsertions: [] })
const addUser: Call = c =>
  c.alterUserScramCredentials({
    deletions: [],
    upsertions: [{ name: 'alice', mechanism: 1, iterations: 4096, salt: Buffer.alloc(8), saltedPassword: Buffer.alloc(32) }],
  })
const unregister =
  (brokerId: number): Call =>
  c =>
    c.unregisterBroker({ brokerId })
const voter = (cluster: TestCluster, voterId: number) => ({
  clusterId: null,
  voterId,
  voterDirectoryId: cluster.node(4).image.brokers.get(voterId)!.directoryId,
})
const addVoter =
  (id: number): Call =>
  (c, cluster) =>
    c.addVoter({ ...voter(cluster, id), timeoutMs, listeners: [], ackWhenCommitted: true })
const removeVoter =
  (id: number): Call =>
  (c, cluster) =>
    c.removeVoter(voter(cluster, id))

/** Brokers 4 and 5 do not vote, and have the replicas of `orders`. */
function withOrders(body: (cluster: TestCluster, run: (call: Call) => Promise<unknown>) => Promise<void>): Promise<void> {
  return withCluster(
    async cluster => {
      const [{ broker }] = await Promise.all([cluster.start(4), cluster.start(5)])
      const run = (call: Call) => broker.afterApplied(call(broker.controller, cluster))
      await cluster.kafka.admin().createTopics([{ name: 'orders', assignments: [[4, 5]] }])
      await run(c => c.confirmMetadata({}))
      await body(cluster, run)
    },
    { properties: { 'auto.leader.rebalance.enable': 'false' } },
  )
}

/** Sends the requests from broker 4, and loses their responses. */
async function repeated(cluster: TestCluster, ...calls: Call[]): Promise<unknown[]> {
  const { broker } = cluster.node(4)
  await broker.afterApplied(broker.controller.confirmMetadata({}))
  const { offset } = broker.image
  const controllerId = cluster.controllerId!
  cluster.world.network.cut(hostOf(controllerId), hostOf(4))
  const responses = calls.map(call => broker.afterApplied(call(broker.controller, cluster)))
  await cluster.until('the first attempt is committed', () => cluster.node(controllerId).image.offset > offset, 500)
  cluster.kill(controllerId)
  return Promise.all(responses)
}

/** The names of all errors in a response, at any depth. */
const errorsOf = (response: unknown) =>
  [...JSON.stringify(response).matchAll(/"errorCode":([1-9]\d*)/g)].map(([, code]) => errorName(Number(code)))

testSeries<{ name: string; stopsBroker?: true; before?: Call; call: Call; wrong: Call; error: string }>([
  { name: 'CreateTopics', call: create('new'), wrong: create('new'), error: 'TOPIC_ALREADY_EXISTS' },
  { name: 'DeleteTopics by name', call: deleteTopics('orders'), wrong: deleteTopics('other'), error: 'UNKNOWN_TOPIC_OR_PARTITION' },
  {
    name: 'DeleteTopics by id',
    call: (c, cluster) =>
      c.deleteTopics({ timeoutMs, topicNames: [], topics: [{ name: null, topicId: cluster.node(4).image.topics.get('orders')!.topicId }] }),
    wrong: c => c.deleteTopics({ timeoutMs, topicNames: [], topics: [{ name: null, topicId: 'AAAAAAAAAAAAAAAAAAAAAg' }] }),
    error: 'UNKNOWN_TOPIC_ID',
  },
  { name: 'CreatePartitions', call: grow(3), wrong: grow(2), error: 'INVALID_PARTITIONS' },
  { name: 'ElectLeaders', before: move([5, 4]), call: elect, wrong: move(null), error: 'NO_REASSIGNMENT_IN_PROGRESS' },
  {
    name: 'cancellation of a move',
    stopsBroker: true,
    before: (c, cluster) => move([4])(c, cluster).then(() => move([4, 5])(c, cluster)),
    call: move(null),
    wrong: elect,
    error: 'ELECTION_NOT_NEEDED',
  },
  { name: 'deletion of a user', before: addUser, call: deleteUser('alice'), wrong: deleteUser('bob'), error: 'RESOURCE_NOT_FOUND' },
  { name: 'UnregisterBroker', stopsBroker: true, call: unregister(5), wrong: unregister(6), error: 'BROKER_ID_NOT_REGISTERED' },
  { name: 'AddRaftVoter', call: addVoter(5), wrong: addVoter(2), error: 'DUPLICATE_VOTER' },
  { name: 'RemoveRaftVoter', before: addVoter(5), call: removeVoter(5), wrong: removeVoter(4), error: 'VOTER_NOT_FOUND' },
])('a repeated $name succeeds, and another request still gets $error', ({ stopsBroker, before, call, wrong, error }) =>
  withOrders(async (cluster, run) => {
    if (stopsBroker) await cluster.stop(5)
    if (before !== undefined) expect(errorsOf(await run(before))).toEqual([])
    expect((await repeated(cluster, call, wrong)).map(errorsOf)).toEqual([[], [error]])
  }),
)

test('a repeated DeleteAcls names the ACLs that it has deleted', () =>
  withOrders(async (cluster, run) => {
    const acl = { resourceType: 2, resourceName: 'orders', principal: 'User:alice', host: '*', operation: 3, permissionType: 3 }
    await run(c => c.createAcls({ creations: [{ ...acl, resourcePatternType: 3 }] }))
    const any = {
      resourceTypeFilter: 1,
      resourceNameFilter: null,
      patternTypeFilter: 1,
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    }
    expect(await repeated(cluster, c => c.deleteAcls({ filters: [any] }))).toMatchObject([{ filterResults: [{ matchingAcls: [acl] }] }])
  }))
