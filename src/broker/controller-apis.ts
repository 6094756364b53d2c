// The APIs on the admin listener of a controller, for tools with `--bootstrap-controller`. Sources: KIP-919.
// Metadata is deliberately missing: clients recognise a controller by the absence of that API.
import { ApiVersions } from '../protocol/api/18-api-versions.ts'
import { ADVERTISED } from './advertised.ts'
import { saslHandshake } from './api/17-sasl-handshake.ts'
import { describeApis } from './api/18-api-versions.ts'
import { deleteTopics } from './api/20-delete-topics.ts'
import { describeAcls } from './api/29-describe-acls.ts'
import { createAcls } from './api/30-create-acls.ts'
import { deleteAcls } from './api/31-delete-acls.ts'
import { describeConfigs } from './api/32-describe-configs.ts'
import { alterConfigs } from './api/33-alter-configs.ts'
import { saslAuthenticate } from './api/36-sasl-authenticate.ts'
import { incrementalAlterConfigs } from './api/44-incremental-alter-configs.ts'
import { alterPartitionReassignments } from './api/45-alter-partition-reassignments.ts'
import { listPartitionReassignments } from './api/46-list-partition-reassignments.ts'
import { describeQuorum } from './api/55-describe-quorum.ts'
import { updateFeatures } from './api/57-update-features.ts'
import { describeControllers, type FindControllers } from './api/60-describe-cluster.ts'
import { unregisterBroker } from './api/64-unregister-broker.ts'
import { addRaftVoter } from './api/80-add-raft-voter.ts'
import { removeRaftVoter } from './api/81-remove-raft-voter.ts'
import { type AdminHandler, adminHandler } from './handler.ts'

export function controllerHandlers(find: FindControllers): readonly AdminHandler[] {
  const handlers: readonly AdminHandler[] = [
    adminHandler(ApiVersions, {
      handle: (node, request, context) => describeApis(node, request, context, advertised),
      failed: (_request, { errorCode }) => ({ errorCode, apiKeys: [] }),
    }),
    describeControllers(find),
    saslHandshake,
    deleteTopics,
    describeAcls,
    createAcls,
    deleteAcls,
    describeConfigs,
    alterConfigs,
    saslAuthenticate,
    incrementalAlterConfigs,
    alterPartitionReassignments,
    listPartitionReassignments,
    describeQuorum,
    updateFeatures,
    unregisterBroker,
    addRaftVoter,
    removeRaftVoter,
  ]
  const advertised = ADVERTISED.filter(({ apiKey }) => handlers.some(({ api }) => api.key === apiKey))
  return handlers
}
