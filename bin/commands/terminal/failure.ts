// Turns errors into messages for the user: what was wrong, what was expected, and what to do next.

export const OK = 0
export const FAILED = 1
export const USAGE = 2
export const UNREACHABLE = 3
export const NO_BACKUP = 4

/** The command line is not valid. */
export class UsageError extends Error {}

/** A usage error of one of Kafka's tools. It ends with exit code 1, as in Kafka. */
export class ToolError extends Error {}

/**
 * Parses the value of an option as a whole number, for example `whole('-n', '5', 1)`.
 * @throws UsageError
 */
export function whole(option: string, text: string, least: number, most = Number.MAX_SAFE_INTEGER): number {
  const value = Number(text)
  if (!/^-?\d+$/.test(text) || value < least || value > most) {
    const range = most === Number.MAX_SAFE_INTEGER ? `of ${least} or more` : `from ${least} to ${most}`
    throw new UsageError(`${option} is '${text}': expected a whole number ${range}`)
  }
  return value
}

/**
 * Parses `key=value` texts into an object.
 * @throws UsageError
 */
export function settings(option: string, texts: readonly string[]): Record<string, string> {
  const found: Record<string, string> = {}
  for (const text of texts) {
    const at = text.indexOf('=')
    if (at < 1) throw new UsageError(`${option} is '${text}': expected key=value`)
    found[text.slice(0, at).trim()] = text.slice(at + 1)
  }
  return found
}

interface Explained {
  readonly message: string
  readonly exitCode: number
}

const SIZE_ADVICE =
  "A record must fit both --max-request-bytes and the topic's limit. To raise that: ottla config set --topic NAME max.message.bytes=BYTES"

/** Advice for errors that brokers return, by Kafka's name of the error. */
const ADVICE: Readonly<Record<string, string>> = {
  TOPIC_ALREADY_EXISTS: 'Choose another name, add --if-not-exists, or see the existing topic: ottla topic describe NAME',
  UNKNOWN_TOPIC_OR_PARTITION: 'To list the topics: ottla topic list. To create it: ottla topic create NAME',
  INVALID_PARTITIONS: 'To see the partition count: ottla topic describe NAME. It can only be raised.',
  INVALID_REPLICATION_FACTOR: 'There cannot be more replicas than brokers. Leave the factor out to use the default.',
  MESSAGE_TOO_LARGE: SIZE_ADVICE,
  RECORD_TOO_LARGE: SIZE_ADVICE,
  INVALID_REPLICA_ASSIGNMENT: 'To list the brokers: ottla cluster status. Each can have at most one replica of a partition.',
  REASSIGNMENT_IN_PROGRESS: "The topic's partitions are being moved. To see the progress: ottla partition reassign --verify",
  BROKER_ID_NOT_REGISTERED: 'To list the brokers: ottla cluster status',
  OFFSET_OUT_OF_RANGE: 'To see the offsets: ottla topic describe NAME. To start at the oldest record: --from-beginning',
  NOT_ENOUGH_REPLICAS: 'Too few replicas are in sync for acks=all. Start the missing brokers, or lower min.insync.replicas.',
  GROUP_ID_NOT_FOUND: 'To list the groups: ottla group list. A group is created by its first consumer: ottla consume TOPIC -g GROUP',
  NON_EMPTY_GROUP: "Stop the group's members first. To list them: ottla group describe GROUP",
  GROUP_SUBSCRIBED_TO_TOPIC: "The group's members read that topic: stop them first. To list them: ottla group describe GROUP",
  UNKNOWN_MEMBER_ID: 'The group has members: stop them first. To list them: ottla group describe GROUP',
  INCONSISTENT_GROUP_PROTOCOL:
    'The members of that group use another assignor, or are not consumers. Choose another group, or list the members: ottla group describe GROUP',
  GROUP_MAX_SIZE_REACHED: 'The group has as many members as the brokers allow (group.max.size).',
  REQUEST_TIMED_OUT: 'To see which brokers are up: ottla cluster status',
  INVALID_UPDATE_VERSION:
    'Every broker and voter must run the newer release first. Remove those that will not return: ottla node remove ID',
  UNSUPPORTED_VERSION: 'The broker is too old, or is not a Kafka broker.',
}

/** The topic exists, but not the partition. */
const LACKS_PARTITION = /topic '.*' has partitions 0 to \d+/

