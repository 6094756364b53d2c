// AlterShareGroupOffsets: sets where a share group without members begins to read. KIP-932. The group is made if it does not exist.
import { SHARE_TOPIC } from '../../coordinators/share-state/records.ts'
import { AlterShareGroupOffsets } from '../../protocol/api/91-alter-share-group-offsets.ts'
import {
  errorMessage,
  GROUP_AUTHORIZATION_FAILED,
  INVALID_GROUP_ID,
  NONE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { handler } from '../handler.ts'
import { refusedChange } from '../share-delivery/offsets.ts'

export const alterShareGroupOffsets = handler(AlterShareGroupOffsets, {
  async handle({ groups, shares, image, topicCreation }, { groupId, topics }, context) {
    if (shares === undefined) return refusedChange(UNSUPPORTED_VERSION)
    if (!context.may('READ', 'GROUP', groupId)) return refusedChange(GROUP_AUTHORIZATION_FAILED)
    if (groupId === '') return refusedChange(INVALID_GROUP_ID)
    const judged = topics.map(({ topicName, partitions }) => {
      const topic = image.topics.get(topicName)
      const mayRead = context.may('READ', 'TOPIC', topicName)
      const codeOf = (index: number) =>
        !mayRead ? TOPIC_AUTHORIZATION_FAILED : topic?.partitions[index] === undefined ? UNKNOWN_TOPIC_OR_PARTITION : NONE
      const all = partitions.map(each => ({ ...each, errorCode: codeOf(each.partitionIndex) }))
      return { topicName, topicId: topic?.topicId ?? ZERO_UUID, all, good: all.filter(({ errorCode }) => errorCode === NONE) }
    })
    const changed = judged.filter(({ good }) => good.length > 0)
    const errorCode = await groups.ask<number>(groupId, {
      decide: (shard, request, at) =>
        shard.restartShareGroup(
          {
            request,
            groupId,
            change: before => {
              const after = new Map(before)
              for (const { topicId, topicName: name, good } of changed) {
                const known = new Set([...(before.get(topicId)?.partitions ?? []), ...good.map(({ partitionIndex }) => partitionIndex)])
                after.set(topicId, { name, partitions: [...known].sort((a, b) => a - b) })
              }
              return after
            },
          },
          at,
        ),
      refused: code => code,
    })
    if (errorCode !== NONE) return refusedChange(errorCode)
    if (!image.topics.has(SHARE_TOPIC)) await topicCreation.make([{ name: SHARE_TOPIC }])
    const responses = await Promise.all(
      judged.map(async ({ topicName, topicId, all, good }) => {
        const set = await shares.states.askWithRetries(
          good.map(({ partitionIndex: partition, startOffset }) => ({
            key: { groupId, topicId, partition },
            what: { type: 'set', startOffset },
          })),
        )
        const codes = new Map(good.map(({ partitionIndex }, i) => [partitionIndex, set[i]!.errorCode]))
        const partitions = all.map(({ partitionIndex, errorCode: refusal }) => {
          const code = codes.get(partitionIndex) ?? refusal
          return { partitionIndex, errorCode: code, errorMessage: code === NONE ? null : errorMessage(code) }
        })
        return { topicName, topicId, partitions }
      }),
    )
    return { errorCode: NONE, errorMessage: null, responses }
  },
  failed: (_request, { errorCode, errorMessage: message }) => refusedChange(errorCode, message),
})
