// The dynamic settings for the certificates of this broker's listeners. They are in the metadata log, which all nodes keep. So secrets
// among them are sealed with a key that only this data directory has. If the directory is lost, they must be set again.
import type { Certificates } from '../../broker/maintenance/certificate-settings.ts'
import { ConfigError, isCertificateSetting, isSecretSetting } from '../../config/config.ts'
import type { Env, Kv } from '../../env/env.ts'
import { brokerResource } from '../../metadata/image/image.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'
import { isSealed, seal, unseal } from '../../security/sealed.ts'
import { PackError, pack, unpack } from '../../util/pack.ts'
import type { CertificateSettings, ListenerKeys } from './listener-keys.ts'

const KEY = Buffer.from('node/sealing-key')
const SEALING_KEY = 5
const VERSION = 1
const KEY_BYTES = 32
const NONCE_BYTES = 12

interface Options {
  readonly nodeId: number
  readonly meta: Kv
  readonly publisher: MetadataPublisher
  readonly keys: ListenerKeys
}

export class NodeCertificates implements Certificates {
  readonly #env: Env
  readonly #options: Options
  readonly #resource: string
  /** Undefined until there is a secret to seal. */
  #sealingKey: Buffer | undefined
  /** Settles when the key is on disk. */
  #stored: Promise<void> = Promise.resolve()
  #settled: Promise<void> = Promise.resolve()

  /**
   * Settles when the keys of the listeners are those that the metadata log names.
   * @throws ConfigError if a listener needs a certificate and has none that can be used
   */
  static async open(env: Env, options: Options): Promise<NodeCertificates> {
    const certificates = new NodeCertificates(env, options, await readSealingKey(options.meta))
    await options.keys.begin(certificates.#settings())
    options.publisher.subscribe({
      applied: changes => {
        const isOwn = changes.some(
          change => change.type === 'configChanged' && change.resource === certificates.#resource && isCertificateSetting(change.key),
        )
        if (isOwn) certificates.#settled = options.keys.change(certificates.#settings())
      },
    })
    return certificates
  }

  private constructor(env: Env, options: Options, sealingKey: Buffer | undefined) {
    this.#env = env
    this.#options = options
    this.#resource = brokerResource(options.nodeId)
    this.#sealingKey = sealingKey
  }

  async prepare(changes: ReadonlyMap<string, string | null>): Promise<ReadonlyMap<string, string> | string> {
    const after = new Map(this.#settings())
    for (const [name, value] of changes) {
      if (value === null) after.delete(name)
      else after.set(name, value)
    }
    try {
      await this.#options.keys.check(after, [...changes.keys()])
    } catch (error) {
      if (error instanceof ConfigError) return error.message
      throw error
    }
    const values = new Map<string, string>()
    for (const [name, value] of changes) if (value !== null) values.set(name, isSecretSetting(name) ? await this.#seal(name, value) : value)
    return values
  }

  settled(): Promise<void> {
    return this.#settled
  }

  /** Leaves out secrets that another data directory has sealed. */
  #settings(): CertificateSettings {
    const settings = new Map<string, string>()
    const lost: string[] = []
    for (const [name, value] of this.#options.publisher.image.configs.get(this.#resource) ?? []) {
      if (!isCertificateSetting(name)) continue
      const text = isSealed(value) ? this.#unseal(name, value) : value
      if (text === undefined) lost.push(name)
      else settings.set(name, text)
    }
    if (lost.length > 0)
      this.#env.logger.log('warn', 'cannot read secret settings', {
        settings: lost,
        cause: "these settings were encrypted with the key of this broker's previous data directory",
        advice: 'set them again',
      })
    return settings
  }

  async #seal(name: string, text: string): Promise<string> {
    if (this.#sealingKey === undefined) {
      this.#sealingKey = this.#env.random.bytes(KEY_BYTES)
      const value = pack(SEALING_KEY, VERSION, [this.#sealingKey])
      this.#stored = this.#options.meta.batch([{ type: 'put', key: KEY, value }], { sync: true })
    }
    await this.#stored
    return seal(text, { key: this.#sealingKey, nonce: this.#env.random.bytes(NONCE_BYTES), purpose: this.#purposeOf(name) })
  }

  #unseal(name: string, sealed: string): string | undefined {
    return this.#sealingKey && unseal(sealed, { key: this.#sealingKey, purpose: this.#purposeOf(name) })
  }

  #purposeOf(setting: string): string {
    return `${this.#resource} ${setting}`
  }
}

async function readSealingKey(meta: Kv): Promise<Buffer | undefined> {
  const bytes = await meta.get(KEY)
  if (bytes === undefined) return undefined
  const { type, version, fields } = unpack(bytes, 'sealing key')
  const [key] = fields
  if (type !== SEALING_KEY || version !== VERSION || !Buffer.isBuffer(key) || key.length !== KEY_BYTES)
    throw new PackError('the key for secret settings in the data directory is damaged')
  return key
}
