// A broker that coordinated a transaction and a group is paused, and finds a request of the producer in its socket afterwards.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { InitProducerId } from '../../../src/protocol/api/22-init-producer-id.ts'
import { AddOffsetsToTxn } from '../../../src/protocol/api/25-add-offsets-to-txn.ts'
import { TxnOffsetCommit } from '../../../src/protocol/api/28-txn-offset-commit.ts'
import { errorName, NONE } from '../../../src/protocol/errors.ts'
import { CLIENT_PORT, hostOf, withCluster } from '../../node/cluster/test-cluster.ts'
import { RawClient } from '../../node/test-node.ts'

const [GROUP, TRANSACTION] = [0, 1]
const properties = { 'offsets.topic.num.partitions': '3', 'transaction.state.log.num.partitions': '3' }
/** One of the brokers is the controller too. The seed decides in which order it finds timers and old messages after the pause. */
const rows = [1, 2, 3].flatMap(brokerId => [1, 2, 3, 4].map(seed => ({ brokerId, seed, pauseMs: seed % 2 === 0 ? 3000 : 6000 })))

test.each(rows)(
  'after a pause of $pauseMs ms, broker $brokerId does not refuse a transaction for good (seed $seed)',
  ({ brokerId, pauseMs, seed }) =>
    withCluster(
      async ({ world, kafka, clientEnv }) => {
        await kafka.admin().createTopics([{ name: 'orders' }])
        const connect = (id: number) => RawClient.connect(clientEnv, CLIENT_PORT, hostOf(id))
        const [paused, other] = [await connect(brokerId), await connect((brokerId % 3) + 1)]
        const coordinatorOf = async (key: string, keyType: number) => (await other.ask(FindCoordinator, 3, { key, keyType })).nodeId
        const keyAtPaused = async (keyType: number) => {
          for (let i = 0; ; i++) if ((await coordinatorOf(`key-${i}`, keyType)) === brokerId) return `key-${i}`
        }
        const [groupId, transactionalId] = [await keyAtPaused(GROUP), await keyAtPaused(TRANSACTION)]
        await sleep(clientEnv.clock, 1000)
        const { producerId, producerEpoch } = await paused.ask(InitProducerId, 2, { transactionalId, transactionTimeoutMs: 60_000 })
        const producer = { transactionalId, producerId: producerId!, producerEpoch: producerEpoch!, groupId }

        world.host(hostOf(brokerId)).pausedUntil = world.now + pauseMs
        await sleep(clientEnv.clock, 2700)
        const successor = await connect(await coordinatorOf(transactionalId, TRANSACTION))
        expect(await successor.ask(AddOffsetsToTxn, 2, producer)).toMatchObject({ errorCode: NONE })

        const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] }]
        const errors = new Set<string>()
        for (const until = world.now + pauseMs - 2700 + 300; world.now < until;)
          errors.add(errorName((await paused.ask(TxnOffsetCommit, 2, { ...producer, topics })).topics[0]!.partitions[0]!.errorCode!))
        expect(['NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE']).toEqual(expect.arrayContaining([...errors]))
      },
      { properties, seed },
    ),
)
