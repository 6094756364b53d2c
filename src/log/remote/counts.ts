// Counts the requests of a node to the remote store, for metrics.

/** 'fetch' counts downloads of records and segment indexes. 'copy' counts uploads of closed segments. */
export type Direction = 'fetch' | 'copy'

export interface RequestCounts {
  requestCount: number
  errorCount: number
  bytes: number
}

export type Counts = Readonly<Record<Direction, RequestCounts>>

export class RemoteCounts {
  /** Totals since the node started, including deleted topics. */
  readonly all: Counts = noCounts()
  readonly byTopic = new Map<string, Counts>()

  /** Counts one request. @param bytes  the record bytes transferred; undefined if the request failed */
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
