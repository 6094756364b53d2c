// Classes with the shape of those in @testcontainers/kafka. The brokers run in this process, and Docker is never asked.
import { realLogger } from '../../../env/real/logger.ts'
import { parseBindAddress } from '../../../util/address.ts'
import type { Cluster } from '../cluster.ts'
import { createListed } from '../fixtures/listed-topics.ts'
import { embeddedCluster, type TestBed } from '../fixtures/test-bed.ts'
import { externalAddress, openExternal } from '../fixtures/with-kafka.ts'
import { WorkerCluster } from '../fixtures/worker-cluster.ts'
import { containerPlan, needsContainer } from './plan.ts'

/** The port for clients inside a container of @testcontainers/kafka. */
const KAFKA_PORT = 9093

/** A port inside the container, such as 9093 or '9093/tcp', or such a port with a fixed one on this machine. */
export type ExposedPort = number | string | { readonly container: number; readonly host: number }

const refused =
  (name: string, advice = '') =>
  (..._: unknown[]): never => {
    throw new Error(needsContainer(name) + advice)
  }

function withoutEffect<This>(this: This, ..._: unknown[]): This {
  return this
}

/** Calls the hook in which a subclass sets variables. The others work inside the container. @returns a remark for each one without effect */
async function runHooks(container: object): Promise<string[]> {
  const remarks = ['containerCreated', 'containerStarting', 'containerStarted']
    .filter(name => name in container)
    .map(name => `The hook ${name} has no effect: Ottla runs without a container here`)
  try {
    await Reflect.get(container, 'beforeContainerCreated').call(container)
  } catch (error) {
    remarks.push(`The rest of the hook beforeContainerCreated has no effect: ${error}`)
  }
  return remarks
}

/**
 * Takes the place of `KafkaContainer` from @testcontainers/kafka.
 * Methods that only concern Docker have no effect, and those that need a real container throw.
 * @example
 * ```ts
 * await using container = await new KafkaContainer('confluentinc/cp-kafka:7.9.0').start()
 * const brokers = [`${container.getHost()}:${container.getMappedPort(9093)}`]
 * ```
 */
export class KafkaContainer {
  readonly #variables: Record<string, string> = {}
  #hostPort = 0
  #nodes = 1

  /** @param _image  has no effect */
  // biome-ignore lint/complexity/noUselessConstructor: callers name an image
  constructor(_image?: string) {}

  /** Sets `KAFKA_…` variables, as for Ottla's image. */
  withEnvironment(variables: Readonly<Record<string, string>>): KafkaContainer {
    for (const [name, value] of Object.entries(variables)) this.#variables[name] = String(value)
    return this
  }

  /** `{ container: 9093, host: 29092 }` gives the first node a fixed port. Other ports have no effect. */
  withExposedPorts(...ports: ExposedPort[]): KafkaContainer {
    for (const port of ports) if (typeof port === 'object' && port.container === KAFKA_PORT) this.#hostPort = port.host
    return this
  }

  /** Sets the number of nodes. Testcontainers has no such method. Default: 1. */
  withNodes(count: number): KafkaContainer {
    this.#nodes = count
    return this
  }

