// For `ottla chaos run -- COMMAND`.
import { realNetworkEnv } from '../../env/real/network-env.ts'

export { percentDecoded } from '../../env/real/http/client.ts'
export { refuseServed } from '../../env/real/loopback.ts'
export { findPostgres } from '../../env/real/processes/postgres-server.ts'
export { type Dependency, type DependencySetting, isStore } from '../../products/chaos/dependencies/dependency.ts'
export { type HttpPlan, HttpService } from '../../products/chaos/dependencies/http-service.ts'
export { DEPENDENCIES, DEPENDENCY_KINDS } from '../../products/chaos/dependencies/kinds.ts'
export { Databases, type PostgresPlan } from '../../products/chaos/dependencies/postgres/databases.ts'
export { type MigrationTool, PSQL, SqlFileError, toolOf, UNKNOWN } from '../../products/chaos/dependencies/postgres/migration-tools.ts'
export {
  changesSchema,
  databasesIn,
  parseSqlFile,
  type SqlFile,
  withLateDefaults,
} from '../../products/chaos/dependencies/postgres/sql-file.ts'
export { migrationsIn } from '../../products/chaos/dependencies/postgres/sql-folder.ts'
export { ADDRESS_PARTS } from '../../products/chaos/dependencies/postgres/variables.ts'
export type { RunRegistry } from '../../products/chaos/dependencies/schema-registry.ts'
export { hiding, hidingInData, parseServerAddress } from '../../products/chaos/dependencies/tcp/address.ts'
export { ProxiedServer, type ProxyPlan } from '../../products/chaos/dependencies/tcp/proxied-server.ts'
export { type Discovery, discoverTopics } from '../../products/chaos/program-run/discovery.ts'
export { EXPERIMENTS } from '../../products/chaos/program-run/experiments.ts'
export { mainPlaceOf } from '../../products/chaos/program-run/main-place.ts'
export * from '../../products/chaos/program-run/result.ts'
export { runProgram } from '../../products/chaos/program-run/run.ts'
export type { Ending, OpenSubject, ProgramProcess, RunSettings } from '../../products/chaos/program-run/subject.ts'
export { type Encode, encodedIn, recordLine } from '../../products/chaos/program-run/traffic/encoding.ts'
export { idNumbers } from '../../products/chaos/program-run/traffic/ids.ts'
export type { InputSchema } from '../../products/chaos/program-run/traffic/input-schema.ts'
export {
  defaultSample,
  linesOf,
  parseSample,
  type SampleLine,
  type SampleRecord,
} from '../../products/chaos/program-run/traffic/sample.ts'
export type { IdRules } from '../../products/chaos/program-run/traffic/slots.ts'
export { KafkaTraffic } from '../../products/chaos/program-run/traffic/traffic.ts'
export { programRunPage } from '../../products/chaos/report/program-page.ts'
export { aliasesOf, CHECKED, countText, placeName, ROLES, type Role } from '../../products/chaos/state/places.ts'
export { nounOf } from '../../products/chaos/story/nouns.ts'
export { causeAmong } from '../../products/chaos/story/output.ts'
export { tell } from '../../products/chaos/story/story.ts'
export { variablesFor } from '../../products/testing/variables.ts'
export { isLoopback } from '../../util/address.ts'
export { nearestName } from '../../util/nearest.ts'

/** The codecs are loaded only for a run that has a schema. */
export const loadSchemas = () => import('../../products/chaos/program-run/traffic/input-schema.ts')

/** For Ottla's own clients, whose troubles under faults are no news. */
export const quietEnv = () => realNetworkEnv({ logger: { log: () => {} } })

export const loadRegistry = () => import('../../products/chaos/dependencies/schema-registry.ts')
