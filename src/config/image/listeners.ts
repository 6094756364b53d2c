// Determines the listeners from the variables of Kafka's container images.
// Kafka 2 and earlier had host.name, port, advertised.host.name and advertised.port in place of the two lists.

interface Variable {
  readonly name: string
  readonly value: string
}

const DEFAULT_PORT = '9092'

/**
 * Returns the settings with `listeners` and `advertised.listeners` where they follow from other variables.
 * @param o.names  gets the variable from which a list follows, for error messages
 * @param o.given  all variables by key, with those that are no setting
 */
export function withImageListeners(o: {
  readonly config: Readonly<Record<string, string>>
  readonly names: Map<string, string>
  readonly given: ReadonlyMap<string, Variable>
  readonly hostName: string
  readonly inImage: boolean
  readonly others: Readonly<Record<string, string>>
}): Record<string, string> {
  const { config, names, given, hostName, inImage, others } = o
  const result = { ...config }
  const follow = (key: 'listeners' | 'advertised.listeners', value: string, from: string) => {
    result[key] = value
    names.set(key, from)
  }
  const isSet = (key: string) => (result[key] ?? others[key]) !== undefined
  const host = given.get('advertised.host.name')
  if (host !== undefined && !isSet('listeners') && !isSet('advertised.listeners')) {
    const port = given.get('port')?.value ?? DEFAULT_PORT
    follow('listeners', `PLAINTEXT://${given.get('host.name')?.value ?? ''}:${port}`, host.name)
    follow('advertised.listeners', `PLAINTEXT://${host.value}:${given.get('advertised.port')?.value ?? port}`, host.name)
  }
  const advertised = result['advertised.listeners']
  // Without a host, Kafka advertises the name of the machine. This happens if a compose file has a variable that is not set.
  if (advertised !== undefined) result['advertised.listeners'] = advertised.replace(/:\/\/(?=:\d)/g, `://${hostName}`)
  if (advertised !== undefined && !isSet('listeners'))
    follow('listeners', advertised.replace(/:\/\/[^,]*(?=:\d+\s*(,|$))/g, '://'), names.get('advertised.listeners')!)
  const isController = (result['process.roles'] ?? others['process.roles']) === 'controller'
  if (inImage && !isController && !isSet('listeners')) result['listeners'] = `PLAINTEXT://:${DEFAULT_PORT}`
  if (inImage && !isSet('advertised.listeners') && result['listeners'] !== undefined) {
    const controllers = listOf(result['controller.listener.names']).map(name => name.toUpperCase())
    const client = listOf(result['listeners']).filter(entry => !controllers.includes(entry.replace(/:\/\/.*/, '').toUpperCase()))
    if (client.length > 0)
      follow(
        'advertised.listeners',
        client.map(entry => entry.replace(/:\/\/(0\.0\.0\.0|\[::\])?(?=:)/, `://${hostName}`)).join(),
        names.get('listeners') ?? 'KAFKA_LISTENERS',
      )
  }
  return result
}

function listOf(text = ''): string[] {
  return text
    .split(',')
    .map(entry => entry.trim())
    .filter(entry => entry !== '')
}
