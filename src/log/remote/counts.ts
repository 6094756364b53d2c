// Counts the requests of a node to the remote store, for metrics.

/** fetch: records and descriptions for readers. copy: closed segments. */
export type Direction = 'fetch' | 'copy'

export interface RequestCounts {
  requestCount: number
  errorCount: number
  bytes: number
}

export type Counts = Readonly<Record<Direction, RequestCounts>>

export class RemoteCounts {
  /** Since the node began, deleted topics included. */
  readonly all: Counts = noCounts()
  readonly byTopic = new Map<string, Counts>()

  /** @param bytes  of records; undefined: the request failed */
  note(direction: Direction, topic: string, bytes: number | undefined): void {
    const own = this.byTopic.get(topic) ?? noCounts()
    this.byTopic.set(topic, own)
    for (const { [direction]: counts } of [this.all, own]) {
      counts.requestCount++
      if (bytes === undefined) counts.errorCount++
      else counts.bytes += bytes
    }
  }

  /** Forgets the topics that no longer exist. */
  keepOnly(topics: { has(name: string): boolean }): void {
    for (const topic of this.byTopic.keys()) if (!topics.has(topic)) this.byTopic.delete(topic)
  }
}

function noCounts(): Counts {
  return { fetch: { requestCount: 0, errorCount: 0, bytes: 0 }, copy: { requestCount: 0, errorCount: 0, bytes: 0 } }
}
