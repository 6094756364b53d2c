// The names outside the public API and the engine that other parts of Ottla may use. Programs cannot import them.

export { askForNodeReport, askForQuorum, askForUnhealthyBrokers, type UnhealthyBrokers } from './admin/cluster.ts'
export { OPERATION_NUMBERS, RESOURCE_NUMBERS } from './admin/configs.ts'
export { partitionsOfTasks } from './admin/groups/assigned-groups.ts'
export type { GroupOffset } from './admin/groups/progress.ts'
export type { OffsetMove, ResetObstacle, ResetPlan, ResetRequest, ResetTarget } from './admin/groups/reset.ts'
export { alterShareOffsets } from './admin/groups/share-offsets.ts'
export { KAFKA_FACTS, KAFKA_SETTINGS } from './settings.ts'
export { clientTls } from './tls.ts'
