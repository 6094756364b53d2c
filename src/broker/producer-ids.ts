// Assigns producer ids from blocks that the metadata log has given to this broker. No id is used before its block is committed. The rest of
// a block is never used after the process ends. The next block is requested before the current one is used up.
// Sources: org.apache.kafka.coordinator.transaction.RPCProducerIdManager.

export interface ProducerIdBlock {
  readonly firstProducerId: number
  readonly count: number
}

/** The next block is requested when less than this share of the current one is left. */
const PREFETCH_SHARE = 0.1

export class ProducerIds {
  readonly #allocate: () => Promise<ProducerIdBlock>
  #nextId = 0
  #left = 0
  #prefetchBelow = 0
  #following: ProducerIdBlock | undefined
  #pendingRequest: Promise<void> | undefined

  constructor(allocate: () => Promise<ProducerIdBlock>) {
    this.#allocate = allocate
  }

  /** @throws KafkaError the error with which the controller refused a block */
  async next(): Promise<number> {
    while (this.#left === 0) {
      if (this.#following === undefined) await this.#requestBlock()
      this.#takeFollowing()
    }
    this.#left--
    if (this.#left < this.#prefetchBelow && this.#following === undefined) this.#requestBlock().catch(() => undefined) // The next caller tries again and gets the error.
    return this.#nextId++
  }

  #requestBlock(): Promise<void> {
    this.#pendingRequest ??= this.#allocate()
      .then(block => void (this.#following = block))
      .finally(() => void (this.#pendingRequest = undefined))
    return this.#pendingRequest
  }

  #takeFollowing(): void {
    if (this.#following === undefined || this.#left > 0) return
    this.#nextId = this.#following.firstProducerId
    this.#left = this.#following.count
    this.#prefetchBelow = this.#following.count * PREFETCH_SHARE
    this.#following = undefined
  }
}