const CONNECTION: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing listens there',
  ENOTFOUND: 'the name is unknown',
  EAI_AGAIN: 'the name could not be looked up',
  ETIMEDOUT: 'no response in time',
  ECONNRESET: 'the connection was closed. A broker does so if it expects TLS (--tls-ca FILE) or a login (--user NAME:SECRET)',
  EHOSTUNREACH: 'the host cannot be reached',
  ENETUNREACH: 'the network cannot be reached',
}

const TLS_ADVICE = "To trust the broker's CA: --tls-ca FILE. For other settings, such as a certificate of your own: --command-config FILE"

interface Coded extends Error {
  /** Exit code of a process whose end this error reports. */
  readonly exitCode?: number
  readonly code?: string | number
  readonly codeName?: string
}

export function explain(error: unknown): Explained {
  if (error instanceof UsageError) return { message: error.message, exitCode: USAGE }
  const chain = causes(error)
  const kafka = chain.find(({ codeName }) => codeName !== undefined)
  const refused = chain.find(({ code }) => typeof code === 'string' && code in CONNECTION)
  // A broker answered, but advertises an address that does not work from here. The message explains that.
  if (kafka?.codeName === 'BROKER_NOT_AVAILABLE') return { message: chain[0]!.message, exitCode: UNREACHABLE }
  const handshake = chain.find(({ name, code }) => name === 'EnvError' && (code === 'EPROTO' || code === 'EACCES'))
  if (handshake !== undefined && chain[0]!.code === undefined)
    return { message: `${chain[0]!.message}: ${handshake.message}.\n${TLS_ADVICE}`, exitCode: UNREACHABLE }
  if (refused !== undefined) return { message: unreachable(chain[0]!, refused), exitCode: UNREACHABLE }
  if (kafka !== undefined) {
    const said = chain[0]!.message.includes(kafka.codeName!) ? chain[0]!.message : `${kafka.codeName}: ${chain[0]!.message}`
    const advice = LACKS_PARTITION.test(said)
      ? 'To see its partitions: ottla topic describe NAME. To add partitions: ottla topic alter NAME --partitions TOTAL'
      : ADVICE[kafka.codeName!]
    return { message: withAdvice(said, advice), exitCode: FAILED }
  }
  const first = chain[0]
  if (first === undefined) return { message: String(error), exitCode: FAILED }
  const usage = first.name === 'WrongDirectory' || first.name === 'ConfigError' || first.constructor.name === 'ConfigError'
  const advices = HTTP.test(first.message) ? LOCAL_HTTP : JOINING.test(first.message) ? {} : LOCAL
  const advice = advices[String(first.code)]
  return { message: withAdvice(first.message, advice), exitCode: first.exitCode ?? (usage ? USAGE : FAILED) }
}

/** A node that was refused by the others already has their advice in the message. */
const JOINING = /^Node \d+ cannot join/

const HTTP = /^listen for HTTP on /

/** Without the name of an option, because several have a port for HTTP: --http, --control, --schema-registry, and --port of some commands. */
const LOCAL_HTTP: Readonly<Record<string, string>> = {
  EADDRINUSE: 'Another process uses this port. Choose another one, or 0 for any free one.',
  EACCES: 'This user may not use this port. Choose port 1024 or higher.',
}

const LOCAL: Readonly<Record<string, string>> = {
  EADDRINUSE:
    'Another process uses this port, perhaps a broker that is already running. Choose another port with --port N, or any free one with --port 0.',
  EACCES: 'Permission denied. Choose another --port (1024 or higher) or another --data directory.',
  ELOCKED:
    'Another process uses this data directory, perhaps a broker that is already running. Stop it, or choose another directory with --data DIR.',
  ECORRUPT: 'The data directory is damaged. Make a copy of it before you try anything else.',
  ENOSPC: 'The disk is full: free some space and start again.',
  EIO: 'The disk failed, so the node stopped. Check the disk, then start again. All acknowledged records are on the disk.',
}

function causes(error: unknown): Coded[] {
  const chain: Coded[] = []
  for (let e = error; e instanceof Error && chain.length < 8; e = e.cause ?? (e as { errors?: unknown[] }).errors?.[0]) chain.push(e)
  return chain
}

function unreachable(first: Coded, refused: Coded): string {
  return `${first.message}: ${CONNECTION[String(refused.code)]}.\nTo start a broker: ottla start. To use another address: -b host:port, or OTTLA_BOOTSTRAP_SERVER.`
}

function withAdvice(message: string, advice: string | undefined): string {
  return advice === undefined || message.includes(advice) ? message : `${message}\n${advice}`
}
