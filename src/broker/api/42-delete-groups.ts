// DeleteGroups: deletes empty groups, their committed offsets, and the states of share groups. KIP-229.
// - each group succeeds or fails independently; a group that is named twice appears once in the response
// - v3: each error has a message
import { DeleteGroups } from '../../protocol/api/42-delete-groups.ts'
import { errorMessage, GROUP_AUTHORIZATION_FAILED, NONE } from '../../protocol/errors.ts'
import { handler } from '../handler.ts'
import { deleteStates } from '../share-delivery/offsets.ts'

interface Result {
  readonly groupId: string
  readonly errorCode: number
}

export const deleteGroups = handler(DeleteGroups, {
  async handle(broker, { groupsNames }, context) {
    const { groups } = broker
    const deleted = [...new Set(groupsNames)].map(async groupId => {
      const refused = (errorCode: number) => [{ groupId, errorCode }]
      if (!context.may('DELETE', 'GROUP', groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
      const errorCode = await deleteStates(broker, groupId)
      if (errorCode !== NONE) return refused(errorCode)
      return groups.ask<readonly Result[]>(groupId, { decide: (shard, request) => shard.deleteGroup({ request, groupId }), refused })
    })
    const results = (await Promise.all(deleted)).flat()
    const messageOf = ({ errorCode }: Result) => (errorCode === NONE ? null : errorMessage(errorCode))
    return { results: results.map(result => ({ ...result, errorMessage: messageOf(result) })) }
  },
  failed: ({ groupsNames }, error) => ({ results: groupsNames.map(groupId => ({ groupId, ...error })) }),
})
