// The certificates and keys of the listeners for clients. They are read again when their files or the dynamic settings change:
// new connections then use the new certificate, and open ones continue. Settings and files that cannot be used change nothing.

import {
  type Config,
  ConfigError,
  type ListenerConfig,
  listenerNameOf,
  listenerTls,
  listenerValue,
  ownListenerValue,
  usesTls,
  withCertificateSettings,
} from '../../config/config.ts'
import { type Disk, type Env, EnvError, type ServerTls, type Timer, type TlsKeys } from '../../env/env.ts'
import { CertificateEnds } from '../health/certificate-ends.ts'

/** Time between two polls of the files. */
const POLL_MS = 5000

/** Settings of single listeners in the metadata log: listener.name.NAME.ssl.…, with readable values. */
export type CertificateSettings = ReadonlyMap<string, string>

/** Uses the new keys of a listener for its new connections. It throws if they cannot be used. */
export type UseKeys = (listener: string, keys: ServerTls) => void

/** One attempt to read the keys of all listeners. */
interface Reading {
  readonly config: Config
  /** Content of the files by path; undefined for one that could not be read. */
  readonly files: Map<string, Buffer | undefined>
  readonly known: Map<string, TlsKeys>
}

export class ListenerKeys {
  readonly ends: CertificateEnds
  readonly #env: Env
  readonly #atStart: Config
  /** Those with TLS. */
  readonly #listeners: readonly ListenerConfig[]
  readonly #keys = new Map<string, ServerTls>()
  /** With the dynamic settings that are in force. */
  #config: Config
  #last: Reading
  #use: UseKeys | undefined
  #polling: Promise<void> = Promise.resolve()
  #timer: Timer | undefined
  #isClosed = false

