// The configuration of this broker as it is now: the values it was started with, overridden by the dynamic ones in the metadata log.
import { brokerConfig, type Config, type ConfigKey } from '../../config/config.ts'
import { ownLayers } from '../../metadata/decide/decision.ts'
import { CHOSEN } from '../../metadata/image/bootstrap.ts'
import { brokerResource, type ImageChange } from '../../metadata/image/image.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'

export class DynamicConfig {
  /** The values that the node was started with. */
  readonly atStart: Config
  readonly #nodeId: number
  readonly #publisher: MetadataPublisher
  #current: Config

  constructor(atStart: Config, o: { readonly nodeId: number; readonly publisher: MetadataPublisher }) {
    this.atStart = atStart
    this.#nodeId = o.nodeId
    this.#publisher = o.publisher
    this.#current = this.#read()
  }

  /** A new object after each change. */
  get current(): Config {
    return this.#current
  }

  /** True if the key is set for this broker in particular: at its start, or later. */
  isOwn(key: ConfigKey): boolean {
    return this.atStart.properties.has(key) || this.#publisher.image.configs.get(brokerResource(this.#nodeId))?.has(key) === true
  }

  /** Call it with every change, after the image contains it. */
  applied(changes: readonly ImageChange[]): void {
    const isOfBrokers = (resource: string) => resource.startsWith('broker/') || resource === CHOSEN
    if (changes.some(change => change.type === 'configChanged' && isOfBrokers(change.resource))) this.#current = this.#read()
  }

  #read(): Config {
    const { broker, cluster } = ownLayers(this.#publisher.image, { nodeId: this.#nodeId, config: this.atStart })
    return broker === undefined && cluster === undefined ? this.atStart : brokerConfig(this.atStart, { broker, cluster })
  }
}
