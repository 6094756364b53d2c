// The routes of the control API that tell who leads and coordinates what. They also work for an external Kafka.
import { fields, list, orNull, text, type Value, whole } from '../../../util/input/schema.ts'
import { plainText } from '../../../util/quote.ts'
import type { KafkaView } from '../fixtures/kafka-view.ts'
import { sightOf } from '../fixtures/sight.ts'
import type { Coordinated } from '../fixtures/test-bed.ts'
import { WaitTimeout } from '../fixtures/test-kafka.ts'
import { NotFound } from '../not-found.ts'
import { PLACE } from './data.ts'
import { type Call, checked, NOTHING, type Route, timeLimit } from './route.ts'

const TIMEOUT_MS = 30_000
/** Time that a topic has to appear, after a client has asked for its creation. */
const MISSING_MS = 2000
const WAIT = { timeoutMs: timeLimit(String(TIMEOUT_MS)) }
const NODE_ID = whole('Id of a node')

/** @param what  describes the condition in the message of a time-out */
async function until<T>(call: Call, what: string, poll: (view: KafkaView, waitedMs: number) => Promise<T | undefined>): Promise<T> {
  const { timeoutMs = TIMEOUT_MS } = call.body as { readonly timeoutMs?: number }
  const { view, waitFor } = call.bed.parts({})
  const startedAt = call.bed.clock.now()
  const found = await waitFor(timeoutMs, () => {
    call.signal?.throwIfAborted()
    return poll(view, call.bed.clock.now() - startedAt)
  })
  if (found !== undefined) return found
  const nodes = call.bed.cluster?.nodes.map(({ id, state }) => `  Node ${id} is ${state}.\n`) ?? []
  throw new WaitTimeout(`Timed out after ${timeoutMs} ms waiting until ${what}.\n${nodes.join('')}${await sightOf(view)}`)
}

interface Role<Body> {
  readonly summary: string
  readonly body: Value
  readonly what: (body: Body) => string
  readonly holder: (call: Call, body: Body, view: KafkaView, waitedMs: number) => number | undefined | Promise<number | undefined>
}

function role<Body>(path: string, { summary, body, what, holder }: Role<Body>): Route {
  return checked<Body & { readonly not?: number }>({
    path,
    summary,
    body: fields({ ...body.properties, not: whole('Waits until a node other than this one has the role'), ...WAIT }, body.required),
    answer: fields({ node: NODE_ID }),
    act: (call, given) =>
      until(call, `${what(given)}${given.not === undefined ? '' : ` other than ${given.not}`}`, async (view, waitedMs) => {
        const node = await holder(call, given, view, waitedMs)
        return node === undefined || node === given.not ? undefined : { node }
      }),
  })
}

function coordinatedOf(body: Partial<Record<'group' | 'transactionalId', string>>): Coordinated {
  const { group, transactionalId } = body
  if ((group === undefined) === (transactionalId === undefined)) throw new TypeError('Give one of the fields group and transactionalId.')
  return group === undefined ? { transactionalId: transactionalId! } : { group }
}

export const CLUSTER_ROUTES: readonly Route[] = [
  role<{ topic: string; partition?: number }>('/leader', {
    summary: 'Waits until a running node leads a partition',
    body: fields({ topic: text('Name of the topic'), partition: whole('Default: 0') }, ['topic']),
    what: ({ topic, partition = 0 }) => `${plainText(topic)}-${partition} has a leader`,
    holder(_, { topic: name, partition = 0 }, view, waitedMs) {
      const topic = view.topic(name)
      if (topic?.partitions[partition] !== undefined) return view.range(topic, partition) && topic.partitions[partition].leader
      if (waitedMs < MISSING_MS || view.brokers?.length === 0) return undefined
      throw new NotFound(`There is no ${topic === undefined ? '' : `partition ${partition} in the `}topic ${plainText(name)}.`)
    },
  }),
  role<{ group?: string; transactionalId?: string }>('/coordinator', {
    summary: 'Waits until a running node coordinates a group or a transactional id',
    body: fields({ group: text('Id of a group'), transactionalId: text('In place of `group`') }),
    what: body => `${plainText(Object.values(coordinatedOf(body))[0]!)} has a coordinator`,
    holder: ({ bed }, body) => bed.coordinatorOf(coordinatedOf(body)),
  }),
  role('/controller', {
    summary: 'Waits until a running node leads the metadata log',
    body: NOTHING,
    what: () => 'there is a controller',
    holder: ({ bed }) => bed.controller(),
  }),
  checked<{ topic?: string }>({
    path: '/in-sync',
    summary: 'Waits until all replicas are in sync',
    body: fields({ topic: text('Default: all topics'), ...WAIT }),
    answer: NOTHING,
    act: (call, { topic }) =>
      until(call, `all replicas ${topic === undefined ? '' : `of ${plainText(topic)} `}are in sync`, async view => {
        const topics = view.topics().filter(({ name }) => name === (topic ?? name))
        // A node that has just died stays in the in-sync sets until the controller notices.
        const runs = (id: number) => view.brokers?.some(({ nodeId }) => nodeId === id) ?? true
        const partitions = topics.flatMap(each => each.partitions)
        const areInSync = partitions.every(({ replicas, isr }) => replicas.every(id => isr.includes(id) && runs(id)))
        return areInSync && view.brokers?.length !== 0 && (topic === undefined || topics.length > 0) ? {} : undefined
      }),
  }),
  {
    method: 'GET',
    path: '/topics',
    summary: 'The topics with their leaders and replicas',
    answer: list(
      fields({
        name: text(),
        partitions: list(fields({ partition: whole(), leader: orNull(NODE_ID), replicas: list(NODE_ID), isr: list(NODE_ID) })),
      }),
    ),
    act: call =>
      until(call, 'the topics are listed', async view =>
        view.topics().map(({ name, partitions }) => ({
          name,
          partitions: partitions.map(({ leader, replicas, isr }, partition) => ({
            partition,
            leader: leader < 0 ? null : leader,
            replicas,
            isr,
          })),
        })),
      ),
  },
  {
    method: 'GET',
    path: '/groups',
    summary: 'The groups with their members, offsets and lag',
    answer: list(
      fields({
        group: text(),
        state: text("Kafka's name, such as Stable"),
        coordinator: orNull(NODE_ID),
        lag: whole('Number of records that wait for the group'),
        members: list(fields({ memberId: text(), clientId: text(), partitions: list(fields({ topic: text(), partition: whole() })) })),
        committed: list(fields(PLACE)),
      }),
    ),
    act: call =>
      until(call, 'the groups are listed', view =>
        Promise.all(
          view.groups().map(async ({ groupId: group, state, members }) => ({
            group,
            state,
            coordinator: (await call.bed.coordinatorOf({ group })) ?? null,
            lag: await view.lagAt(await view.positions(group)),
            members: members.map(({ memberId, clientId, assignment }) => ({ memberId, clientId, partitions: assignment })),
            committed: view.committed(group),
          })),
        ),
      ),
  },
]
