// The common part of AlterConfigs and IncrementalAlterConfigs. Each resource succeeds or fails independently.

import type { OperationResult } from '../../metadata/controller/controller.ts'
import { splitRefusedResources } from '../authorization.ts'
import type { AdminNode } from '../broker.ts'
import type { RequestContext } from '../handler.ts'
import { type AlteredResource, prepareCertificates, type RefusedResource } from './certificate-settings.ts'

interface Changes<R, A> {
  readonly resources: readonly R[]
  /** True for AlterConfigs, which removes all settings of a resource that the request does not contain. */
  readonly replacesAll: boolean
  /** Sends the changes to the controller. */
  readonly alter: (resources: R[]) => Promise<OperationResult<{ readonly responses: readonly A[] }>>
}

/** Resolves when the controller has decided, and the listeners use their new certificates. */
export async function changeConfigs<R extends AlteredResource, A>(
  broker: AdminNode,
  context: RequestContext,
  { resources, replacesAll, alter }: Changes<R, A>,
): Promise<{ responses: (A | RefusedResource)[] }> {
  const { allowed, refused: forbidden } = splitRefusedResources(context, resources)
  const { ready, refused: unusable } = await prepareCertificates(broker, allowed, { replacesAll })
  const refused = [...unusable, ...forbidden]
  if (ready.length === 0 && refused.length > 0) return { responses: refused }
  const { responses } = await broker.afterApplied(alter(ready))
  await broker.certificates.settled()
  return { responses: [...responses, ...refused] }
}
