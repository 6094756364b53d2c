// Finds the cluster of a blank node, or forms a new one with the other voters. The node asks all known nodes until formation.ts has a
// result, and writes that to disk first.

import { type Config, quorumVoters } from '../../config/config.ts'
import { type Env, EnvError, type Kv, sleep } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import type { PeerAddress, Peers } from '../../net/rpc/peers.ts'
import type { Recovery } from '../../net/rpc/rpc-handshake.ts'
import { RPC_CLUSTER_INFO } from '../../net/rpc/rpc-methods.ts'
import { KafkaError, ProtocolError } from '../../protocol/errors.ts'
import { formatAddress, parseAddress } from '../../util/address.ts'
import { uuidFromBytes } from '../../util/uuid.ts'
import { becomeMember, type Identity } from '../directory/identity.ts'
import { loggingWait } from '../logging-wait.ts'
import { markOperation } from '../recovery/mark.ts'
import { rejoin } from '../recovery/rejoin.ts'
import { type Conclusion, conclude, decodeFacts, type KnownAddress, type NodeFacts, type Seeker } from './formation.ts'

/** Pauses between two rounds of questions. */
const PAUSE = { longestMs: 500, factor: 1.5 }
/** Short, for nodes that are started together. */
const FIRST_PAUSE_MS = 20
const ANSWER_TIMEOUT_MS = 2000
/** Most members catch up within this time. Only then they ask other nodes for help. */
const CATCH_UP_MS = 50
/** Interval of the log lines that name the missing nodes. */
const LOG_EVERY_MS = 5000

export interface JoiningOptions {
  readonly directory: string
  readonly meta: Kv
  readonly config: Config
  /** Known addresses of the voters. They override the configured ones. */
  readonly addresses: readonly KnownAddress[]
  readonly peers: Peers
  readonly isClosing: () => boolean
  /** As in MemberOptions. */
  readonly waits: (reason: () => string) => void
}

export interface Joined {
  readonly identity: Identity
  readonly recovery: Recovery | undefined
  /** The addresses that the other nodes reported. */
  readonly addresses: readonly KnownAddress[]
}

interface Question {
  /** The node that must answer at this address; undefined if any may. */
  readonly nodeId: number | undefined
  readonly address: PeerAddress
}

/**
 * Settles when the node belongs to a cluster, and that is on disk.
 * @throws EnvError
 *   EEXIST if the other nodes belong to several clusters, or to another one than configured;
 *   EACCES if they refuse this node; ECANCELED if the node is closing
 */
export async function joinCluster(env: Env, identity: Identity, o: JoiningOptions): Promise<Joined> {
  const { nodeId, directoryId } = identity
  const configured = configuredVoters(o.config)
  const seeker = { nodeId, directoryId, clusterId: o.config['cluster.id'] ?? undefined, configured }
  const newClusterId = uuidFromBytes(env.random.bytes(16))
  const answers = new Map<number, NodeFacts>()
  const failures = new Map<string, Error>()
  const questions = questionsOf(o, nodeId)
  const pause = new GrowingPause({ ...PAUSE, firstMs: FIRST_PAUSE_MS })
  let sayAt = env.clock.now() + LOG_EVERY_MS
  o.waits(() => `node ${nodeId} has an empty data directory and is looking for its cluster${unanswered(failures)}`)
  while (!o.isClosing()) {
    await Promise.all(questions.map(question => ask(o.peers, question, answers, failures)))
    // All nodes may have the same bootstrap servers, so this node may have asked itself.
    answers.delete(nodeId)
    throwIfRefused(identity, answers, failures)
    const conclusion = conclude(seeker, answers.values(), () => newClusterId)
    if (conclusion.type === 'refused') throw new EnvError('EEXIST', `Node ${nodeId} cannot join: ${conclusion.reason}.`)
    if (conclusion.type === 'member') {
      const addresses = [...answers.values()].flatMap(facts => facts.addresses)
      const { membership, recovery } = conclusion
      const mark = markOperation(recovery && { recovery, unfinished: null })
      return { identity: await becomeMember(env, o, identity, membership, [mark]), recovery, addresses }
    }
    if (env.clock.now() >= sayAt) {
      env.logger.log('warn', 'waited for the other voters', waitingFor(seeker, conclusion, { answers, failures }))
      sayAt = env.clock.now() + LOG_EVERY_MS
    }
    await sleep(env.clock, pause.next())
  }
  throw new EnvError('ECANCELED', 'the node was closed before it found its cluster')
}

