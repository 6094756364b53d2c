// Changes of the places of partitions, and of the brokers themselves.
import type { Admin, TopicPartition } from '../../../../client/api.ts'
import { counted, verb } from '../../../../util/words.ts'
import { OperationError } from '../../../operations/failure.ts'
import { beginAll, nameOf, planDrain, requireBroker } from '../../../operations/moves/moves.ts'
import { listed } from '../../../operations/state/words.ts'
import type { Context, LocalCluster, ProcessAction } from '../context.ts'
import type { RequestOf } from '../contract.ts'
import { demotedIn } from '../reads/cluster.ts'
import { CHANGING, ottla, type Plan, withJsonInput } from './change.ts'

/** The states of a process that has not ended. */
const ALIVE: ReadonlySet<string> = new Set(['starting', 'running', 'paused', 'stopping'])

export async function electLeaders({ client, setup }: Context, { topic, partition }: RequestOf<'electLeaders'>): Promise<Plan> {
  const partitions = await client.partitionsOf(topic, partition === undefined ? [] : [partition])
  const others = partitions.filter(({ leaderId, replicas }) => leaderId !== replicas[0])
  const demoted = demotedIn(await client.states.latest())
  const obstacleOf = ({ isr, replicas }: (typeof others)[number]) =>
    demoted.includes(replicas[0]!) ? 'demoted' : isr.includes(replicas[0]!) ? undefined : 'not in sync'
  const ready = others.filter(each => obstacleOf(each) === undefined)
  return {
    text:
      others.length === 0
        ? `Nothing changes in topic ${topic}: the preferred leaders lead already.`
        : `${counted(ready.length, 'partition')} of topic ${topic} ${verb(ready.length, 'gets its', 'get their')} preferred leader back.`,
    details: ready.map(each => `Partition ${each.partition}: broker ${each.replicas[0]}`),
    warnings: ['not in sync', 'demoted'].flatMap(obstacle => {
      const waiting = others.filter(each => obstacleOf(each) === obstacle).map(each => each.partition)
      return waiting.length === 0 ? [] : [`The preferred leader is ${obstacle} for partition ${listed(waiting)}, so nothing changes there.`]
    }),
    command: ottla(setup, 'partition elect', { options: { '--topic': topic, '--partition': partition } }),
    execute: () =>
      elect(
        client.admin,
        ready.map(each => ({ topic, partition: each.partition })),
      ),
  }
}

async function elect(admin: Admin, partitions: readonly TopicPartition[]): Promise<void> {
  if (partitions.length === 0) return
  const failed = (await admin.electLeaders('preferred', partitions, CHANGING)).find(({ error }) => error !== undefined)
  if (failed !== undefined) throw failed.error
}

export async function moveCopies({ client, setup }: Context, { topic, partition, replicas }: RequestOf<'moveCopies'>): Promise<Plan> {
  const { admin } = client
  const now = (await client.partitionsOf(topic, [partition]))[0]!
  if (new Set(replicas).size < replicas.length) throw new OperationError('invalid', 'A broker can have only one replica of a partition.')
  const brokers = await Promise.all(replicas.map(async id => (await requireBroker(admin, id)).broker))
  const down = brokers.filter(({ nodeId, isFenced }) => isFenced && !now.replicas.includes(nodeId)).map(({ nodeId }) => nodeId)
  const first = replicas[0]!
  const isDemoted = demotedIn(await client.states.latest()).includes(first)
  const elects = now.leaderId !== first && now.isr.includes(first) && !isDemoted
  const move = { topic, partition, replicas }
  const commands = [
    withJsonInput(
      { version: 1, partitions: [move] },
      ottla(setup, 'partition reassign', { options: { '--file': '/dev/stdin', '--execute': true } }),
    ),
    ...(elects ? [ottla(setup, 'partition elect', { options: { '--topic': topic, '--partition': partition } })] : []),
  ]
  const later = `is its preferred leader once it ${isDemoted ? 'is no longer demoted' : 'has caught up'}`
  const leader = now.leaderId === first ? 'stays its leader' : elects ? 'becomes its leader' : later
  return {
    text: `The replicas of ${nameOf(move)} move from brokers ${now.replicas.join(', ')} to ${replicas.join(', ')}. Broker ${first} ${leader}.`,
    warnings: [
      ...(replicas.length < now.replicas.length
        ? [`The partition keeps ${replicas.length} of its ${now.replicas.length} replicas, so it survives fewer failures.`]
        : []),
      ...(down.length > 0 ? [`The move cannot finish while broker ${listed(down)} is down.`] : []),
    ],
    command: commands.join(' && '),
    async execute() {
      await beginAll(admin, [move])
      await elect(admin, elects ? [{ topic, partition }] : [])
    },
  }
}

