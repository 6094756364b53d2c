// The JAAS file that Java's options name: KAFKA_OPTS=-Djava.security.auth.login.config=FILE. Most compose files keep their users in it.
// A broker reads its sections KafkaServer and LISTENER.KafkaServer, and Kafka's tools read KafkaClient.
// Facts: org.apache.kafka.common.security.JaasContext.
import { readFileSync } from 'node:fs'
import { type JaasSection, parseJaasFile } from '../../../src/security/sasl/jaas.ts'
import { decodeText } from '../../../src/util/saved-text.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** The scripts of Kafka and of its images pass these to Java. The last option counts. */
const JAVA_OPTIONS = ['JAVA_TOOL_OPTIONS', 'KAFKA_OPTS', 'EXTRA_ARGS']
const OPTION = /-Djava\.security\.auth\.login\.config==?(?:"([^"]+)"|'([^']+)'|([^\s"']+))/g
const SERVER = /^(?:(.+)\.)?KafkaServer$/
/** A file that is left over from Kafka must not bring back users and passwords that these settings have replaced. */
const OWN_USERS = ['users', 'users.file']
const INSTEAD = 'Users can also be defined with --user NAME:SECRET, OTTLA_USERS or OTTLA_USERS_FILE'

export interface JaasFile {
  /** The variable and the path, for messages. */
  readonly place: string
  /** By name; or the reason why the file cannot be used. */
  readonly sections: ReadonlyMap<string, JaasSection> | string
}

/** @returns undefined if no variable names a file */
export function jaasFile(env: Environment): JaasFile | undefined {
  const named = JAVA_OPTIONS.flatMap(name => [...(env[name] ?? '').matchAll(OPTION)].map(match => ({ name, match }))).at(-1)
  if (named === undefined) return undefined
  const path = named.match.slice(1).join('')
  const place = `${named.name}: the JAAS file ${path} (-Djava.security.auth.login.config)`
  try {
    return { place, sections: parseJaasFile(decodeText(readFileSync(path.startsWith('file:') ? new URL(path) : path))) }
  } catch (error) {
    return { place, sections: (error as Error).message }
  }
}

/**
 * Returns the settings that the file stands for. A file that cannot be used never stops a start: Kafka reads it only for listeners with
 * logins, and these then refuse its users.
 * @param others  settings from all other sources
 */
export function jaasSettings(
  env: Environment,
  others: Readonly<Record<string, string>>,
): { readonly config: Record<string, string>; readonly remarks: string[] } {
  const file = jaasFile(env)
  if (file === undefined) return { config: {}, remarks: [] }
  const { place, sections } = file
  if (typeof sections === 'string') return { config: {}, remarks: [`${place} has no effect: ${sections}. ${INSTEAD}`] }
  const own = [...sections].filter(([name]) => SERVER.test(name))
  const config: Record<string, string> = {}
  const remarks = own.length === 0 ? [`${place} has no effect: it has no section KafkaServer. ${INSTEAD}`] : []
  for (const [name, { entries, otherModules }] of own) {
    const listener = SERVER.exec(name)![1]
    const key = `${listener === undefined ? '' : `listener.name.${listener.toLowerCase()}.`}sasl.jaas.config`
    if (otherModules.length > 0) remarks.push(`${place}: ${otherModules.join(', ')} of ${name} is not supported. ${INSTEAD}`)
    if (entries === '') continue
    // Compose files often set this key only for the login of the broker itself.
    const ofOttla = /\buser_/.test(entries) ? OWN_USERS.find(each => (others[each] ?? '') !== '') : undefined
    const rival = /\buser_/.test(others[key] ?? '') ? key : ofOttla
    if (rival !== undefined) remarks.push(`${place}: ${name} has no effect, because ${rival} defines the users`)
    else config[key] = entries
  }
  return { config, remarks }
}
