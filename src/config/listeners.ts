// Determines the listeners of a node from `listeners`, `advertised.listeners` and the protocol map.

import { formatAddress, parseBindAddress } from '../util/address.ts'
import type { Config } from './config.ts'
import { KEYS } from './keys.ts'
import { loginSettings } from './logins.ts'
import { ConfigError, invalidValue } from './values.ts'

/** Kafka's names: whether a listener uses TLS (`SSL`), and whether its clients log in (`SASL`). */
const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number]

export function usesTls({ securityProtocol }: Pick<ListenerConfig, 'securityProtocol'>): boolean {
  return securityProtocol === 'SSL' || securityProtocol === 'SASL_SSL'
}

export interface ListenerConfig {
  /** In upper case. */
  readonly name: string
  /** '' binds all interfaces. */
  readonly host: string
  /** 0 selects any free port. */
  readonly port: number
  readonly securityProtocol: SecurityProtocol
  readonly advertisedHost: string
  /** 0: the same port as the one that was bound. */
  readonly advertisedPort: number
}

export interface Endpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

/**
 * The listeners for clients, in the given order, without those of controller.listener.names.
 * @param hostName  the host name for clients if a listener binds all interfaces and has no advertised address
 * @throws ConfigError
 */
export function clientListeners(config: Config, hostName = 'localhost'): ListenerConfig[] {
  const controllers = new Set(config['controller.listener.names'].map(name => name.toUpperCase()))
  const bound = parseEndpoints('listeners', config.listeners)
  for (const { name, host } of parseEndpoints('advertised.listeners', config['advertised.listeners'] ?? [])) {
    if (!bound.some(each => each.name === name))
      throw new ConfigError('advertised.listeners', `advertised.listeners contains ${name}, which is not in listeners`)
    if (isWildcard(host))
      throw new ConfigError('advertised.listeners', `advertised.listeners: ${host || 'an empty host'} is not an address clients can reach`)
  }
  const client = bound.filter(({ name }) => !controllers.has(name))
  if (!config['process.roles'].includes('broker')) {
    if (client.length === 0 || !config.properties.has('listeners')) return []
    throw new ConfigError(
      'listeners',
      `listeners contains ${client.map(({ name }) => name)}, but a node with process.roles=controller serves no clients: add it to controller.listener.names, or leave listeners out`,
    )
  }
  if (client.length === 0) throw new ConfigError('listeners', 'listeners must contain a listener that is not in controller.listener.names')
  const interBroker = config['inter.broker.listener.name']
  if (interBroker !== null && !client.some(({ name }) => name === interBroker.toUpperCase()))
    throw new ConfigError(
      'inter.broker.listener.name',
      `inter.broker.listener.name is ${interBroker}, which is not among the broker's listeners`,
    )
  return client.map(endpoint => listenerOf(config, endpoint, hostName))
}

/**
 * The listener on which a controller serves Kafka's tools; undefined if it has none.
 * @throws ConfigError
 */
export function adminListener(config: Config): ListenerConfig | undefined {
  const key = 'controller.admin.listener.name'
  const name = config[key]?.toUpperCase()
  if (name === undefined || !config['process.roles'].includes('controller')) return undefined
  const endpoint = parseEndpoints('listeners', config.listeners).find(each => each.name === name)
  if (endpoint === undefined || !config['controller.listener.names'].some(each => each.toUpperCase() === name))
    throw new ConfigError(key, `${key} is ${name}: add that listener to listeners and to controller.listener.names`)
  return listenerOf(config, endpoint, 'localhost')
}

function listenerOf(config: Config, { name, host, port }: Endpoint, hostName: string): ListenerConfig {
  const protocol = parseProtocolMap(config['listener.security.protocol.map']).get(name)
  if (protocol === undefined)
    throw new ConfigError(
      'listener.security.protocol.map',
      `listener.security.protocol.map has no protocol for listener ${name}: add ${name}:PLAINTEXT`,
    )
  if (!isSecurityProtocol(protocol))
    throw new ConfigError(
      'listener.security.protocol.map',
      `Listener ${name} has protocol ${protocol}: expected one of ${SECURITY_PROTOCOLS.join(', ')}`,
    )
  if (protocol.startsWith('SASL_')) loginSettings(config, name)
  const given = parseEndpoints('advertised.listeners', config['advertised.listeners'] ?? []).find(each => each.name === name)
  return {
    name,
    host,
    port,
    securityProtocol: protocol,
    advertisedHost: given?.host ?? (isWildcard(host) ? hostName : host),
    advertisedPort: given?.port ?? port,
  }
}

/** The address for clients if only a port is given. */
const LOOPBACK = 'PLAINTEXT://127.0.0.1'

/**
 * Changes the port for clients in the properties: the port of the first listener that is not for controllers.
 * Its advertised port changes too if it was the same. A different advertised port belongs to a proxy in front of the node,
 * and so does an advertised address that is given without `listeners`.
 * @throws ConfigError
 */
export function withClientPort(properties: Readonly<Record<string, string>>, port: number): Record<string, string> {
  const entriesOf = (key: string) => splitList(properties[key])
  const controllers = entriesOf('controller.listener.names').map(name => name.toUpperCase())
  const client = parseEndpoints('listeners', entriesOf('listeners')).find(({ name }) => !controllers.includes(name))
  const advertised = properties['advertised.listeners']
  if (client === undefined) return { ...properties, listeners: `${LOOPBACK}:${port}` }
  const moved = (key: string) =>
    parseEndpoints(key, entriesOf(key))
      .map(each => (each.name === client.name && each.port === client.port ? { ...each, port } : each))
      .map(each => `${each.name}://${formatAddress(each)}`)
      .join(',')
  return { ...properties, listeners: moved('listeners'), ...(advertised && { 'advertised.listeners': moved('advertised.listeners') }) }
}