export async function drainNode({ client, setup }: Context, { node }: RequestOf<'startNode'>): Promise<Plan> {
  const moves = await planDrain(client.admin, node)
  return {
    text: `${counted(moves.length, 'partition')} ${verb(moves.length, 'moves its replica', 'move their replicas')} off broker ${node}. The broker is not stopped.`,
    details: moves.map(move => `${nameOf(move)}: from ${move.from.join(', ')} to ${move.replicas.join(', ')}`),
    warnings: moves.length === 0 ? [] : ['The records are copied at full speed. To limit the rate, run ottla node drain with --throttle.'],
    command: ottla(setup, 'node drain', { names: [String(node)], options: { '--execute': true } }),
    execute: () => beginAll(client.admin, moves),
  }
}

export async function startNode(context: Context, { node }: RequestOf<'startNode'>): Promise<Plan> {
  const { cluster, state } = await localNode(context, node)
  if (ALIVE.has(state)) throw new OperationError('refused', `Broker ${node} cannot be started: it is ${state}.`)
  return { text: `Broker ${node} starts, and catches up with the others.`, ...processChange(cluster, 'start', node) }
}

export function stopNode(context: Context, { node }: RequestOf<'startNode'>): Promise<Plan> {
  return takeAway(context, { action: 'stop', node, text: `Broker ${node} stops. Other brokers take over its partitions first.` })
}

export function killNode(context: Context, { node }: RequestOf<'startNode'>): Promise<Plan> {
  return takeAway(context, {
    action: 'kill',
    node,
    text: `Broker ${node} dies without warning, as in a crash. Its data stays on its disk.`,
  })
}

export function pauseNode(context: Context, { node }: RequestOf<'startNode'>): Promise<Plan> {
  return takeAway(context, { action: 'pause', node, text: `Broker ${node} is paused until it is resumed. Its connections stay open.` })
}

export async function resumeNode(context: Context, { node }: RequestOf<'startNode'>): Promise<Plan> {
  const { cluster, state } = await localNode(context, node)
  if (state !== 'paused') throw new OperationError('refused', `Broker ${node} is not paused.`)
  return { text: `Broker ${node} resumes, and catches up with the others.`, ...processChange(cluster, 'resume', node) }
}

async function takeAway(context: Context, { action, node, text }: { action: ProcessAction; node: number; text: string }): Promise<Plan> {
  const { cluster, state, nodes } = await localNode(context, node)
  if (!ALIVE.has(state)) throw new OperationError('refused', `Broker ${node} is not running.`)
  const left = nodes.filter(each => each.nodeId !== node && each.state === 'running').length
  const latest = await context.client.states.latest()
  const demoted = demotedIn(latest).filter(id => id !== node)
  const alone = latest.topics.filter(({ partitions }) =>
    partitions.some(
      ({ leaderId, replicas }) => leaderId === node && replicas.every(({ nodeId, isInSync }) => nodeId === node || !isInSync),
    ),
  )
  return {
    text,
    warnings: [
      ...(left * 2 > nodes.length ? [] : [`That leaves ${left} of ${nodes.length} brokers. Without a majority the cluster stops working.`]),
      ...(alone.length === 0
        ? []
        : [`Partitions of ${listed(alone.map(({ name }) => name))} have no other replica in sync, and go offline.`]),
      ...demoted.map(
        id => `Broker ${id} is demoted. Writes that need its replica then wait until it has caught up, and are as slow as that broker.`,
      ),
      ...(context.setup.servedBy === node ? ['This console is served by that broker, and stops with it.'] : []),
    ],
    ...processChange(cluster, action, node),
  }
}

interface LocalNode {
  readonly cluster: LocalCluster
  readonly state: string
  /** All nodes of its cluster. */
  readonly nodes: Awaited<ReturnType<LocalCluster['nodes']>>
}

async function localNode({ setup: { localCluster: cluster } }: Context, nodeId: number): Promise<LocalNode> {
  const nodes = (await cluster?.nodes()) ?? []
  const state = nodes.find(each => each.nodeId === nodeId)?.state
  if (cluster === undefined || state === undefined)
    throw new OperationError('not-found', `Node ${nodeId} is not part of a cluster that \`ottla start -n\` runs on this machine.`)
  return { cluster, state, nodes }
}

function processChange(cluster: LocalCluster, action: ProcessAction, node: number): Pick<Plan, 'command' | 'execute'> {
  return {
    command: ottla({ connectionOptions: { '--data': cluster.directory } }, `node ${action}`, { names: [String(node)] }),
    execute: () => cluster.act(action, node),
  }
}
