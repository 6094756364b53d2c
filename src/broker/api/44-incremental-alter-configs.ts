// IncrementalAlterConfigs: SET 0, DELETE 1, APPEND 2 and SUBTRACT 3 on single keys. KIP-339. The controller's logic is in
// src/metadata/decide/configs.ts.
// The broker changes its log level itself, so that works without a controller too.
import { BROKER_LOGGER_RESOURCE } from '../../metadata/decide/configs.ts'
import { IncrementalAlterConfigs } from '../../protocol/api/44-incremental-alter-configs.ts'
import { refusalOfConfigs } from '../authorization.ts'
import { adminHandler } from '../handler.ts'
import { changeConfigs } from '../maintenance/config-changes.ts'
import { changeLogLevel } from '../maintenance/log-level.ts'

export const incrementalAlterConfigs = adminHandler(IncrementalAlterConfigs, {
  async handle(broker, request, context) {
    const loggers = request.resources.filter(({ resourceType }) => resourceType === BROKER_LOGGER_RESOURCE)
    const others = request.resources.filter(({ resourceType }) => resourceType !== BROKER_LOGGER_RESOURCE)
    const local = loggers.map(resource => {
      const { resourceType, resourceName } = resource
      return {
        resourceType,
        resourceName,
        ...(refusalOfConfigs(context, 'ALTER_CONFIGS', resource) ?? changeLogLevel(broker, resource, request)),
      }
    })
    if (others.length === 0) return { responses: local }
    const { responses } = await changeConfigs(broker, context, {
      resources: others,
      replacesAll: false,
      alter: resources => broker.controller.incrementalAlterConfigs({ ...request, resources }),
    })
    return { responses: [...responses, ...local] }
  },
  failed: ({ resources }, { errorCode, errorMessage }) => ({
    responses: resources.map(({ resourceType, resourceName }) => ({ errorCode, errorMessage, resourceType, resourceName })),
  }),
})
