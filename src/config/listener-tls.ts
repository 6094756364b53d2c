// The TLS settings of a listener: ssl.* and listener.name.NAME.ssl.*
// Some of the latter can change while a broker runs. Those in the metadata log take precedence over those that the broker was started with.
// Facts: kafka.server.DynamicBrokerConfig, SslConfigs.RECONFIGURABLE_CONFIGS.
import type { ServerTls, TlsKeys } from '../env/env.ts'
import { type PrincipalMapping, principalMapping } from '../security/certificates/principal-mapping.ts'
import { type ReadFile, SSL_KEYS, SslSettingError, tlsKeys } from '../security/certificates/settings.ts'
import type { Config } from './config.ts'
import { type ConfigKey, definitionOf } from './keys.ts'
import { listenerKeyOf, listenerValue, ownListenerValue } from './listener-settings.ts'
import { type ListenerConfig, usesTls } from './listeners.ts'
import { ConfigError } from './values.ts'

/**
 * Reads the certificates and keys of a listener.
 * @param known  gets the result for its settings. Listeners with the same settings then share it, because opening a store takes 0.1 s
 * @throws ConfigError with a message for the user
 */
export async function listenerTls(
  config: Config,
  { name, securityProtocol }: ListenerConfig,
  { read, known = new Map() }: { readonly read: ReadFile; readonly known?: Map<string, TlsKeys> },
): Promise<ServerTls> {
  const own = ownListenerValue(config, 'ssl.client.auth', { listener: name })
  // Clients of SASL_SSL log in, so Kafka asks for their certificates only if that is set for this listener.
  const clientCertificate = own ?? (securityProtocol === 'SSL' ? config['ssl.client.auth'] : 'none')
  try {
    const settings = new Map(SSL_KEYS.map(key => [key, String(listenerValue(config, key, { listener: name }) ?? '')]))
    const id = JSON.stringify([...settings])
    const keys = known.get(id) ?? (await tlsKeys(key => settings.get(key), read))
    known.set(id, keys)
    if (keys.cert === undefined)
      throw new ConfigError(
        'ssl.keystore.location',
        `Listener ${name} has protocol ${securityProtocol} and needs a certificate: set ssl.keystore.location, or start with --tls`,
      )
    // Node, like Java, would then accept every certificate that a public authority has signed.
    if (clientCertificate !== 'none' && keys.ca === undefined)
      throw new ConfigError(
        'ssl.truststore.location',
        `Listener ${name} asks clients for certificates, but no CA is trusted: set ssl.truststore.location`,
      )
    return { ...keys, clientCertificate }
  } catch (error) {
    if (error instanceof SslSettingError) throw new ConfigError(error.key, error.message)
    throw error
  }
}

/**
 * How the subject of a client's certificate becomes the name of a user; undefined if the clients of this listener have other names.
 * @throws ConfigError
 */
export function certificateUsers(config: Config, { name, securityProtocol }: ListenerConfig): PrincipalMapping | undefined {
  if (!usesTls({ securityProtocol }) || securityProtocol === 'SASL_SSL') return undefined
  const key = 'ssl.principal.mapping.rules'
  try {
    return principalMapping(listenerValue(config, key, { listener: name }))
  } catch (error) {
    if (error instanceof SyntaxError) throw new ConfigError(key, `${key}: ${error.message}`)
    throw error
  }
}

type Settings = ReadonlyMap<string, string>

/** Two ways to name the same thing. If a setting names a file, PEM text in a weaker place does not count, and the other way round. */
const ALTERNATIVES: readonly (readonly [ConfigKey, readonly ConfigKey[]])[] = [
  ['ssl.keystore.location', ['ssl.keystore.key', 'ssl.keystore.certificate.chain']],
  ['ssl.truststore.location', ['ssl.truststore.certificates']],
]

/** True for a setting of one listener that can change while the broker runs. */
export function isCertificateSetting(setting: string): boolean {
  const key = listenerKeyOf(setting)
  return key !== undefined && definitionOf(key).dynamic === 'perListener'
}

/** True if the value of the setting is never shown. */
export function isSecretSetting(setting: string): boolean {
  const key = listenerKeyOf(setting)
  return key !== undefined && definitionOf(key).type === 'password'
}

/** The configuration with these settings in place of the ones that the broker was started with. */
export function withCertificateSettings(config: Config, settings: Settings): Config {
  if (settings.size === 0) return config
  // The first setting of a name counts, whether it is written in lower or upper case.
  const properties = new Map([...settings, ...replacedBy(settings)])
  for (const [setting, value] of config.properties) if (!properties.has(setting)) properties.set(setting, value)
  return { ...config, properties }
}

/** Empty values for the alternatives that these settings do not contain themselves. */
function replacedBy(settings: Settings): (readonly [string, string])[] {
  return [...settings].flatMap(([setting, value]) => {
    const key = listenerKeyOf(setting)
    if (key === undefined || value.trim() === '') return []
    const prefix = setting.slice(0, -key.length)
    const others = ALTERNATIVES.flatMap(([file, texts]) => (key === file ? texts : texts.includes(key) ? [file] : []))
    return others.map(other => prefix + other).flatMap(other => (settings.has(other) ? [] : [[other, ''] as const]))
  })
}
