// A cluster for tests, with all nodes in this process and their data in memory, and the servers beside it: the control API, the schema
// registry and the console. For `ottla start --control`, `ottla start --for-tests` and `ottla run`.

import { type HttpServer, serveHttp } from '../../../src/env/real/http/server.ts'
import { writeToStderr } from '../../../src/env/real/own-output.ts'
import { VERSION } from '../../../src/env/version.ts'
import { type ContainerRequest, containerPlan } from '../../../src/products/testing/container/plan.ts'
import { ControlApi } from '../../../src/products/testing/control/control-api.ts'
import { clientProperties, firstLogin, securityProtocolOf } from '../../../src/products/testing/fixtures/client-access.ts'
import type { SharedCluster } from '../../../src/products/testing/fixtures/enclosing-run.ts'
import { createListed } from '../../../src/products/testing/fixtures/listed-topics.ts'
import { NeedsEmbeddedCluster, type TestBed } from '../../../src/products/testing/fixtures/test-bed.ts'
import { externalAddress, openExternal } from '../../../src/products/testing/fixtures/with-kafka.ts'
import { WorkerCluster } from '../../../src/products/testing/fixtures/worker-cluster.ts'
import { variablesFor } from '../../../src/products/testing/variables.ts'
import { allowedHostsIn } from '../http/allowed-hosts.ts'
import {
  consoleField,
  givenAddress,
  openGivenPort,
  openPortNear,
  refuseExposed,
  serveOwnConsole,
  USUAL_ADDRESS,
} from '../http/own-console.ts'
import { addressOf } from '../http/schema-registry.ts'
import { UsageError } from '../terminal/failure.ts'
import { loggerTo } from '../terminal/logger.ts'
import { warn } from '../terminal/output.ts'
import { type CreateTopic, createTopics } from './create-topics.ts'
import { type NamedArchive, namedArchive } from './node-settings.ts'
import type { StartOptions } from './options.ts'
import { registryField } from './own-registry.ts'
import { type Purpose, planOf, type TestPlan } from './test-plan.ts'

export interface TestCluster {
  readonly bed: TestBed
  /** Address of the control API, if there is one. */
  readonly control: string | undefined
  /** Address of the console, if there is one. */
  readonly console: string | undefined
  readonly archive: NamedArchive
  close(): Promise<void>
}

/** A record of 1 MiB, which Kafka takes by default, is up to 6 times as long in JSON. */
const MAX_BODY_MIB = 8

type Address = { readonly host: string; readonly port: number }

/** For tests, OTTLA_TEST_KAFKA may name a Kafka. Then no node starts, and the control API stands in front of that Kafka. */
export async function openTestCluster(options: StartOptions, purpose: Purpose): Promise<TestCluster> {
  const control = options.control === undefined ? undefined : addressOf('--control', options.control)
  const registry = options.schemaRegistry === undefined ? undefined : addressOf('--schema-registry', options.schemaRegistry)
  const external = purpose === 'start' ? undefined : externalAddress()
  if (external !== undefined) return inFrontOf(external, { options, control: control!, purpose })
  const consoleAddress = givenAddress(options)
  refuseExposed(consoleAddress, '')
  const plan = await planOf(options, purpose)
  const { config } = plan.given
  const archive = await namedArchive(plan.given, undefined)
  let consolePort = consoleAddress && (await openGivenPort(consoleAddress))
  const logger = loggerTo(writeToStderr, options.logLevel, options.json === true)
  const sasl = firstLogin(config, { prefersSuperUser: true })
  const allowedHosts = allowedHostsIn(config)
  const bed = await WorkerCluster.open({
    cluster: { ...plan.cluster, logger },
    firstId: plan.firstId,
    ports: plan.ports,
    connection: ({ bootstrapServers, tls }) => ({ bootstrapServers, ...(tls && { tls }), ...(sasl && { sasl }) }),
    login: firstLogin(config),
    isShared: options.share === true,
    registry: registry && { ...registry, allowedHosts },
  }).catch(error => Promise.reject(plan.given.located(error)))
  const createOwnTopics = () => createNamedTopics(bed, options, plan.given)
  await createOwnTopics()
  const hosts = [...(options.host === undefined ? [] : [options.host]), ...allowedHosts]
  const server = control && (await serve(bed, control, { hosts, createTopics: createOwnTopics }))
  if (options.console === undefined) consolePort = await openPortNear(USUAL_ADDRESS)
  const own = { bootstrapServers: bed.bootstrapServers, securityProtocol: securityProtocolOf(bed.access), ca: bed.access.tls?.ca, config }
  return {
    bed,
    control: server?.url,
    console: consolePort && serveOwnConsole(consolePort, own, { isReadOnly: options.readOnly === true, logger }),
    archive,
    async close() {
      await server?.close()
      await consolePort?.close()
      await bed.close()
    },
  }
}