/**
 * Changes the protocols of the listeners for clients, for options such as --tls.
 * A listener that has the name of its protocol gets the new name, unless another listener has it, and keeps its own settings.
 * ssl.client.auth does not count for listeners with SASL_SSL, but it counted for those that get this protocol here.
 * @param properties  with `listeners`
 * @throws ConfigError
 */
export function withProtocols(
  properties: Readonly<Record<string, string>>,
  protocolOf: (before: SecurityProtocol) => SecurityProtocol,
): Record<string, string> {
  const mapKey = 'listener.security.protocol.map'
  const protocols = parseProtocolMap(properties[mapKey] ?? KEYS[mapKey].default)
  const controllers = (properties['controller.listener.names'] ?? '').split(',').map(name => name.trim().toUpperCase())
  const listeners = parseEndpoints('listeners', splitList(properties['listeners']))
  const names = new Map<string, string>()
  const withNewLogins: string[] = []
  for (const { name } of listeners.filter(each => !controllers.includes(each.name))) {
    const before = protocols.get(name)
    if (before === undefined || !isSecurityProtocol(before)) continue
    const after = protocolOf(before)
    const renamed = name === before && !listeners.some(each => each.name === after) ? after : name
    names.set(name, renamed)
    protocols.set(renamed, after)
    if (after === 'SASL_SSL' && before !== after) withNewLogins.push(renamed)
  }
  const changed: Record<string, string> = { ...properties, [mapKey]: [...protocols].map(entry => entry.join(':')).join() }
  for (const key of ['listeners', 'advertised.listeners'] as const) {
    if (properties[key] === undefined) continue
    const endpoints = parseEndpoints(key, splitList(properties[key]))
    changed[key] = endpoints.map(each => `${names.get(each.name) ?? each.name}://${formatAddress(each)}`).join()
  }
  const interBroker = properties['inter.broker.listener.name']?.trim().toUpperCase()
  if (interBroker !== undefined) changed['inter.broker.listener.name'] = names.get(interBroker) ?? interBroker
  for (const [before, after] of names) if (before !== after) moveOwnSettings(changed, before, after)
  const clientAuth = properties['ssl.client.auth']
  if (clientAuth !== undefined) for (const name of withNewLogins) changed[`${prefixOf(name)}ssl.client.auth`] ??= clientAuth
  return changed
}

/**
 * If the settings have users, clients log in at all listeners, unless some listener has logins already.
 * Otherwise a node whose owner named users would let everybody in.
 * @param settings  with `listeners`
 * @throws ConfigError if a listener is malformed
 */
export function withLogins(settings: Readonly<Record<string, string>>): Record<string, string> {
  if (!settings['users']?.trim() && !settings['users.file']?.trim()) return { ...settings }
  const protocols: string[] = []
  const secured = withProtocols(settings, protocol => {
    protocols.push(protocol)
    return protocol === 'PLAINTEXT' ? 'SASL_PLAINTEXT' : protocol === 'SSL' ? 'SASL_SSL' : protocol
  })
  return protocols.some(protocol => protocol.startsWith('SASL_')) ? { ...settings } : secured
}

const prefixOf = (listener: string) => `listener.name.${listener.toLowerCase()}.`

function moveOwnSettings(properties: Record<string, string>, before: string, after: string): void {
  for (const [key, value] of Object.entries(properties)) {
    if (!key.toLowerCase().startsWith(prefixOf(before))) continue
    delete properties[key]
    properties[prefixOf(after) + key.slice(prefixOf(before).length)] = value
  }
}

function splitList(text = ''): string[] {
  return text
    .split(',')
    .map(entry => entry.trim())
    .filter(entry => entry !== '')
}

function isSecurityProtocol(text: string): text is SecurityProtocol {
  return (SECURITY_PROTOCOLS as readonly string[]).includes(text)
}

export function isWildcard(host: string): boolean {
  return host === '' || host === '0.0.0.0' || host === '::'
}

export function parseEndpoints(key: string, entries: readonly string[]): Endpoint[] {
  const endpoints: Endpoint[] = []
  for (const entry of entries) {
    const match = /^([A-Za-z0-9_.-]+):\/\/(.*)$/.exec(entry)
    const address = match === null ? undefined : parseBindAddress(match[2]!)
    if (match === null || address === undefined) throw invalidValue(key, entry, 'expected NAME://host:port')
    const name = match[1]!.toUpperCase()
    if (endpoints.some(each => each.name === name)) throw new ConfigError(key, `${key}: listener ${name} is listed twice`)
    const { host, port } = address
    if (port !== 0 && endpoints.some(each => each.port === port) && key === 'listeners')
      throw new ConfigError(key, `${key}: port ${port} is listed twice`)
    endpoints.push({ name, host, port })
  }
  return endpoints
}

export function parseProtocolMap(text: string): Map<string, string> {
  const protocols = new Map<string, string>()
  for (const entry of text.split(',').map(each => each.trim())) {
    const [name, protocol, ...rest] = entry.split(':')
    if (name === undefined || protocol === undefined || rest.length > 0 || name === '')
      throw new ConfigError('listener.security.protocol.map', `listener.security.protocol.map: expected NAME:PROTOCOL, not ${entry}`)
    protocols.set(name.trim().toUpperCase(), protocol.trim().toUpperCase())
  }
  return protocols
}
