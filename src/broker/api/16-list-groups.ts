// ListGroups: the groups that this broker coordinates, filtered by state (KIP-518) and type (KIP-848).
// Filters ignore case, and unknown states or types match nothing. A client that may not describe the cluster sees only the groups that it
// may describe.
import { ListGroups } from '../../protocol/api/16-list-groups.ts'
import { NONE } from '../../protocol/errors.ts'
import { handler } from '../handler.ts'

export const listGroups = handler(ListGroups, {
  handle(broker, { statesFilter, typesFilter }, context) {
    const groups = broker.groups.list()
    if (typeof groups === 'number') return { errorCode: groups, groups: [] }
    const seesAll = context.maySilently('DESCRIBE', 'CLUSTER')
    const states = new Set(statesFilter.map(state => state.toLowerCase().trim()))
    const types = new Set(typesFilter.map(type => type.toLowerCase().trim()))
    return {
      errorCode: NONE,
      groups: groups
        .filter(({ groupType }) => types.size === 0 || types.has(groupType))
        .filter(({ groupState }) => states.size === 0 || states.has(groupState.toLowerCase()))
        .filter(({ groupId }) => seesAll || context.maySilently('DESCRIBE', 'GROUP', groupId)),
    }
  },
  failed: (_request, { errorCode }) => ({ errorCode, groups: [] }),
})
