// Creates topics for clients that name them (auto.create.topics.enable), the topics of the coordinators, and the internal topics of Kafka
// Streams applications. Concurrent creations of one topic share a controller request, and the number of requests in flight is limited.
// We differ from Kafka, which responds at once that the topic does not exist: here the client's request waits for the topic. Otherwise the
// client would ask again only after its backoff. A kafka-go group that sees no partition and, milliseconds later, one, assumes that nothing
// has changed and reads nothing. A client that names a topic just after its deletion does not wait, because it usually wants to see that
// the topic is gone.
// Sources: kafka.server.AutoTopicCreationManager.
import { type Env, within } from '../../env/env.ts'
import type { ImageChange } from '../../metadata/image/image.ts'
import { NONE } from '../../protocol/errors.ts'

const MAX_IN_PROGRESS = 500
/** Maximum time that a client's request waits for a topic's creation. After it, the response says that the topic does not exist. */
const MAX_WAIT_MS = 500
const JUST_DELETED_MS = 1000

/** A topic to create. Omitted fields take the broker's defaults. */
export interface NewTopic {
  readonly name: string
  readonly numPartitions?: number
  readonly replicationFactor?: number
  readonly configs?: readonly { readonly name: string; readonly value: string }[]
}

/** The response of the controller. The error code is NONE if the topic was created. */
export interface CreationResult {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export class TopicCreation {
  readonly #env: Env
  readonly #create: (topic: NewTopic) => Promise<CreationResult>
  /** Creations by topic name. Each resolves with the controller's response, or with undefined when there was none. */
  readonly #inProgress = new Map<string, Promise<CreationResult | undefined>>()
  readonly #justDeleted = new Set<string>()

  /** @param create  resolves when the topic has leaders, or when it is refused */
  constructor(env: Env, create: (topic: NewTopic) => Promise<CreationResult>) {
    this.#env = env
    this.#create = create
  }

  /**
   * Resolves when each topic exists or is refused, at the latest after half a second. The creation goes on after that.
   * @returns the errors of the topics that were refused
   */
  async make(topics: readonly NewTopic[]): Promise<ReadonlyMap<string, CreationResult>> {
    const refused = new Map<string, CreationResult>()
    const made = topics.map(async topic => {
      const { name } = topic
      const creation = this.#inProgress.get(name) ?? this.#begin(topic)
      if (this.#justDeleted.has(name)) return
      const created = await creation
      if (created !== undefined && created.errorCode !== NONE) refused.set(name, created)
    })
    await within(this.#env.clock, MAX_WAIT_MS, Promise.all(made))
    return refused
  }

  /** Call it with each change of the metadata. */
  applied(changes: readonly ImageChange[]): void {
    const names = changes.flatMap(change => (change.type === 'topicDeleted' ? [change.topic.name] : []))
    if (names.length === 0) return
    for (const name of names) this.#justDeleted.add(name)
    this.#env.clock.setTimer(JUST_DELETED_MS, () => {
      for (const name of names) this.#justDeleted.delete(name)
    })
  }

  /** Forgets which topics were just deleted, so that requests wait for their creation again. For tests that reuse a cluster. */
  forgetDeletions(): void {
    this.#justDeleted.clear()
  }

  #begin(topic: NewTopic): Promise<CreationResult | undefined> | undefined {
    if (this.#inProgress.size >= MAX_IN_PROGRESS) return undefined
    const creation = this.#makeOne(topic).finally(() => this.#inProgress.delete(topic.name))
    this.#inProgress.set(topic.name, creation)
    return creation
  }

  async #makeOne(topic: NewTopic): Promise<CreationResult | undefined> {
    const { logger } = this.#env
    const { name } = topic
    try {
      const created = await this.#create(topic)
      if (created.errorCode !== NONE) logger.log('info', 'refused automatic topic creation', { topic: name, ...created })
      return created
    } catch (error) {
      logger.log('warn', 'failed automatic topic creation', { topic: name, error: String(error) })
      return undefined
    }
  }
}
