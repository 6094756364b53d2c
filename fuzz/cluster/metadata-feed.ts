// Passes each change of the metadata to the rules of a simulation, once: when the first node that serves applies it.
// Later nodes may get to the same offset by a snapshot, which hides the single records.

import type { BrokerImage, ImageChange, MetadataImage } from '../../src/metadata/image/image.ts'
import type { Node } from '../../src/node/node.ts'

export type PartitionChange = Extract<ImageChange, { type: 'partitionChanged' }>

export interface MetadataRule {
  /**
   * @param before  the brokers before these changes
   * @returns the violation, if there is one
   */
  check(changes: readonly ImageChange[], image: MetadataImage, before: ReadonlyMap<number, BrokerImage>): string | undefined
}

export class MetadataFeed {
  readonly #rules: readonly MetadataRule[]
  readonly #fail: (reason: string) => void
  readonly #followed = new WeakSet<Node>()
  /** The metadata log is checked up to here. */
  #offset = 0

  constructor(rules: readonly MetadataRule[], fail: (reason: string) => void) {
    this.#rules = rules
    this.#fail = fail
  }

  /** Does nothing for a node that is followed already. */
  follow(node: Node): void {
    if (this.#followed.has(node)) return
    this.#followed.add(node)
    let before = new Map(node.image.brokers)
    const applied = (changes: readonly ImageChange[], image: MetadataImage) => {
      for (const rule of image.offset > this.#offset ? this.#rules : []) {
        const violation = rule.check(changes, image, before)
        if (violation !== undefined) this.#fail(`${violation}, before offset ${image.offset} of the metadata log`)
      }
      this.#offset = Math.max(this.#offset, image.offset)
      before = new Map(image.brokers)
    }
    applied([], node.image)
    node.subscribe({ applied })
  }
}
