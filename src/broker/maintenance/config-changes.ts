// The common part of AlterConfigs and IncrementalAlterConfigs. Each resource is refused or changed by itself.

import type { OperationResult } from '../../metadata/controller/controller.ts'
import { sortOutResources } from '../authorization.ts'
import type { AdminNode } from '../broker.ts'
import type { RequestContext } from '../handler.ts'
import { type Changed, prepareCertificates, type Refused } from './certificate-settings.ts'

interface Changes<R, A> {
  readonly resources: readonly R[]
  /** True if settings that the request does not contain are removed. */
  readonly replacesAll: boolean
  /** Sends the changes to the controller. */
  readonly alter: (resources: R[]) => Promise<OperationResult<{ readonly responses: readonly A[] }>>
}

/** Resolves when the controller has decided, and the listeners use their new certificates. */
export async function changeConfigs<R extends Changed, A>(
  broker: AdminNode,
  context: RequestContext,
  { resources, replacesAll, alter }: Changes<R, A>,
): Promise<{ responses: (A | Refused)[] }> {
  const { allowed, refused: forbidden } = sortOutResources(context, resources)
  const { ready, refused: unusable } = await prepareCertificates(broker, allowed, { replacesAll })
  const refused = [...unusable, ...forbidden]
  if (ready.length === 0 && refused.length > 0) return { responses: refused }
  const { responses } = await broker.agreed(alter(ready))
  await broker.certificates.settled()
  return { responses: [...responses, ...refused] }
}
