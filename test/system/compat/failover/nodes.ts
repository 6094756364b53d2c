// A local cluster of three nodes (`ottla start -n 3`), which `ottla node` kills, stops and starts.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ottla, startBroker } from '../../../harness/broker.ts'

export interface Nodes {
  readonly bootstrap: string
  /** Node ids in the order of their addresses in `bootstrap`: 1, 2, 3. */
  readonly ids: readonly number[]
  /** How clients connect to nodes with TLS and logins; undefined if connections are plain. */
  readonly security?: NodesSecurity
  /** Holds the data directories `node-1` and so on. */
  readonly data: string
  /** Sends SIGKILL. Resolves when the process has ended. */
  kill(id: number): Promise<void>
  /** Stops the node in order. Resolves when the process has ended. */
  stop(id: number): Promise<void>
  /** Starts the node again with its data. */
  start(id: number): Promise<void>
  close(): Promise<void>
}

export interface NodesSecurity {
  /** The file with the authority of the nodes' certificates. */
  readonly caFile: string
  readonly user: string
  readonly password: string
}

const IDS = [1, 2, 3]
/** Short, so that clients log in again several times during a check. */
const SESSION_MS = 10_000
const NODE_TIMEOUT_MS = 90_000
/** Shown when a node does not start or stop: the log is gone after the run. */
const LOG_LINES = 100
/** Members of streams groups cannot choose their time-outs, and the default of 45 s is long for a member that was killed. */
const STREAMS_GROUPS = [
  'min.session.timeout.ms=6000',
  'session.timeout.ms=6000',
  'min.heartbeat.interval.ms=500',
  'heartbeat.interval.ms=500',
]

/** @param isSecure  clients need TLS and a login */
export async function startNodes(isSecure: boolean): Promise<Nodes> {
  const data = mkdtempSync(join(tmpdir(), 'ottla-compat-nodes-'))
  const security = { caFile: join(data, 'node-1/tls/ca.pem'), user: 'alice', password: 'secret' }
  const logins = ['--tls', '--user', `${security.user}:${security.password}`, '-X', `connections.max.reauth.ms=${SESSION_MS}`]
  const settings = STREAMS_GROUPS.flatMap(setting => ['-X', `group.streams.${setting}`])
  const broker = await startBroker(['-n', '3', '--port', '0', '--data', data, ...settings, ...(isSecure ? logins : [])], NODE_TIMEOUT_MS)
  const act = async (action: string, id: number) => {
    try {
      await ottla(['node', action, String(id), '--data', data], { timeoutMs: NODE_TIMEOUT_MS })
    } catch (error) {
      const lines = broker.log().split('\n').slice(-LOG_LINES)
      throw new Error(`${(error as Error).message}\nThe log of the nodes ends with:\n${lines.join('\n')}`, { cause: error })
    }
  }
  return {
    bootstrap: broker.bootstrap,
    ids: IDS,
    data,
    ...(isSecure ? { security } : {}),
    kill: id => act('kill', id),
    stop: id => act('stop', id),
    start: id => act('start', id),
    async close() {
      await broker.stop()
      rmSync(data, { recursive: true, force: true })
    },
  }
}
