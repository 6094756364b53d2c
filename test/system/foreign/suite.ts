// The description of another project's test suite, and the settings that many suites need.

/** Scripts run in bash. They get `$VERSION`, `$HERE` (the folder `suites`), `$OTTLA` (the command's script) and `$CACHE` (that of `compat`). */
export interface Suite {
  readonly name: string
  readonly version: string
  /** At least this many tests must pass. */
  readonly passCount: number
  /** Packages of Debian that are installed first, if they are missing. */
  readonly debian?: readonly string[]
  /** The name of the suite whose installation it shares. Missing: it has its own. */
  readonly partOf?: string
  /** Clients of `npm run prove -- compat` that are installed first. */
  readonly needs?: string
  /** A script that fills an empty folder. It may remove the code that starts containers, but changes no test. */
  readonly install: string
  /** Arguments of `ottla start`, which runs in that folder. Missing: `test` starts the nodes. */
  readonly start?: string
  /** A script that runs the tests there, without a network, and prints a line for each (outcomes.ts). `$DATA` is the data directory. */
  readonly test: string
  /** The tests that may fail, each with the reason. */
  readonly mayFail?: Readonly<Record<string, string>>
  /** The tests that return at once here, which their runner reports as a pass. */
  readonly hollow?: RegExp
}

export const FOR_LIBRDKAFKA: readonly string[] = ['g++', 'make', 'libssl-dev', 'zlib1g-dev', 'libzstd-dev']
export const AT_9092 = '-p 9092 -X advertised.listeners=PLAINTEXT://localhost:9092'
export const WITH_SASL = '-X listeners=PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093'
export const AUTO_CREATE = '-X auto.create.topics.enable=true'
export const NO_DELAY = '-X group.initial.rebalance.delay.ms=0'
export const AUTHORIZER =
  '-X authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer -X allow.everyone.if.no.acl.found=true'
export const NEAREST_REPLICA = '-X replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector'
