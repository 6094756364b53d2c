import { expect, test } from 'vitest'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { InitializeShareGroupState } from '../../../src/protocol/api/83-initialize-share-group-state.ts'
import { ReadShareGroupState } from '../../../src/protocol/api/84-read-share-group-state.ts'
import { WriteShareGroupState } from '../../../src/protocol/api/85-write-share-group-state.ts'
import { DeleteShareGroupState } from '../../../src/protocol/api/86-delete-share-group-state.ts'
import { ReadShareGroupStateSummary } from '../../../src/protocol/api/87-read-share-group-state-summary.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { createTopic, type RawClient, withNode } from '../../node/test-node.ts'

const run = (firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount: number) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount,
})
const only = <P>({ results }: { results: readonly { partitions: readonly P[] }[] }) => results[0]!.partitions[0]!

/** @returns a function that makes requests about a state with epoch 5, which starts at offset 10 */
async function initialized(client: RawClient) {
  const { topicId } = await createTopic(client, 'jobs')
  await client.ask(FindCoordinator, 6, { keyType: 2, coordinatorKeys: [`g:${topicId}:0`] })
  const state = { partition: 0, stateEpoch: 5, leaderEpoch: 0, startOffset: 10, stateBatches: [] }
  const about = (changes = {}) => ({ groupId: 'g', topics: [{ topicId, partitions: [{ ...state, ...changes }] }] })
  expect(errorName(only(await client.ask(InitializeShareGroupState, 0, about())).errorCode)).toBe('NONE')
  return about
}

test('writes are merged into the state of a share group, until it is deleted', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    const about = await initialized(client)
    await client.ask(WriteShareGroupState, 1, about({ stateBatches: [run(10, 19, 0, 2), run(30, 31, 2, 1)] }))
    const stateBatches = [run(14, 15, 2, 2), run(18, 21, 0, 1), run(32, 33, 2, 1)]
    await client.ask(WriteShareGroupState, 1, about({ startOffset: 12, deliveryCompleteCount: 6, stateBatches }))
    const merged = [run(12, 13, 0, 2), run(14, 15, 2, 2), run(16, 19, 0, 2), run(20, 21, 0, 1), run(30, 33, 2, 1)]
    expect(only(await client.ask(ReadShareGroupState, 0, about()))).toMatchObject({ stateEpoch: 5, stateBatches: merged })
    expect(only(await client.ask(ReadShareGroupStateSummary, 1, about()))).toMatchObject({ startOffset: 12, deliveryCompleteCount: 6 })
    await client.ask(DeleteShareGroupState, 0, about())
    expect(only(await client.ask(ReadShareGroupStateSummary, 1, about())).startOffset).toBe(-1)
    expect(errorName(only(await client.ask(ReadShareGroupState, 0, about())).errorCode)).toBe('INVALID_REQUEST')
  }))

test.each([
  [{ stateEpoch: -1, leaderEpoch: -1, startOffset: -1 }, 'NONE'],
  [{ stateEpoch: 4 }, 'FENCED_STATE_EPOCH'],
  [{ stateEpoch: 2 ** 31 - 1 }, 'INVALID_REQUEST'],
  [{ leaderEpoch: 9 }, 'UNKNOWN_LEADER_EPOCH'],
  [{ partition: 1 }, 'UNKNOWN_TOPIC_OR_PARTITION'],
  [{ stateBatches: [run(12, 11, 0, 1)] }, 'INVALID_REQUEST'],
  [{ stateBatches: [run(10, 12, 0, 1), run(12, 13, 0, 1)] }, 'INVALID_REQUEST'],
  [{ stateBatches: [run(10, 12, 9, 1)] }, 'INVALID_REQUEST'],
])('a write with %j gets %s and changes nothing', (changes, expected) =>
  withNode(async ({ connect }) => {
    const client = await connect()
    const about = await initialized(client)
    expect(errorName(only(await client.ask(WriteShareGroupState, 1, about(changes))).errorCode)).toBe(expected)
    expect(only(await client.ask(ReadShareGroupState, 0, about()))).toMatchObject({ stateEpoch: 5, startOffset: 10, stateBatches: [] })
  }),
)
