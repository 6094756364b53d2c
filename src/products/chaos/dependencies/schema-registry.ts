// The schema registry of a whole run. It has a node of its own, so its schemas outlive each experiment.
// The program reaches it through a gate, which an experiment can close. Ottla and the commands beside the program go past the gates.
import { Kafka } from '../../../client/kafka.ts'
import type { NetworkEnv } from '../../../env/env.ts'
import { type HttpHandler, hostsOf } from '../../../env/http.ts'
import { type HttpServer, serveHttp } from '../../../env/real/http/server.ts'
import type { Address } from '../../../util/address.ts'
import { unless } from '../../operations/failure.ts'
import { SCHEMA_PREFIX_BYTES, schemaIdOf } from '../../operations/records/parts.ts'
import { Schemas } from '../../operations/records/schemas.ts'
import { unlessUnfit } from '../../registry/formats/format.ts'
import { startCluster } from '../../testing/cluster.ts'
import type { RegistryGate } from './dependency.ts'

export interface RunRegistry {
  /** No fault hits these two. */
  readonly url: string
  readonly ask: HttpHandler
  /** Each job has a gate of its own, unless the port is fixed. */
  gateOf(job: number): RegistryGate
  /** Turns a key or a value that names one of its schemas into JSON. Other bytes stay as they are. */
  decode(bytes: Buffer | null): Promise<Buffer | null>
  close(): Promise<void>
}

const UNAVAILABLE = {
  status: 503,
  headers: { 'content-type': 'application/vnd.schemaregistry.v1+json' },
  body: JSON.stringify({ error_code: 503, message: 'Service Unavailable' }),
}

export async function startRegistry(env: NetworkEnv, { host, port }: Address, jobs: number): Promise<RunRegistry> {
  const cluster = await startCluster({ nodes: 1 })
  // A static import would load the registry's script with each tool.
  const { Registry } = await import('../../registry/registry.ts')
  const registry = await Registry.open(env, new Kafka(env, { bootstrapServers: cluster.bootstrapServers }), { hosts: hostsOf(host, []) })
  const servers: HttpServer[] = []
  const openGate = async (at: number) => {
    const gate = { url: '', isClosed: false, refusedCount: 0 }
    const respond: HttpHandler = async request => {
      if (!gate.isClosed) return registry.answer(request)
      gate.refusedCount++
      return UNAVAILABLE
    }
    const server = await serveHttp(respond, { host, port: at, keepsProcess: false })
    servers.push(server)
    return Object.assign(gate, { url: server.url })
  }
  const gates = await Promise.all(Array.from({ length: port === 0 ? jobs : 1 }, () => openGate(port)))
  const ask: HttpHandler = request => registry.answer({ ...request, headers: { ...request.headers, host: 'localhost' } })
  const schemas = new Schemas(env.clock, { isRemote: false, read: ask, write: ask })
  return {
    url: (await openGate(0)).url,
    ask,
    gateOf: job => gates[job - 1] ?? gates[0]!,
    async decode(bytes) {
      const id = schemaIdOf(bytes)
      const schema = id ? await schemas.withId(id).catch(unless('not-found')) : undefined
      return (schema && unlessUnfit(() => Buffer.from(schema.parsed.read(bytes!.subarray(SCHEMA_PREFIX_BYTES)).json))) ?? bytes
    },
    async close() {
      await Promise.all([...servers, registry].map(each => each.close()))
      await cluster.close()
    },
  }
}