  /**
   * Reads the keys that the node is started with.
   * @param o.expectsSettings  the metadata log may have settings that replace unusable ones, so `begin` decides on those
   * @throws ConfigError if a listener needs a certificate and has none that can be used
   */
  static async open(
    env: Env,
    o: { readonly config: Config; readonly listeners: readonly ListenerConfig[]; readonly expectsSettings: boolean },
  ): Promise<ListenerKeys> {
    const keys = new ListenerKeys(env, o)
    try {
      for (const listener of keys.#listeners) keys.#keys.set(listener.name, await keys.#read(listener, keys.#last))
    } catch (error) {
      if (!o.expectsSettings || !(error instanceof ConfigError)) throw error
    }
    for (const listener of keys.#listeners) keys.#tellIfNotAsked(listener)
    return keys
  }

  private constructor(env: Env, { config, listeners }: { config: Config; listeners: readonly ListenerConfig[] }) {
    this.#env = env
    this.ends = new CertificateEnds(env)
    this.#atStart = config
    this.#config = config
    this.#listeners = listeners.filter(usesTls)
    this.#last = readingOf(config)
  }

  /**
   * Call it before the listeners are opened, with the settings in the metadata log.
   * @throws ConfigError if a listener needs a certificate and has none that can be used
   */
  async begin(settings: CertificateSettings): Promise<void> {
    this.#config = withCertificateSettings(this.#atStart, settings)
    await this.#poll()
    for (const listener of this.#listeners) {
      // It throws the reason why there are none.
      if (!this.#keys.has(listener.name)) this.#keys.set(listener.name, await this.#read(listener, readingOf(this.#atStart)))
      await this.#noteEnd(listener.name)
    }
  }

  /** Undefined for a listener without TLS. */
  of(listener: Pick<ListenerConfig, 'name'>): ServerTls | undefined {
    return this.#keys.get(listener.name)
  }

  /** From now on, changes are noticed. */
  watch(use: UseKeys): void {
    this.#use = use
    this.#pollLater()
  }

  /** Settles when the listeners use these settings of the metadata log, or have kept their old keys because they cannot. */
  change(settings: CertificateSettings): Promise<void> {
    this.#config = withCertificateSettings(this.#atStart, settings)
    this.#polling = this.#polling.then(() => this.#poll())
    return this.#polling
  }

  /**
   * Checks settings before they are stored.
   * @param changed  names of the settings that differ from those in force
   * @throws ConfigError if a listener could not use them, or if its clients would not recognise the new certificate
   */
  async check(settings: CertificateSettings, changed: readonly string[]): Promise<void> {
    const reading = readingOf(withCertificateSettings(this.#atStart, settings))
    for (const setting of changed) {
      const isKnown = this.#listeners.some(({ name }) => isOf(setting, name))
      if (!isKnown && settings.has(setting))
        throw new ConfigError(setting, `${setting}: there is no TLS listener with that name. ${this.#namesOfListeners()}`)
    }
    for (const listener of this.#listeners) {
      if (!changed.some(setting => isOf(setting, listener.name))) continue
      await this.#checkNames(listener, reading, await this.#read(listener, reading))
    }
  }

  close(): void {
    this.#isClosed = true
    this.ends.close()
    this.#timer?.cancel()
  }

  /** Kafka refuses other names too (SslFactory.CertificateEntries). A wrong file is then noticed before clients are. */
  async #checkNames({ name }: ListenerConfig, { config }: Reading, keys: ServerTls): Promise<void> {
    const key = `listener.name.${name.toLowerCase()}.ssl.keystore.location`
    const after = await this.#env.net.certificateOf(keys)
    const current = this.#keys.get(name)
    if (current === undefined) return
    const before = await this.#env.net.certificateOf(current)
    const allows = (kind: 'dn' | 'san') => listenerValue(config, `ssl.allow.${kind}.changes`, { listener: name })
    const advice = (kind: 'dn' | 'san') =>
      `If that is intended, set listener.name.${name.toLowerCase()}.ssl.allow.${kind}.changes=true in the same request`
    if (!allows('dn') && after.subject.toLowerCase() !== before.subject.toLowerCase())
      throw new ConfigError(
        key,
        `Listener ${name}: the new certificate is for ${after.subject}, but the current one is for ${before.subject}. ${advice('dn')}`,
      )
    const missing = before.alternatives.filter(each => !after.alternatives.includes(each))
    if (!allows('san') && missing.length > 0)
      throw new ConfigError(
        key,
        `Listener ${name}: the new certificate lacks host names that the current one has: ${missing.join(', ')}. ` +
          `Clients that connect to these names would reject it. ${advice('san')}`,
      )
  }

  #namesOfListeners(): string {
    const names = this.#listeners.map(({ name }) => name.toLowerCase())
    return names.length === 0 ? 'No listener of this broker uses TLS' : `This broker has: ${names.join(', ')}`
  }

  #pollLater(): void {
    if (this.#last.files.size === 0 || this.#isClosed) return
    this.#timer?.cancel()
    this.#timer = this.#env.clock.setTimer(POLL_MS, () => {
      this.#polling = this.#polling.then(() => this.#poll())
    })
  }

  /** Reads everything again if the settings or a file have changed. */
  async #poll(): Promise<void> {
    if (this.#isClosed) return
    const config = this.#config
    if (config !== this.#last.config || (await this.#hasNewFiles())) {
      this.#last = readingOf(config)
      for (const listener of this.#listeners) await this.#renew(listener)
    }
    if (this.#use !== undefined) this.#pollLater()
  }

  async #renew(listener: ListenerConfig): Promise<void> {
    const { name } = listener
    try {
      const keys = await this.#read(listener, this.#last)
      if (JSON.stringify(keys) === JSON.stringify(this.#keys.get(name))) return
      this.#use?.(name, keys)
      this.#keys.set(name, keys)
      this.#env.logger.log('info', 'changed certificates', { listener: name })
      await this.#noteEnd(name)
    } catch (error) {
      this.#env.logger.log('warn', 'kept old certificates', { listener: name, reason: (error as Error).message })
    }
  }

  async #noteEnd(listener: string): Promise<void> {
    try {
      const { validity } = await this.#env.net.certificateOf(this.#keys.get(listener)!)
      if (validity !== undefined) this.ends.set(listener, validity)
    } catch (error) {
      // The listener reports keys that cannot be used when it opens.
      if (!(error instanceof EnvError)) throw error
    }
  }

  async #hasNewFiles(): Promise<boolean> {
    let isNew = false
    for (const [path, before] of this.#last.files) {
      const now = await readUserFile(this.#env, path).catch(() => undefined)
      // A missing file is about to be replaced.
      if (now === undefined && before !== undefined) return false
      isNew ||= now !== undefined && before?.equals(now) !== true
    }
    return isNew
  }

  /** Kafka warns about it too. */
  #tellIfNotAsked({ name, securityProtocol }: ListenerConfig): void {
    const isIgnored =
      securityProtocol === 'SASL_SSL' && ownListenerValue(this.#atStart, 'ssl.client.auth', { listener: name }) === undefined
    if (!isIgnored || this.#atStart['ssl.client.auth'] === 'none') return
    this.#env.logger.log('warn', 'asks no client for a certificate', {
      listener: name,
      cause: 'ssl.client.auth does not apply to SASL_SSL listeners',
      advice: `set listener.name.${name.toLowerCase()}.ssl.client.auth if clients must log in and present a certificate`,
    })
  }

  /** Also tries the keys, so that a node with unusable ones stops before it writes anything. */
  async #read(listener: ListenerConfig, { config, files, known }: Reading): Promise<ServerTls> {
    const read = async (path: string) => {
      files.set(path, undefined)
      const bytes = await readUserFile(this.#env, path)
      files.set(path, bytes)
      return bytes
    }
    const keys = await listenerTls(config, listener, { read, known })
    await this.#env.net.certificateOf(keys).catch((error: unknown) => {
      if (!(error instanceof EnvError)) throw error
      const message = `Listener ${listener.name}: ${error.message}`
      if (message.includes('ssl.cipher.suites')) throw new ConfigError('ssl.cipher.suites', message)
      throw new ConfigError('ssl.keystore.location', `${message}. For tests, --tls without a key store generates a certificate`)
    })
    return keys
  }
}

function readingOf(config: Config): Reading {
  return { config, files: new Map(), known: new Map() }
}

function isOf(setting: string, listener: string): boolean {
  return listenerNameOf(setting)?.toLowerCase() === listener.toLowerCase()
}

/** Reads a file that the user wrote, even if the node keeps its own data in memory. */
async function readUserFile(
  { disk, userFiles = disk }: { readonly disk: Disk; readonly userFiles?: Env['userFiles'] },
  path: string,
): Promise<Buffer> {
  const file = await userFiles.open(path, 'read')
  try {
    return await file.read(0, file.size)
  } finally {
    await file.close()
  }
}
