// The processes that fetch from each partition. A killed member stays in its group until its session ends, but it reads nothing.

import type { SimProcess } from '../../../env/virtual/host.ts'
import type { SimWorld } from '../../../env/virtual/world.ts'
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import type { Api, RequestOf } from '../../../protocol/schema.ts'
import { type Exchange, topicName } from '../../chaos/aims/requests.ts'

export class Fetchers {
  readonly #world: SimWorld
  /** By `topic-partition`. */
  readonly #processes = new Map<string, Set<SimProcess>>()

  constructor(world: SimWorld) {
    this.#world = world
  }

  note({ api, broker, sender, request }: Exchange): void {
    const process = api === (Fetch as Api) ? this.#world.findHost(sender)?.process : undefined
    if (process === undefined) return
    for (const topic of (request as RequestOf<typeof Fetch>).topics) {
      for (const { partition } of topic.partitions) {
        const key = `${topicName(broker, topic)}-${partition}`
        this.#processes.set(key, (this.#processes.get(key) ?? new Set()).add(process))
      }
    }
  }

  /** Whether a process that is still alive has fetched from this partition. */
  isFetched(topic: string, partition: number): boolean {
    return [...(this.#processes.get(`${topic}-${partition}`) ?? [])].some(({ alive }) => alive)
  }
}