/**
 * Settles when a directory from before the recovery with this id belongs to the recovered cluster, and that is on disk.
 * @throws EnvError as `rejoin`; ECANCELED if the node is closing
 */
export async function rejoinCluster(env: Env, identity: Identity, recoveryId: string, o: JoiningOptions): Promise<Joined> {
  const { nodeId } = identity
  const failures = new Map<string, Error>()
  const questions = everyQuestion(o, nodeId)
  const pause = new GrowingPause({ ...PAUSE, firstMs: FIRST_PAUSE_MS })
  o.waits(
    () => `node ${nodeId} is looking for the cluster with recovery id ${recoveryId} (controller.quorum.rejoin)${unanswered(failures)}`,
  )
  const search = async (): Promise<NodeFacts> => {
    for (; !o.isClosing(); await sleep(env.clock, pause.next())) {
      const answers = new Map<number, NodeFacts>()
      await Promise.all(questions.map(question => ask(o.peers, question, answers, failures)))
      const found = [...answers.values()].find(facts => facts.recovery?.id === recoveryId && facts.clusterId === identity.clusterId)
      if (found !== undefined && !o.isClosing()) return found
    }
    throw new EnvError('ECANCELED', 'the node was closed before it found its cluster')
  }
  const { recovery, voters, addresses } = await loggingWait(env, search(), 'waited for a node of the recovery in controller.quorum.rejoin')
  return { identity: await rejoin(env, o, identity, { recovery: recovery!, voters }), recovery, addresses }
}

/**
 * Asks the other voters once whether they accept this node. Called by a member that starts.
 * @throws EnvError EACCES if one of them refuses it, and none answers
 */
export async function checkWelcome(identity: Identity, { peers, addresses }: Pick<JoiningOptions, 'peers' | 'addresses'>): Promise<void> {
  const others = identity.voters.filter(({ nodeId }) => nodeId !== identity.nodeId)
  const questions = addresses.filter(({ nodeId }) => others.some(other => other.nodeId === nodeId))
  const answers = new Map<number, NodeFacts>()
  const failures = new Map<string, Error>()
  await Promise.all(questions.map(({ nodeId, host, port }) => ask(peers, { nodeId, address: { host, port } }, answers, failures)))
  throwIfRefused(identity, answers, failures)
}

/**
 * Asks for the addresses of the other nodes and for the current voters. A member needs this if it does not catch up:
 * the others may have moved, or other nodes may have replaced the voters that it knows. Settles when it has caught up, or is closing.
 */
export async function lookForOthers(
  env: Env,
  { nodeId, clusterId }: Identity,
  o: Pick<JoiningOptions, 'config' | 'addresses' | 'peers' | 'isClosing'> & {
    readonly hasCaughtUp: () => boolean
    readonly found: (facts: NodeFacts) => void
  },
): Promise<void> {
  const questions = everyQuestion(o, nodeId)
  const pause = new GrowingPause({ ...PAUSE, firstMs: CATCH_UP_MS })
  for (;;) {
    await sleep(env.clock, pause.next())
    if (o.hasCaughtUp() || o.isClosing()) return
    const answers = new Map<number, NodeFacts>()
    await Promise.all(questions.map(question => ask(o.peers, question, answers, new Map())))
    for (const facts of answers.values()) if (facts.clusterId === clusterId && facts.nodeId !== nodeId) o.found(facts)
  }
}

