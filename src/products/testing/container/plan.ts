// The cluster that stands in for a Kafka container of Testcontainers, in all languages.
// The variables become settings as in Ottla's image. Only the container's listener for the tests is kept, with its name and
// security protocol, and it listens on the loopback.
import { ConfigError } from '../../../config/config.ts'
import { kafkaVariables } from '../../../config/image/variables.ts'
import { parseEndpoints, parseProtocolMap } from '../../../config/listeners.ts'
import { configForTests, fixedPorts, listenersFrom, type WorkerPlan } from '../fixtures/worker-cluster.ts'

export interface ContainerRequest {
  /** The environment variables that the test has set for the container. */
  readonly variables: Readonly<Record<string, string>>
  /** The port inside the container that the tests use. */
  readonly port: number
  /** The port of the first node on this machine; 0 is any free port. */
  readonly hostPort: number
  readonly nodes: number
}

export interface ContainerPlan extends WorkerPlan {
  /** From KAFKA_CREATE_TOPICS. */
  readonly topics: readonly string[]
  /** Sentences about variables that have no effect. */
  readonly remarks: readonly string[]
}

/** Variables about the inside of a container and its neighbours, and those for Confluent's additions. */
const INSIDE =
  /^KAFKA_(CFG_)?(ADVERTISED_.*|HOST_NAME|PORT|PROCESS_ROLES|CONTROLLER_QUORUM_(VOTERS|BOOTSTRAP_SERVERS)|INTER_BROKER_LISTENER_NAME|ZOOKEEPER_.*|(METADATA_)?LOG_DIRS?|CONFLUENT_.*)$/
/** Their values are paths inside the container. */
const FILE_KEY = /\.(location|file)$|^archive\.address$/

/** @throws ConfigError if a variable needs a real container */
export function containerPlan({ variables, port, hostPort, nodes }: ContainerRequest): ContainerPlan {
  const own = Object.fromEntries(Object.entries(variables).filter(([name]) => !INSIDE.test(name)))
  const readText = ({ name }: { readonly name: string }): never => {
    throw new ConfigError(name, needsContainer(`${name} names a file, which`))
  }
  const { config, names, createTopics, remarks } = kafkaVariables(own, {
    hostName: 'localhost',
    inImage: true,
    others: {},
    isPlaced: true,
    readText,
  })
  for (const [key, name] of names) if (FILE_KEY.test(key)) readText({ name })
  const { listeners = '', 'advertised.listeners': _, 'node.id': nodeId, 'broker.id': brokerId, ...settings } = config
  const endpoints = parseEndpoints('KAFKA_LISTENERS', listeners.split(/[\s,]+/).filter(Boolean))
  const controllers = (settings['controller.listener.names'] ?? 'CONTROLLER').toUpperCase().split(/[\s,]+/)
  const forClients = endpoints.filter(({ name }) => !controllers.includes(name))
  const name = (forClients.find(each => each.port === port) ?? forClients[0])?.name ?? 'PLAINTEXT'
  const id = nodeId ?? brokerId ?? '1'
  if (!/^\d{1,6}$/.test(id)) throw new ConfigError('node.id', `The container's node id is '${id}': expected a number from 0 to 999999`)
  const firstId = Number(id)
  const defaults = { ...configForTests(nodes), 'listener.security.protocol.map': `${name}:PLAINTEXT` }
  const all = { ...defaults, ...settings }
  const protocol = parseProtocolMap(all['listener.security.protocol.map']).get(name) ?? ''
  // The certificates of suites are for localhost. Without TLS, 127.0.0.1 spares clients a failed attempt at ::1.
  const advertised = protocol.endsWith('SSL') && { 'advertised.listeners': `${name}://localhost:0` }
  const lacksUsers = protocol.startsWith('SASL_') && !hasLogins(settings, name)
  return {
    cluster: { nodes, config: { ...all, ...advertised }, nodeConfig: listenersFrom(hostPort, { nodes, firstId, name }) },
    firstId,
    ports: fixedPorts(hostPort, nodes),
    connection: ({ bootstrapServers }) => ({ bootstrapServers }),
    topics: createTopics === undefined ? [] : [createTopics],
    remarks: [...remarks, ...aboutJaasFiles(variables, lacksUsers)],
  }
}

/** True if the settings say who may log in at this listener. */
function hasLogins(settings: Readonly<Record<string, string>>, listener: string): boolean {
  const own = Object.entries(settings).filter(
    ([key]) => !key.startsWith('listener.name.') || key.startsWith(`listener.name.${listener.toLowerCase()}.`),
  )
  return own.some(
    ([key, value]) => key === 'users' || key.includes('oauthbearer') || (key.endsWith('jaas.config') && /\buser_/.test(value)),
  )
}

/** @throws ConfigError if the users are only in such a file */
function aboutJaasFiles(variables: ContainerRequest['variables'], lacksUsers: boolean): string[] {
  const names = Object.keys(variables).filter(name => variables[name]!.includes('-Djava.security.auth.login.config'))
  const instead = 'Or name the users in KAFKA_SASL_JAAS_CONFIG.'
  if (lacksUsers && names[0] !== undefined)
    throw new ConfigError(names[0], `${needsContainer(`${names[0]} names a JAAS file, which`)} ${instead}`)
  return names.map(name => `The JAAS file of ${name} has no effect: there is no container to read it from`)
}

export function needsContainer(feature: string): string {
  return `${feature} needs a real container, and Ottla runs without one here. Use Testcontainers' own class with Ottla's image for this test.`
}
