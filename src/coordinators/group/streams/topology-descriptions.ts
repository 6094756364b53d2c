// Descriptions of applications: their nodes, and how records flow between them (KIP-1331). Administrators read them. One member of a group
// is asked for the description, and then others, until the coordinator has it. We differ from Kafka, which needs a plugin to keep
// descriptions: they are kept in memory, and a new coordinator asks for them again.
import type { StreamsGroupTopologyDescriptionUpdate } from '../../../protocol/api/93-streams-group-topology-description-update.ts'
import type { RequestOf } from '../../../protocol/schema.ts'
import { hasMemoryFor, type MemberMemory } from '../member-memory.ts'

export type SentDescription = RequestOf<typeof StreamsGroupTopologyDescriptionUpdate>
export type TopologyDescription = SentDescription['topologyDescription']

/** If a member does not send the description within this time, another one is asked. */
const ASK_AGAIN_MS = 30_000

export class TopologyDescriptions {
  readonly #memory: MemberMemory
  /** As JSON, by group id. So the size is known. */
  readonly #descriptions = new Map<string, Buffer>()
  /** When a member was asked last, by group id. As `Instant.now`. */
  readonly #askedAt = new Map<string, number>()

  constructor(memory: MemberMemory) {
    this.#memory = memory
  }

  /** Tells whether the member that sends a heartbeat shall send the description. If so, it counts as asked. */
  ask(groupId: string, now: number): boolean {
    if (this.#descriptions.has(groupId) || now < (this.#askedAt.get(groupId) ?? Number.NEGATIVE_INFINITY) + ASK_AGAIN_MS) return false
    this.#askedAt.set(groupId, now)
    return true
  }

  /** @returns false if there is no memory for it */
  keep(groupId: string, description: TopologyDescription): boolean {
    const bytes = Buffer.from(JSON.stringify(description))
    const before = this.#descriptions.get(groupId)?.length ?? 0
    if (!hasMemoryFor(this.#memory, bytes.length - before)) return false
    this.#memory.heldBytes += bytes.length - before
    this.#descriptions.set(groupId, bytes)
    this.#askedAt.delete(groupId)
    return true
  }

  get(groupId: string): TopologyDescription | undefined {
    const bytes = this.#descriptions.get(groupId)
    return bytes && JSON.parse(bytes.toString())
  }

  forget(groupId: string): void {
    this.#memory.heldBytes -= this.#descriptions.get(groupId)?.length ?? 0
    this.#descriptions.delete(groupId)
    this.#askedAt.delete(groupId)
  }

  clear(): void {
    for (const groupId of this.#descriptions.keys()) this.forget(groupId)
    this.#askedAt.clear()
  }
}
