// AlterClientQuotas: changes the quotas of users, client ids and addresses. KIP-546. The controller's logic is in
// src/metadata/decide/access/client-quotas.ts.
import { AlterClientQuotas } from '../../protocol/api/49-alter-client-quotas.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'

export const alterClientQuotas = handler(AlterClientQuotas, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER_CONFIGS')
    return broker.afterApplied(broker.controller.alterClientQuotas(request))
  },
  failed: ({ entries }, error) => ({ entries: entries.map(({ entity }) => ({ ...error, entity })) }),
})
