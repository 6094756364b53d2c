// One call of the admin client: its options, its time limit, and the ways to the broker that can answer it.
// Facts: changes go to the controller, which Metadata names. Brokers of a KRaft cluster forward them; older ones answer NOT_CONTROLLER.
import type { Connection } from '../../net/kafka/connection.ts'
import { type Call, type Checked, Checks, type Unchecked } from '../../util/input/calls.ts'
import { type Given, option } from '../../util/input/options.ts'
import { flag, milliseconds, type Shape, type TellUnknown } from '../../util/input/shape.ts'
import { askMetadata, type Cluster, Deadline, type MetadataAnswer } from '../engine.ts'
import type { WaitOptions } from '../signal.ts'

export const ADMIN_OPTIONS = {
  /** Time limit for the operation in milliseconds, retries included. Default: `timeoutMs` of `kafka.admin()`, 60 s. */
  timeoutMs: option(milliseconds),
}

/** Options of every operation of the admin client. */
export interface AdminOptions extends WaitOptions, Given<typeof ADMIN_OPTIONS> {}

export const CHANGE_OPTIONS = {
  /** True: only check whether the change is possible. Default: false. */
  validateOnly: option(flag, false),
}

/** Options of changes that the brokers can check without making them. */
export interface ChangeOptions extends AdminOptions, Given<typeof CHANGE_OPTIONS> {}

/** The part of an admin client that all its calls share. */
export interface AdminContext {
  readonly cluster: Cluster
  /** Time limit of a call that names none, in milliseconds. */
  readonly timeoutMs: number
  readonly tellUnknown: TellUnknown
}

/** A call that has begun. All its steps share the deadline. */
export interface AdminCall {
  readonly cluster: Cluster
  readonly deadline: Deadline
}

export function beginCall({ cluster, timeoutMs }: AdminContext, options: AdminOptions = {}): AdminCall {
  return { cluster, deadline: new Deadline(cluster.env.clock, options.timeoutMs ?? timeoutMs, options.signal) }
}

type CallWithOptions = Call<{ readonly options: Shape<AdminOptions> }>

/** Checks the arguments of a method against its row, begins the call, and has `perform` carry it out. A mistake rejects. */
export type CheckedCall<Rows extends { readonly [M in keyof Rows]: CallWithOptions }> = <M extends keyof Rows & string, T>(
  method: M,
  given: Unchecked<Rows[M]>,
  perform: (call: AdminCall, checked: Checked<Rows[M]>) => Promise<T>,
) => Promise<T>

/** @param instance  name of the object as users write it: `admin` */
export function checkedCalls<Rows extends { readonly [M in keyof Rows]: CallWithOptions }>(
  context: AdminContext,
  instance: string,
  rows: Rows,
): CheckedCall<Rows> {
  const checks = new Checks(instance, rows, context.tellUnknown)
  return (method, given, perform) =>
    checks.before(method, given, checked => perform(beginCall(context, checked.options as AdminOptions), checked))
}

/** Stands for any broker in place of a node id. */
export const ANY_NODE = -1

/** Sends a request. `options` has the time limit for its answer. */
type Ask<T> = (connection: Connection, options: { readonly timeoutMs: number }) => Promise<T>

/** Asks any broker, and again while its errors may pass. */
export function askAny<T>(call: AdminCall, ask: Ask<T>): Promise<T> {
  return askBroker(call, ANY_NODE, ask)
}

/** Asks one broker, and again while its errors may pass. */
export function askBroker<T>(call: AdminCall, nodeId: number, ask: Ask<T>): Promise<T> {
  return call.cluster.retrying(call.deadline, async () => ask(await connectionTo(call, nodeId), { timeoutMs: answerTimeoutMs(call) }))
}

/** Asks the controller, and again while its errors may pass. */
export function askController<T>(call: AdminCall, ask: Ask<T>): Promise<T> {
  return call.cluster.retrying(call.deadline, async () => ask(await controllerOf(call), { timeoutMs: answerTimeoutMs(call) }))
}

/** @param topics  null: all topics */
export function metadataOf(call: AdminCall, topics: readonly string[] | null): Promise<MetadataAnswer> {
  return askAny(call, (connection, { timeoutMs }) => askMetadata(connection, topics, { allowAutoTopicCreation: false, timeoutMs }))
}

/** Returns the ids of all brokers, once each of them is connected. */
export async function connectedBrokers(call: AdminCall): Promise<number[]> {
  const nodeIds = (await metadataOf(call, [])).brokers.map(({ nodeId }) => nodeId)
  await call.cluster.occupancy.during(() => Promise.all(nodeIds.map(nodeId => connectionTo(call, nodeId))), call.deadline.signal)
  return nodeIds
}

export function answerTimeoutMs({ cluster, deadline }: AdminCall): number {
  return Math.ceil(Math.min(deadline.leftMs, cluster.options.requestTimeoutMs))
}

async function controllerOf({ cluster, deadline }: AdminCall): Promise<Connection> {
  const { metadata } = cluster
  const nodeId = await cluster.until(() => (metadata.brokers.has(metadata.controllerId) ? metadata.controllerId : undefined), {
    timeoutMs: deadline.leftMs,
    signal: deadline.signal,
    goal: 'the controller',
  })
  return cluster.connectedInTime(deadline, cluster.connection(nodeId))
}

async function connectionTo({ cluster, deadline }: AdminCall, nodeId: number): Promise<Connection> {
  if (nodeId === ANY_NODE) return cluster.connectedInTime(deadline, cluster.anyConnection())
  await cluster.until(() => (cluster.metadata.brokers.has(nodeId) ? true : undefined), {
    timeoutMs: deadline.leftMs,
    signal: deadline.signal,
    goal: `broker ${nodeId}`,
  })
  return cluster.connectedInTime(deadline, cluster.connection(nodeId))
}
