// AlterUserScramCredentials: changes the SCRAM credentials of users. KIP-554. The controller's logic is in
// src/metadata/decide/access/scram-credentials.ts.
import { AlterUserScramCredentials } from '../../protocol/api/51-alter-user-scram-credentials.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'

export const alterUserScramCredentials = handler(AlterUserScramCredentials, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.afterApplied(broker.controller.alterUserScramCredentials(request))
  },
  failed: ({ deletions, upsertions }, error) => ({
    results: [...new Set([...deletions, ...upsertions].map(({ name }) => name))].map(user => ({ user, ...error })),
  }),
})
