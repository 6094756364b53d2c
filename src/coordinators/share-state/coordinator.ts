// Keeps the states of share groups (KIP-932): the records of a partition that a group has done, and those that it has tried. Each state
// lives in one partition of __share_group_state, and the leader of that partition keeps it. The first share group creates the topic.
// Facts: Kafka's ShareCoordinatorService, DefaultStatePersister.
import type { Config } from '../../config/config.ts'
import { type Clock, type Env, sleep } from '../../env/env.ts'
import type { ImageChange, MetadataImage } from '../../metadata/image/image.ts'
import type { MessageSender } from '../../net/rpc/broker-message.ts'
import { COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NONE, NOT_COORDINATOR } from '../../protocol/errors.ts'
import { CoordinatorRuntime, partitionOfKey } from '../runtime/coordinator-runtime.ts'
import type { ShareQuestion } from './between-brokers.ts'
import { SHARE_TOPIC, type ShareKey, textOf } from './records.ts'
import { type ShareRequest, type ShareResponse, ShareShard } from './shard.ts'
import type { ToolRequest } from './tool-requests.ts'

/** The feature with which a cluster allows share groups. */
export const SHARE_VERSION = 'share.version'

type AsksForStates = MessageSender<'shareStates', readonly ShareQuestion[], readonly ShareResponse[]>

const MAINTENANCE_MS = 600_000
const RETRY_MS = 100
/** Tries of a question whose coordinator is moving to another broker. */
const ATTEMPTS = 30
const MOVING: ReadonlySet<number> = new Set([NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS])
const UNAVAILABLE: ShareResponse = { errorCode: COORDINATOR_NOT_AVAILABLE, state: null }
const NO_STATE: ShareResponse = { errorCode: NONE, state: null }

export class ShareCoordinator {
  /** The broker reports to it which partitions it leads. */
  readonly runtime: CoordinatorRuntime<ShareShard>
  readonly #clock: Clock
  readonly #image: () => MetadataImage
  #broker: AsksForStates | undefined

  constructor(env: Env, o: { config: () => Config; image: () => MetadataImage; fail: (error: Error) => void }) {
    this.#clock = env.clock
    this.#image = o.image
    const forgetTopics = (shard: ShareShard) => shard.topicsDeleted(topicId => !o.image().topicsById.has(topicId))
    this.runtime = new CoordinatorRuntime(env, {
      topic: SHARE_TOPIC,
      kind: 'share state',
      newShard: () => new ShareShard(() => o.config()['offsets.commit.timeout.ms']),
      loaded: forgetTopics,
      maintenance: { intervalMs: () => MAINTENANCE_MS, decide: forgetTopics },
      fail: o.fail,
    })
  }

  /** To be called before this broker leads partitions. */
  serve(broker: AsksForStates): void {
    this.#broker = broker
  }

  /** Whether all nodes of the cluster know share groups. */
  get isAllowed(): boolean {
    return (this.#image().features.get(SHARE_VERSION) ?? 0) > 0
  }

  /** Whether all nodes of the cluster know dead letter topics (KIP-1191). */
  get allowsDeadLetters(): boolean {
    return (this.#image().features.get(SHARE_VERSION) ?? 0) >= 2
  }

  /** To be called with every committed change, after the image has it. */
  applied(changes: readonly ImageChange[]): void {
    const gone = new Set(changes.flatMap(change => (change.type === 'topicDeleted' ? [change.topic.topicId] : [])))
    if (gone.size > 0) this.runtime.decideAll(shard => shard.topicsDeleted(topicId => gone.has(topicId)))
  }

  /** Asks the brokers that keep the states. @returns an answer for each question, in their order */
  async ask(questions: readonly ShareQuestion[]): Promise<ShareResponse[]> {
    const partitions = this.#image().topics.get(SHARE_TOPIC)?.partitions
    if (partitions === undefined)
      return questions.map(({ what }) => (what.type === 'read' || what.type === 'delete' ? NO_STATE : UNAVAILABLE))
    const answers: ShareResponse[] = questions.map(() => UNAVAILABLE)
    const byBroker = new Map<number, number[]>()
    questions.forEach(({ key }, i) => {
      const { leader } = partitions[partitionOfKey(textOf(key), partitions.length)]!
      const indexes = byBroker.get(leader)
      if (indexes === undefined) byBroker.set(leader, [i])
      else indexes.push(i)
    })
    byBroker.delete(-1)
    const asked = [...byBroker].map(async ([brokerId, indexes]) => {
      const own = indexes.map(i => questions[i]!)
      const found = await this.#broker!.request(brokerId, 'shareStates', own)
      indexes.forEach((i, n) => void (answers[i] = found?.[n] ?? UNAVAILABLE))
    })
    await Promise.all(asked)
    return answers
  }

  /** As `ask`, but repeats the questions whose coordinator is moving, loading or not yet elected, for about 3 s. */
  async askWithRetries(questions: readonly ShareQuestion[], isWanted: () => boolean = () => true): Promise<ShareResponse[]> {
    const answers = await this.ask(questions)
    for (let attempt = 1; attempt < ATTEMPTS && isWanted(); attempt++) {
      const open = answers.flatMap(({ errorCode }, i) => (MOVING.has(errorCode) ? [i] : []))
      if (open.length === 0) break
      await sleep(this.#clock, RETRY_MS)
      const again = await this.ask(open.map(i => questions[i]!))
      open.forEach((i, n) => void (answers[i] = again[n]!))
    }
    return answers
  }

  /** Answers for the states that this broker keeps. */
  answer(questions: readonly { readonly key: ShareKey; readonly what: ShareRequest | ToolRequest }[]): Promise<ShareResponse[]> {
    const count = this.#image().topics.get(SHARE_TOPIC)?.partitions.length
    const answers = questions.map(({ key, what }) =>
      this.runtime.ask<ShareResponse>(count === undefined ? undefined : partitionOfKey(textOf(key), count), {
        decide: (shard, request, at) => shard.request({ request, key, what }, at),
        // A leader has one write under way for each partition. All other requests see the writes before them.
        sharesBatch: what.type === 'write',
        refused: errorCode => ({ errorCode, state: null }),
      }),
    )
    return Promise.all(answers)
  }
}
