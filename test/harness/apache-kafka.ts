// Apache Kafka on this machine: the broker that tests and benchmarks compare Ottla with, and its Java tools.
// Needs Java 25 or newer. Maven fetches the jars once, with the user's own settings (install.ts).
// A broker has Kafka's defaults and the JVM options of kafka-server-start.sh. KAFKA_HEAP changes its heap of 1g.
import { join } from 'node:path'
import { ROOT } from '../../build/root.ts'
import { cacheDirectory, KAFKA_JVM, kafkaJars } from './install.ts'
import { type Command, type Finished, type RunOptions, run } from './process.ts'

/** The release that benchmarks and tools use, unless the caller names another one. */
export const KAFKA_VERSION = '4.3.1'

const HEAP = process.env['KAFKA_HEAP'] ?? '1g'
const BROKER_OPTIONS = [
  ...[`-Xms${HEAP}`, `-Xmx${HEAP}`, '-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:InitiatingHeapOccupancyPercent=35'],
  ...['-XX:+ExplicitGCInvokesConcurrent', '-Djava.awt.headless=true'],
]
const FORMAT_TIMEOUT_MS = 180_000

export class LocalKafka {
  /** Options of `java` for the class path and the logging. */
  readonly javaOptions: readonly string[]

  private constructor(libs: string) {
    const logging = `-Dlog4j2.configurationFile=${join(ROOT, 'test/harness/log4j2.properties')}`
    this.javaOptions = [...KAFKA_JVM, logging, '-cp', join(libs, '*')]
  }

  /**
   * @param o.fetch  whether missing jars are fetched
   * @throws Error that says what is missing: Java, Maven or the jars
   */
  static async install({ version = KAFKA_VERSION, fetch }: { version?: string; fetch: boolean }): Promise<LocalKafka> {
    return new LocalKafka(await kafkaJars(cacheDirectory(), version, fetch))
  }

  /** Runs a class of Kafka, such as org.apache.kafka.tools.TopicCommand, or a Java source file that uses Kafka's classes. */
  run(program: string, args: readonly string[], options?: RunOptions): Promise<Finished> {
    return run('java', ['-Xmx512m', ...this.javaOptions, program, ...args], options)
  }

  /** Prepares the data directory that a file of settings names. */
  async format(settingsFile: string, clusterId: string): Promise<void> {
    await this.run('kafka.tools.StorageTool', ['format', `--cluster-id=${clusterId}`, '-c', settingsFile], { timeoutMs: FORMAT_TIMEOUT_MS })
  }

  brokerCommand(settingsFile: string): Command {
    return { command: 'java', args: [...BROKER_OPTIONS, ...this.javaOptions, 'kafka.Kafka', settingsFile] }
  }
}

interface KafkaNode {
  readonly id: number
  /** Undefined for a node that is only a controller. */
  readonly clientAddress: string | undefined
  /** Undefined for a node that is only a broker. */
  readonly controllerAddress: string | undefined
  readonly voters: string
  readonly dataDirectory: string
  readonly brokerCount: number
}

/** Addresses, and the replication factors that a cluster of this size needs. All other settings are Kafka's defaults. */
export function kafkaSettings({ id, clientAddress, controllerAddress, voters, dataDirectory, brokerCount }: KafkaNode): string[] {
  const roles = [clientAddress && 'broker', controllerAddress && 'controller'].filter(Boolean)
  const listeners = [clientAddress && `PLAINTEXT://${clientAddress}`, controllerAddress && `CONTROLLER://${controllerAddress}`].filter(
    Boolean,
  )
  const [replicas, minIsr] = brokerCount < 3 ? [brokerCount, 1] : [3, 2]
  const stateTopics = ['transaction.state.log', 'share.coordinator.state.topic']
  return [
    `process.roles=${roles}`,
    `node.id=${id}`,
    `controller.quorum.voters=${voters}`,
    `listeners=${listeners}`,
    `advertised.listeners=${listeners[0]}`,
    'inter.broker.listener.name=PLAINTEXT',
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    `log.dirs=${dataDirectory.replaceAll('\\', '/')}`,
    ...['default', 'offsets.topic', ...stateTopics].map(prefix => `${prefix}.replication.factor=${replicas}`),
    ...stateTopics.map(prefix => `${prefix}.min.isr=${minIsr}`),
  ]
}