async function inFrontOf(
  address: string,
  { options, control, purpose }: { readonly options: StartOptions; readonly control: Address; readonly purpose: Purpose },
): Promise<TestCluster> {
  const option = options.schemaRegistry !== undefined ? 'a schema registry' : options.user?.length ? 'users' : options.tls && 'TLS'
  const obstacle = option && new NeedsEmbeddedCluster(`asks for ${option}`)
  // A package for a test runner has to start, so that it can skip its tests.
  if (obstacle && purpose === 'run') throw new UsageError(obstacle.message)
  const bed = await openExternal(address, obstacle || undefined)
  await createNamedTopics(bed, options, undefined)
  return withControl(bed, control)
}

/** For the classes of the Python and Java packages that stand in for a container. */
export async function openContainer(request: ContainerRequest): Promise<TestCluster> {
  const plan = containerPlan(request)
  for (const remark of plan.remarks) warn(`ottla: ${remark}`)
  const external = externalAddress()
  const bed = await (external === undefined ? WorkerCluster.open(plan) : openExternal(external))
  await createListed(bed.parts({}).createTopic, plan.topics)
  return withControl(bed, addressOf('--control', '0'))
}

/** The ready line of a cluster for tests. */
export function readyObject({ bed, control, console: url, archive }: TestCluster): SharedCluster & Record<string, unknown> {
  const { bootstrapServers, clusterId, cluster, schemaRegistry } = bed
  const portOf = (address: string) => Number(address.split(':').at(-1))
  return {
    event: 'ready',
    bootstrap: bootstrapServers,
    bootstrapServers,
    clusterId,
    control,
    embedded: cluster !== undefined,
    ...archive.field,
    ...registryField(schemaRegistry),
    ...consoleField(url),
    nodes: cluster?.nodes.map(({ id, bootstrapServers, state }) => ({ id, pid: process.pid, port: portOf(bootstrapServers), state })) ?? [],
    access: bed.access,
    clientProperties: clientProperties(bootstrapServers, bed.access),
    variables: variablesFor({ bootstrapServers, control, schemaRegistry }),
  }
}

async function withControl(bed: TestBed, control: Address): Promise<TestCluster> {
  const server = await serve(bed, control, { hosts: [] })
  const close = () => server.close().then(() => bed.close())
  return { bed, control: server.url, console: undefined, archive: { text: '', field: {} }, close }
}

/** Creates the topics of --topic and of KAFKA_CREATE_TOPICS. Only the first must succeed, as for every other way to start. */
async function createNamedTopics(bed: TestBed, { topic = [] }: StartOptions, given: TestPlan['given'] | undefined): Promise<void> {
  const { createTopic } = bed.parts({})
  const create: CreateTopic = ({ name, numPartitions = -1, replicationFactor = -1, configs = {} }) =>
    createTopic(name, numPartitions, configs as Record<string, string>, replicationFactor)
  await createListed(createTopic, topic).catch(error => Promise.reject(new UsageError(`--topic: ${error.message}`)))
  if (given?.createTopics !== undefined) await createTopics(create, given.createTopics, { isMember: false, say: given.remark })
}

async function serve(
  bed: TestBed,
  address: Address,
  o: { readonly hosts: readonly string[]; readonly createTopics?: () => Promise<void> },
): Promise<HttpServer> {
  const { host, port } = address
  const api = new ControlApi(bed, { ...o, version: VERSION, hosts: [host, ...o.hosts] })
  try {
    return await serveHttp(request => api.answer(request), { ...address, maxBodyMib: MAX_BODY_MIB })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const cause = code === 'EADDRINUSE' ? 'a node of this cluster or another program uses the port' : message
    throw new Error(`--control ${host}:${port}: ${cause}. Choose another port, or 0 for any free one.`)
  }
}