  /** Starts the brokers. With `OTTLA_TEST_KAFKA`, it connects to that Kafka instead. */
  async start(): Promise<StartedKafkaContainer> {
    const skipped = await runHooks(this)
    const plan = containerPlan({ variables: this.#variables, port: KAFKA_PORT, hostPort: this.#hostPort, nodes: this.#nodes })
    for (const remark of [...skipped, ...plan.remarks]) realLogger({ level: 'warn' }).log('warn', remark, {})
    const external = externalAddress({ nodes: this.#nodes })
    const bed = await (external === undefined ? WorkerCluster.open(plan) : openExternal(external))
    try {
      await createListed(bed.parts({}).createTopic, plan.topics)
    } catch (error) {
      await bed.close()
      throw error
    }
    return new StartedKafkaContainer(bed)
  }

  /** A subclass may set more variables here, as in Testcontainers. */
  protected async beforeContainerCreated(): Promise<void> {}

  readonly withKraft = withoutEffect
  readonly withZooKeeper = withoutEffect
  readonly withName = withoutEffect
  readonly withHostname = withoutEffect
  readonly withLabels = withoutEffect
  readonly withNetworkAliases = withoutEffect
  readonly withExtraHosts = withoutEffect
  readonly withStartupTimeout = withoutEffect
  readonly withWaitStrategy = withoutEffect
  readonly withHealthCheck = withoutEffect
  readonly withLogConsumer = withoutEffect
  readonly withDefaultLogDriver = withoutEffect
  readonly withReuse = withoutEffect
  readonly withAutoRemove = withoutEffect
  readonly withAutoCleanup = withoutEffect
  readonly withPullPolicy = withoutEffect
  readonly withPlatform = withoutEffect
  readonly withUser = withoutEffect
  readonly withPrivilegedMode = withoutEffect
  readonly withTmpFs = withoutEffect
  readonly withUlimits = withoutEffect
  readonly withResourcesQuota = withoutEffect
  readonly withSharedMemorySize = withoutEffect
  readonly withSecurityOpt = withoutEffect
  readonly withAddedCapabilities = withoutEffect
  readonly withDroppedCapabilities = withoutEffect
  readonly withIpcMode = withoutEffect
  readonly withCopyToContainerOptions = withoutEffect
  readonly withWorkingDir = withoutEffect

  readonly withNetwork: (...given: unknown[]) => KafkaContainer = refused('withNetwork')
  readonly withNetworkMode: (...given: unknown[]) => KafkaContainer = refused('withNetworkMode')
  readonly withBindMounts: (...given: unknown[]) => KafkaContainer = refused('withBindMounts')
  readonly withCommand: (...given: unknown[]) => KafkaContainer = refused('withCommand')
  readonly withEntrypoint: (...given: unknown[]) => KafkaContainer = refused('withEntrypoint')
  readonly withCopyFilesToContainer: (...given: unknown[]) => KafkaContainer = refused('withCopyFilesToContainer')
  readonly withCopyDirectoriesToContainer: (...given: unknown[]) => KafkaContainer = refused('withCopyDirectoriesToContainer')
  readonly withCopyContentToContainer: (...given: unknown[]) => KafkaContainer = refused('withCopyContentToContainer')
  readonly withCopyArchivesToContainer: (...given: unknown[]) => KafkaContainer = refused('withCopyArchivesToContainer')
  readonly withSaslSslListener: (...given: unknown[]) => KafkaContainer = refused('withSaslSslListener')
}

/** The result of `KafkaContainer.start`. The brokers end with `stop`, or with the process. */
export class StartedKafkaContainer implements AsyncDisposable {
  readonly #bed: TestBed
  readonly #address: { readonly host: string; readonly port: number }

  /** @internal */
  constructor(bed: TestBed) {
    this.#bed = bed
    this.#address = parseBindAddress(bed.bootstrapServers.split(',')[0]!.trim())!
  }

  /** The brokers, for faults such as `container.cluster.kill(1)`. Testcontainers has no such field. */
  get cluster(): Cluster {
    return embeddedCluster(this.#bed)
  }

  /** The host of the first broker. */
  getHost(): string {
    return this.#address.host
  }

  /** The port of the first broker. Only 9093 is mapped. */
  getMappedPort(port: number | string, _protocol?: string): number {
    if (Number.parseInt(String(port), 10) === KAFKA_PORT) return this.#address.port
    throw new Error(needsContainer(`Only the port ${KAFKA_PORT} is mapped. getMappedPort(${port})`))
  }

  /** The port of the first broker. */
  getFirstMappedPort(): number {
    return this.#address.port
  }

  /** A name for logs. Docker does not know it. */
  getName(): string {
    return `ottla-${this.#address.port}`
  }

  /** The same as `getName`. */
  getId(): string {
    return this.getName()
  }

  /** Kills all nodes, and starts them again with their data and ports. */
  async restart(_options?: unknown): Promise<void> {
    const { cluster } = this
    await Promise.all(cluster.nodes.filter(({ state }) => /running|paused|starting/.test(state)).map(({ id }) => cluster.kill(id)))
    await Promise.all(cluster.nodes.map(({ id }) => cluster.restart(id)))
  }

  /** Ends the brokers. Their data is gone. */
  async stop(_options?: unknown): Promise<StartedKafkaContainer> {
    await this.#bed.close()
    return this
  }

  /** The same as `stop`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  readonly exec = refused('exec', ' For an outage, use cluster.pause(1) and cluster.resume(1).')
  readonly logs = refused('logs')
  readonly commit = refused('commit')
  readonly getLabels = refused('getLabels')
  readonly getHostname = refused('getHostname')
  readonly getIpAddress = refused('getIpAddress')
  readonly getNetworkId = refused('getNetworkId')
  readonly getNetworkNames = refused('getNetworkNames')
  readonly copyFilesToContainer = refused('copyFilesToContainer')
  readonly copyDirectoriesToContainer = refused('copyDirectoriesToContainer')
  readonly copyContentToContainer = refused('copyContentToContainer')
  readonly copyArchiveToContainer = refused('copyArchiveToContainer')
  readonly copyArchiveFromContainer = refused('copyArchiveFromContainer')
}
