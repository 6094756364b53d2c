// AlterConfigs: replaces all configs of a resource; keys that are not named return to their defaults. KIP-133. IncrementalAlterConfigs is
// safer, but older clients know only this API. The controller's logic is in src/metadata/decide/configs.ts.
import { AlterConfigs } from '../../protocol/api/33-alter-configs.ts'
import { adminHandler } from '../handler.ts'
import { changeConfigs } from '../maintenance/config-changes.ts'

export const alterConfigs = adminHandler(AlterConfigs, {
  handle: (broker, request, context) =>
    changeConfigs(broker, context, {
      resources: request.resources,
      replacesAll: true,
      alter: resources => broker.controller.alterConfigs({ ...request, resources }),
    }),
  failed: ({ resources }, { errorCode, errorMessage }) => ({
    responses: resources.map(({ resourceType, resourceName }) => ({ errorCode, errorMessage, resourceType, resourceName })),
  }),
})