function throwIfRefused({ nodeId }: Identity, answers: ReadonlyMap<number, NodeFacts>, failures: ReadonlyMap<string, Error>): void {
  const refused = [...failures].find(([, error]) => error instanceof EnvError && error.code === 'EACCES')
  if (refused === undefined || answers.size > 0) return
  throw new EnvError('EACCES', `Node ${nodeId} cannot join its cluster through ${refused[0]}: ${refused[1].message}`)
}

/** The ids in controller.quorum.voters, in ascending order. */
export function configuredVoters(config: Config): readonly number[] {
  return quorumVoters(config)
    .map(({ nodeId }) => nodeId)
    .sort((a, b) => a - b)
}

function questionsOf({ config, addresses }: JoiningOptions, ownId: number): readonly Question[] {
  const given = new Map(addresses.map(({ nodeId, ...address }) => [nodeId, address]))
  const voters = quorumVoters(config)
    .filter(({ nodeId }) => nodeId !== ownId)
    .map(({ nodeId, host, port }) => ({ nodeId, address: given.get(nodeId) ?? { host, port } }))
  if (voters.length > 0) return voters
  return bootstrapServers(config)
}

/** One for each known address of another node. */
function everyQuestion({ config, addresses }: Pick<JoiningOptions, 'config' | 'addresses'>, ownId: number): readonly Question[] {
  const known = addresses.filter(({ nodeId }) => nodeId !== ownId).map(({ nodeId, ...address }) => ({ nodeId, address }))
  return [...known, ...bootstrapServers(config)]
}

function bootstrapServers(config: Config): readonly Question[] {
  return config['controller.quorum.bootstrap.servers'].map(text => ({ nodeId: undefined, address: parseAddress(text)! }))
}

async function ask(peers: Peers, { nodeId, address }: Question, answers: Map<number, NodeFacts>, failures: Map<string, Error>) {
  const where = formatAddress(address)
  try {
    const { identity, payload } = await peers.requestAt(address, RPC_CLUSTER_INFO, [], { timeoutMs: ANSWER_TIMEOUT_MS })
    const facts = decodeFacts(payload)
    if (facts.nodeId !== identity.nodeId || (nodeId !== undefined && facts.nodeId !== nodeId))
      throw new ProtocolError(`the address belongs to node ${identity.nodeId}${nodeId === undefined ? '' : `, not node ${nodeId}`}`)
    answers.set(facts.nodeId, { ...facts, recovery: identity.recovery })
    failures.delete(where)
  } catch (error) {
    if (!(error instanceof EnvError || error instanceof KafkaError || error instanceof ProtocolError)) throw error
    failures.set(where, error)
    if (nodeId !== undefined) answers.delete(nodeId)
  }
}

function unanswered(failures: ReadonlyMap<string, Error>): string {
  return failures.size === 0 ? '' : `; no node responds at ${[...failures.keys()].sort().join(', ')}`
}

const ALL_ARE_BLANK = 'a node can form a new cluster only if it is listed in its own controller.quorum.voters'
const NOBODY_TO_JOIN =
  'no node responds at the address to join. It must be the internal port of a running node, by default its client port + 1000. ' +
  'A node that was started as plain `ottla start` has no internal port: start it again with --cluster-secret-file and the same secret'

function waitingFor(
  { configured }: Seeker,
  { missing, disagreeing }: Extract<Conclusion, { type: 'wait' }>,
  { answers, failures }: { readonly answers: ReadonlyMap<number, NodeFacts>; readonly failures: ReadonlyMap<string, Error> },
) {
  return {
    ...(configured.length > 0 ? {} : { hint: answers.size > 0 ? ALL_ARE_BLANK : NOBODY_TO_JOIN }),
    ...(missing.length > 0 ? { missing } : {}),
    ...(disagreeing.length > 0 ? { otherVotersConfigured: disagreeing } : {}),
    ...Object.fromEntries([...failures].map(([where, error]) => [where, error.message])),
  }
}
