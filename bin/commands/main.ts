// Defines all commands and options. The code of a command is loaded when it runs, so `--help` and usage errors answer at once.
import type { ChildProcess } from 'node:child_process'
import { Command, CommanderError, Option } from 'commander'
import { VERSION } from '../../src/env/version.ts'
import { addArchive } from './archive/definitions.ts'
import { addRestore } from './archive/restore-definition.ts'
import { addChaos } from './chaos/definition.ts'
import { explain, OK, USAGE } from './failure.ts'
import { formatHelp } from './help.ts'
import { allowHost } from './http/allowed-hosts.ts'
import { addConsole, addLearn, addSchemaRegistry } from './http/definitions.ts'
import { finish, keepLines, warn } from './output.ts'
import { addQuorum } from './quorum/definitions.ts'
import { addRedrive, addWhy } from './repair/definitions.ts'
import { addRun } from './run/definition.ts'
import { addSetAside } from './set-aside/definitions.ts'

const SCHEMA_REGISTRY = ['--schema-registry <url>', 'take the schemas from this registry (default: from the topic _schemas)'] as const

/** Collects the values of an option that can be given more than once. */
const collect = (value: string, previous: string[]) => [...previous, value]

/** Returns the parser for the whole command line. */
export function program(forked: readonly ChildProcess[] = []): Command {
  return withOtherCommands(programOfStart(forked))
}

/** A parser that knows only `ottla start`. Defining the other commands would delay each start by 5 ms. */
function programOfStart(forked: readonly ChildProcess[]): Command {
  const ottla = new Command('ottla').version(VERSION, '-V, --version', 'print the version')
  addStart(ottla, forked)
  return ottla
}

function withOtherCommands(ottla: Command): Command {
  addRun(startOptions(ottla.command('run')).addOption(logLevel().default('error')))
  addNode(ottla)
  addTopic(ottla)
  addPartition(ottla)
  addProduce(ottla)
  addConsume(ottla)
  addGroup(ottla)
  addWhy(ottla, client)
  addRedrive(ottla, client)
  addTransaction(ottla)
  addConfig(ottla)
  addUser(ottla)
  addAcl(ottla)
  addQuota(ottla)
  addCluster(ottla)
  addQuorum(ottla, client)
  addRestore(ottla, client)
  addConsole(ottla, client)
  addLearn(ottla)
  addSchemaRegistry(ottla, client, logLevel())
  addSetAside(ottla)
  addArchive(ottla)
  addChaos(ottla)
  addCompletion(ottla)
  return ottla
}

/** Adds the options of all commands that talk to a broker. */
function client(command: Command): Command {
  return connecting(command).addOption(
    new Option('--user <name:secret>', 'log in as this user; OTTLA_USER does the same without showing the secret to others').env(
      'OTTLA_USER',
    ),
  )
}

/** The same without --user, for commands where it names the user that they are about. They log in as OTTLA_USER. */
function connecting(command: Command): Command {
  return command
    .addOption(
      new Option(
        '-b, --bootstrap-server <host:port,…>',
        'addresses of brokers (default: the cluster that `start -n` runs in ./ottla-data, else localhost:9092)',
      ).env('OTTLA_BOOTSTRAP_SERVER'),
    )
    .option('--tls-ca <file>', 'connect with TLS, and trust the authority whose certificate this PEM file has')
    .option('--command-config <file>', "how to connect, in Java's client properties: security.protocol, ssl.truststore.location and so on")
    .option('--json', 'print JSON, one object per line')
}

function startOptions(command: Command): Command {
  return command
    .option('-n, --nodes <n>', 'start a cluster of this many nodes, each in its own process, on ports PORT, PORT+1, …')
    .option('-d, --data <dir>', 'data directory, created if it does not exist (default: log.dirs of the settings, else ./ottla-data)')
    .option('--memory', 'keep all data in memory; it is lost when the broker stops')
    .option(
      '--max-disk <size>',
      'limit of the data directory of each node, such as 20GB or 80%; the oldest read records are deleted for it',
    )
    .option('--when-full <choice>', 'if only unread records are left in --max-disk: wait (default; writes wait) or delete (the oldest go)')
    .option('--archive <address>', 'back the cluster up every 10 s, to s3://BUCKET/PREFIX or a folder')
    .option('--archive-key-file <file>', 'encrypt the archive with the key in this file, such as the output of: openssl rand -base64 32')
    .addOption(
      new Option('--timing <choice>', 'kafka: replace a dead broker as late as Kafka does, after about 9 s (default: quick)').choices([
        'quick',
        'kafka',
      ]),
    )
    .option('-p, --port <n>', 'port for clients, 0 for any free port (default: 9092)')
    .option('-c, --config <file>', "settings file in the format of Kafka's server.properties")
    .option(
      '-X, --set <key=value>',
      'a setting, which overrides the file and the environment; repeatable; with -n, 2:key=value applies to node 2 only',
      collect,
      [],
    )
    .option(
      '--user <name:secret>',
      'a user who can log in; clients without a user are then refused; repeatable. OTTLA_USERS does the same without showing the secret to others',
      collect,
      [],
    )
    .option('--node-id <n>', 'id of this node, different for each node of a cluster (default: 1)')
    .option(
      '--controller-quorum-voters <id@host:port,…>',
      'for a cluster on several machines: ids and internal addresses of the nodes that vote on the metadata',
    )
    .option('--join <host:port,…>', 'join a running cluster as a broker: internal addresses of some of its nodes')
    .option('--roles <role,…>', 'roles of this node: broker, controller, or both')
    .option(
      '--host <name>',
      'listen on all interfaces and advertise this name to clients (default: accept connections from this machine only)',
    )
    .option('--internal-port <n>', 'port for the other nodes of the cluster (default: port + 1000)')
    .option(
      '--cluster-secret-file <file>',
      'file with the secret by which the nodes authenticate each other; its content must be the same on each machine',
    )
    .option('--tls', 'serve clients over TLS, with a certificate that the node makes; prints the file with its authority, for the clients')
    .option('--http <[host:]port>', 'serve metrics for Prometheus and health checks; with -n, each node at the next port')
    .option(
      '--control <[host:]port>',
      'for tests: keep all data in memory, and serve an HTTP API that causes faults and shows what clients asked',
    )
    .option('--schema-registry <[host:]port>', "also serve clients of Confluent's Schema Registry; 8081 is their default port")
    .option('--console <[host:]port>', 'serve the console for browsers there, or `off` (default: a free port of this machine near 8090)')
    .option('--read-only', 'the console refuses all changes; clients can still write')
    .addOption(allowHost('--http, --control, --schema-registry and --console'))
    .option('--from <file>', 'with --control: begin with the topics, records and groups of a snapshot, which GET /snapshot returns')
    .option(
      '--topic <name[:partitions[:replicas]]>',
      'with --control: create this topic at the start, and again after POST /reset; repeatable',
      (value, previous: string[] = []) => collect(value, previous),
    )
    .option('--json', 'print the ready line and the log lines as JSON')
}

function addStart(ottla: Command, forked: readonly ChildProcess[]): void {
  startOptions(ottla.command('start'))
    .description('Start a broker in this terminal, or with -n a cluster on this machine. Ctrl-C stops it.')
    .addOption(logLevel())
    .addOption(
      new Option('--for-tests', 'for a test runner: as `ottla run`, but print the addresses as JSON, and end with standard input').implies({
        logLevel: 'error',
      }),
    )
    .addOption(new Option('--member <id>').hideHelp())
    .addOption(new Option('--container <port>').hideHelp())
    .addOption(new Option('--breakable [layout]').choices(['with-controller']).hideHelp())
    .addOption(new Option('--in-image <data>').hideHelp())
    .addHelpText(
      'after',
      `
A cluster on this machine. Its data is in DIR/node-1, DIR/node-2 and so on, and the same command starts it again. \`ottla node\` kills, pauses and
starts its nodes:
  ottla start -n 3
A cluster on several machines: run the same command on each, with the machine's own node id and name:
  ottla start --node-id 1 --host one.example --cluster-secret-file secret \\
    --controller-quorum-voters \\
    1@one.example:10092,2@two.example:10092,3@three.example:10092`,
    )
    .action(async options => (await import('./start/start.ts')).start(options, forked))
}

function addNode(ottla: Command): void {
  const node = ottla
    .command('node')
    .description(
      'Control the nodes of a cluster that `ottla start -n` or `ottla run` runs on this machine. Drain and remove brokers of any cluster.',
    )
  const local = (command: Command) =>
    command
      .addOption(new Option('-d, --data <dir>', 'data directory of the cluster').default('./ottla-data').env('OTTLA_DATA'))
      .addOption(new Option('--control <url>', 'control API of a cluster for tests, as `ottla run` sets it').env('OTTLA_CONTROL'))
      .option('--json', 'print JSON, one object per line')
  local(node.command('list'))
    .description('List the nodes with their state.')
    .action(async (_, command) => (await import('./node.ts')).list(command))
  const actions = [
    ['kill', 'Kill nodes, as in a crash (SIGKILL).'],
    ['stop', 'Stop nodes in order: other nodes take over their leaderships first.'],
    ['pause', 'Freeze nodes (SIGSTOP): their connections stay open, but they do not respond.'],
    ['resume', 'Resume paused nodes.'],
    ['start', 'Start nodes that were killed or stopped, or that failed.'],
  ] as const
  for (const [action, description] of actions) {
    local(node.command(`${action} <id...>`))
      .description(description)
      .action(async (ids, _, command) => (await import('./node.ts')).act(action, ids, command))
  }
  client(node.command('drain <id>'))
    .description('Move all replicas off a broker while it stays in service. Only shows the moves without --execute.')
    .option('--execute', 'make the moves and wait until they are finished; after an interruption, the same command continues')
    .option('--throttle <bytes>', 'limit per second that each broker sends or receives for these moves, such as 10MB')
    .option('--no-wait', 'do not wait until the moves are finished')
    .action(async (id, options) => (await import('./move/drain.ts')).drain(id, options))
  client(node.command('remove <id>'))
    .description('Remove the registration of a broker that was drained and stopped and will not return.')
    .action(async (id, options) => (await import('./move/drain.ts')).remove(id, options))
}

function addTopic(ottla: Command): void {
  const topic = ottla.command('topic').description('Create, show, change and delete topics.')
  client(topic.command('create <name...>'))
    .description('Create topics.')
    .option('-p, --partitions <n>', "number of partitions (default: the broker's num.partitions)")
    .option('-r, --replication-factor <n>', "replicas of each partition (default: the broker's default.replication.factor)")
    .option('-X, --set <key=value>', 'a setting of the topic, such as retention.ms=7d or retention.bytes=10GB; repeatable', collect, [])
    .option('--if-not-exists', 'succeed if a topic already exists')
    .action(async (names, options) => (await import('./topic.ts')).create(names, options))
  client(topic.command('list'))
    .description('List topics.')
    .option('--internal', 'also list internal topics, such as __consumer_offsets')
    .action(async options => (await import('./topic.ts')).list(options))
  client(topic.command('describe <name>'))
    .description('Show the partitions, replicas and offsets of a topic, and the settings that were changed for it.')
    .action(async (name, options) => (await import('./topic.ts')).describe(name, options))
  client(topic.command('alter <name>'))
    .description('Add partitions to a topic. New records may then go to another partition than older ones with the same key.')
    .requiredOption('-p, --partitions <n>', 'new total number of partitions')
    .action(async (name, options) => (await import('./topic.ts')).alter(name, options))
  client(topic.command('count [name...]'))
    .description(
      'Count the records of topics, or of all topics. Compacted topics hold fewer records than this, because the count uses offsets.',
    )
    .action(async (names, options) => (await import('./records/count.ts')).count(names, options))
  client(topic.command('delete-records <name[:0,1]...>'))
    .description('Delete the oldest records of topics, or of some of their partitions. Only shows the changes without --execute.')
    .requiredOption(
      '--before <position>',
      'first record to keep: an offset (1234), a time (7d for 7 days ago, 2026-01-31 in local time, 2026-01-31T12:00:00Z), -10 for the last ten, or end to delete all',
    )
    .option('--execute', 'do it')
    .action(async (names, options) => (await import('./records/delete-records.ts')).deleteRecords(names, options))
  client(topic.command('delete <name...>'))
    .description('Delete topics and all their records.')
    .option('--if-exists', 'succeed if a topic does not exist')
    .option('--internal', 'allow deleting internal topics, such as __consumer_offsets')
    .action(async (names, options) => (await import('./topic.ts')).remove(names, options))
}

function addPartition(ottla: Command): void {
  const partition = ottla.command('partition').description('Elect leaders of partitions, and move partitions between brokers.')
  client(partition.command('elect'))
    .description('Make the first replica of each partition its leader again, if it is in sync.')
    .option('-t, --topic <name>', 'for this topic')
    .option('-p, --partition <n>', 'only for this partition (default: all partitions of the topic)')
    .option('--all', 'for all topics')
    .option('--unclean', 'also elect a replica that is not in sync; acknowledged records that it does not have are lost')
    .addHelpText(
      'after',
      `
If the last in-sync replica of a partition is damaged or lost with its broker, the partition has no leader and cannot be read or written. An
election with --unclean shows each replica's log end, and elects the running replica with the best log: the latest epoch of the last record,
then the highest offset. It waits up to 10 s for them. Damaged bytes are kept in logs/set-aside of the broker's data directory.`,
    )
    .action(async options => (await import('./partition.ts')).elect(options))
  client(partition.command('reassign'))
    .description('Move replicas to other brokers while partitions stay in service. Only shows the moves without --execute.')
    .option('-t, --topic <name[:0,1]>', 'for this topic, or for some of its partitions; repeatable', collect, [])
    .option('--brokers <id,…>', 'distribute the replicas evenly over these brokers')
    .option('-r, --replication-factor <n>', 'new number of replicas of each partition (default: unchanged)')
    .option('--file <plan.json>', 'take the moves from a file in the format of kafka-reassign-partitions')
    .option('--execute', 'make the moves and wait until they are finished')
    .option(
      '--throttle <bytes>',
      'limit per second that each broker sends or receives for these moves, such as 10MB; --verify removes the limit when all moves are finished',
    )
    .option('--no-wait', 'do not wait until the moves are finished')
    .option('--verify', 'show the moves that are not finished')
    .option('--cancel', 'cancel the moves that are not finished')
    .action(async options => (await import('./move/reassign.ts')).reassign(options))
}

function addProduce(ottla: Command): void {
  client(ottla.command('produce <topic> [file]'))
    .description('Send each line of a file or of standard input as a record.')
    .option('-k, --key-separator <text>', 'lines have the form KEY<text>VALUE; a line without <text> has no key; \\t stands for a tab')
    .option('-H, --header <name=value>', 'add this header to every record; repeatable', collect, [])
    .option('-p, --partition <n>', 'send all records to this partition (default: chosen by key, or at random without one)')
    .option('--encode', 'take keys and values as JSON, and write them with the newest schemas of TOPIC-key and TOPIC-value')
    .option(...SCHEMA_REGISTRY)
    .option('--null <text>', 'send a key or value that equals this text as null')
    .addOption(
      new Option('-z, --compression <codec>', 'compress batches').choices(['none', 'gzip', 'snappy', 'lz4', 'zstd']).default('none'),
    )
    .addOption(
      new Option('-a, --acks <acks>', 'which replicas must have a record before it is acknowledged: none, the leader, or all in sync')
        .choices(['0', '1', 'all'])
        .default('all'),
    )
    .option('--no-idempotence', 'do not use an idempotent producer; a retry may then write a record twice')
    .option('--linger-ms <n>', 'wait up to this many milliseconds for a batch to fill', '5')
    .option('--batch-bytes <n>', 'largest batch in bytes, before compression', '131072')
    .option('--max-request-bytes <n>', 'largest request in bytes, which also limits the size of a record')
    .addHelpText(
      'after',
      `
With --json, each line is an object: {"value": …, "key": …, "headers": [["name", …]], "partition": n, "timestamp": ms}. Only value is
required, and other members are refused. An object or a list as key or value is sent as its JSON text. Bytes that are not UTF-8 are written
as {"base64": "…"}. The output of \`ottla consume --json\` can be sent as it is. Blank lines are skipped.
If the input is a file, all of it is checked before the first record is sent.
Without --json, keys and values are sent byte for byte, and an empty line is an empty value (with -k it is skipped). A byte-order mark at the start
of the input is dropped. If it shows that the input is UTF-16, the text is sent as UTF-8.
At the end, one line reports how many records were acknowledged.`,
    )
    .action(async (topic, file, options) => (await import('./records/produce.ts')).produce(topic, file, options))
}

function addConsume(ottla: Command): void {
  client(ottla.command('consume <topic...>'))
    .description('Print the records of topics as they arrive, until Ctrl-C.')
    .option(
      '-g, --group <id>',
      'read as a member of this consumer group: its members share the partitions, and reading starts at the committed offsets',
    )
    .option('--no-commit', 'do not commit offsets')
    .option('--instance <id>', 'read as a static member with this id, which keeps its partitions during a restart')
    .option('--from-beginning', 'start at the oldest record (default: at the end); with -g, only for partitions without a committed offset')
    .option('-o, --offset <position>', 'start at this position, see below')
    .option(
      '-p, --partition <n,…>',
      'read only these partitions',
      (value: string, previous: string[]) => [...previous, ...value.split(',')],
      [],
    )
    .option('--committed', 'leave out records of aborted transactions, and wait for the end of open ones')
    .option('-n, --count <n>', 'stop after this many records')
    .option('-e, --exit', 'stop at the current end of the partitions')
    .option('--idle <time>', 'stop when no record arrives for this time, such as 5s')
    .option('-f, --format <template>', 'print records by this template, see below')
    .option('-k, --key-separator <text>', 'print records as KEY<text>VALUE; \\t stands for a tab')
    .option('--decode', 'print keys and values that have a schema (Avro, Protobuf, JSON Schema) as JSON')
    .option(...SCHEMA_REGISTRY)
    .option('--null <text>', 'print null keys and values as this text', '')
    .addHelpText(
      'after',
      `
Topics: several names, or a pattern: 'orders-*', or '^orders' for a regular expression. With -g, the group also reads matching topics that are
created later.
Positions: 1234 is an offset · -10 means the last ten records of each partition · beginning · end · 15m means 15 minutes ago ·
@1700000000000 (milliseconds since 1970) or 2026-01-31T12:00:00Z (ISO 8601) means the first record at or after that time.
Without Z or +01:00 it is local time, and a date alone means the beginning of that day.
Templates have the tokens of kcat: %s value, %S its length, %k key, %K its length, %t topic, %p partition, %o offset, %T timestamp, %h headers, and
\\n, \\t, \\xHH: -f '%t %p %o %k: %s\\n'.
With -g, the offsets of printed records are committed every five seconds and at the end. \`ottla group reset-offsets\` changes them.`,
    )
    .action(async (topics, options) => (await import('./records/consume.ts')).consume(topics, options))
}

function addGroup(ottla: Command): void {
  const group = ottla
    .command('group')
    .description('Show consumer groups, share groups and streams groups, change their offsets, and delete them.')
  client(group.command('list'))
    .description('List groups.')
    .option('--state <name>', 'only groups in this state, such as Empty or Stable; repeatable', collect, [])
    .option('--type <name>', 'only groups of this type, such as classic, consumer, share or streams; repeatable', collect, [])
    .action(async options => (await import('./group.ts')).list(options))
  client(group.command('describe <id>'))
    .description('Show the members of a group, their partitions, and how many records are still to be read.')
    .action(async (id, options) => (await import('./group.ts')).describe(id, options))
  client(group.command('lag [id...]'))
    .description('Show how many records groups have still to read in each topic. Without an id, for all groups.')
    .action(async (ids, options) => (await import('./group/lag.ts')).lag(ids, options))
  client(group.command('reset-offsets <id>'))
    .description('Change the committed offsets of a group that has no members. Only shows the changes without --execute.')
    .option('-t, --topic <name[:0,1]>', 'for this topic, or for some of its partitions; repeatable', collect, [])
    .option('--all-topics', 'for all topics for which the group has committed offsets')
    .option('--to-earliest', 'to the oldest record')
    .option('--to-latest', 'to the end')
    .option('--to-offset <n>', 'to this offset')
    .option('--to-datetime <time>', 'to the first record at or after 2026-01-31 (local time), 2026-01-31T12:00:00Z, or @1700000000000')
    .option('--by-duration <time>', 'to the first record that is at most this old, such as 2h or 7d')
    .option('--shift-by <n>', 'by this many records; a negative number moves back')
    .option('--from-file <file>', 'to the offsets in a CSV file, as kafka-consumer-groups --export writes it')
    .option('--execute', 'do it')
    .action(async (id, options) => (await import('./group/reset-offsets.ts')).reset(id, options))
  client(group.command('delete <id...>'))
    .description('Delete groups that have no members, with all their offsets.')
    .option('--if-exists', 'succeed if a group does not exist')
    .action(async (ids, options) => (await import('./group.ts')).remove(ids, options))
  client(group.command('delete-offsets <id>'))
    .description('Delete committed offsets of a group for topics that it does not read at the moment.')
    .option('-t, --topic <name[:0,1]>', 'for this topic, or for some of its partitions; repeatable', collect, [])
    .action(async (id, options) => (await import('./group.ts')).deleteOffsets(id, options))
}

function addTransaction(ottla: Command): void {
  const transaction = ottla.command('transaction').description('Show the transactions of producers, and abort them.')
  client(transaction.command('list'))
    .description('List transactional ids.')
    .option('--state <name>', 'only ids in this state, such as Ongoing; repeatable', collect, [])
    .option('--hanging', 'list transactions that nobody is going to end: they keep readers of committed records from reading on')
    .action(async options => (await import('./transaction.ts')).list(options))
  client(transaction.command('describe <id>'))
    .description('Show the producer of a transactional id, and the partitions of its open transaction.')
    .action(async (id, options) => (await import('./transaction.ts')).describe(id, options))
  client(transaction.command('abort [id]'))
    .description('Abort the open transaction of a transactional id, whose producer is fenced, or one that hangs in a partition.')
    .option('-t, --topic <name:partition>', 'the partition in which a transaction hangs')
    .option('--start-offset <n>', 'the offset of its first record')
    .action(async (id, options) => (await import('./transaction.ts')).abort(id, options))
}

function addCluster(ottla: Command): void {
  const cluster = ottla.command('cluster').description('Show the state of the cluster, and upgrade its formats.')
  client(cluster.command('describe'))
    .description('Show the brokers, how many partitions each leads, and partitions that have a problem.')
    .action(async options => (await import('./status/cluster.ts')).describe(options))
  client(cluster.command('status'))
    .description('Show which nodes are up, their leaderships, replicas that are not in sync, and the metadata quorum.')
    .action(async options => (await import('./status/cluster.ts')).status(options))
  client(cluster.command('watch'))
    .description('Show the status and recent events on a live screen. If the output is not a terminal, print one line per event.')
    .option('--interval-ms <n>', 'time between two updates in milliseconds', '500')
    .action(async options => (await import('./status/watch.ts')).watch(options))
  client(cluster.command('upgrade'))
    .description('Switch to the formats of a newer release after all nodes run it. Only shows the changes without --execute.')
    .option('--execute', 'make the change; after it no node can return to the previous release')
    .action(async options => (await import('./quorum/upgrade.ts')).upgrade(options))
}

function addConfig(ottla: Command): void {
  const config = ottla.command('config').description('Show and change settings of topics and brokers.')
  const target = (command: Command) =>
    client(command)
      .option('--topic <name>', 'for this topic')
      .option('--broker <id>', 'for this broker')
      .option('--brokers', 'for the defaults of all brokers')
  target(config.command('describe [key...]'))
    .description('Show the given settings, or all that were changed.')
    .option('-a, --all', 'also show settings that have their default value')
    .action(async (keys, options) => (await import('./config.ts')).describe(keys, options))
  target(config.command('set <key=value...>'))
    .description('Change settings while the cluster runs, such as retention.ms=7d. `key=` without a value restores the default.')
    .action(async (settings, options) => (await import('./config.ts')).set(settings, options))
}

function addUser(ottla: Command): void {
  const user = ottla.command('user').description('Show and change the users that are stored in the cluster. They log in by SCRAM.')
  client(user.command('list'))
    .description('List them.')
    .action(async options => (await import('./access/user.ts')).list(options))
  client(user.command('add <name:secret>'))
    .description('Add a user, or change the secret. With OTTLA_PASSWORD, the name is enough, and nobody else sees the secret.')
    .action(async (name, options) => (await import('./access/user.ts')).add(name, options))
  client(user.command('remove <name>'))
    .description('Remove a user.')
    .action(async (name, options) => (await import('./access/user.ts')).remove(name, options))
}

function addAcl(ottla: Command): void {
  const acl = ottla.command('acl').description('Show and change who may do what. The brokers need an authorizer.')
  const resource = (command: Command) =>
    client(command)
      .option('--topic <name>', 'a topic; orders-* for all that begin so, * for every one; repeatable', collect, [])
      .option('--group <id>', 'a consumer group; as --topic', collect, [])
      .option('--transactional-id <id>', 'a transactional id; as --topic', collect, [])
      .option('--cluster', 'the cluster as a whole')
  const rule = (command: Command) =>
    resource(command)
      .option('--allow <operation,…>', 'allow these operations, such as read,write')
      .option('--deny <operation,…>', 'forbid them, whatever else is allowed')
      .option('--host <address>', 'only from this address')
  resource(acl.command('list [user]'))
    .description('List ACLs: all, those of a user, or those that apply to a resource.')
    .action(async (user, options) => (await import('./access/acl.ts')).list(user, options))
  rule(acl.command('add <user>'))
    .description('Allow or forbid something to a user; * stands for everybody. Example: ottla acl add alice --allow read --topic orders')
    .action(async (user, options) => (await import('./access/acl.ts')).add(user, options))
  rule(acl.command('remove [user]'))
    .description('Remove the ACLs that fit all given options.')
    .option('--all', 'remove every ACL')
    .action(async (user, options) => (await import('./access/acl.ts')).remove(user, options))
}

function addQuota(ottla: Command): void {
  const quota = ottla.command('quota').description('Limit how much each client may use.')
  const clients = (command: Command) =>
    connecting(command)
      .option('--user <name>', 'for a user; * for each one without a quota of its own')
      .option('--client-id <id>', 'for a client id, or for a client id of the user; * as above')
      .option('--ip <address>', 'for an address; * as above')
  client(quota.command('list'))
    .description('List all quotas.')
    .action(async options => (await import('./access/quota.ts')).list(options))
  clients(quota.command('set'))
    .description('Set quotas. A client that uses more has to wait. Example: ottla quota set --user alice --produce 1MB')
    .option('--produce <size>', 'bytes that it writes in a second')
    .option('--consume <size>', 'bytes that it reads in a second')
    .option('--cpu <percent>', 'share of a processor core on each broker')
    .option('--partitions <n>', 'partitions that it creates or deletes in a second')
    .option('--connections <n>', 'connections that it opens in a second; only with --ip')
    .action(async options => (await import('./access/quota.ts')).set(options))
  clients(quota.command('remove'))
    .description('Remove the quotas of these clients.')
    .action(async options => (await import('./access/quota.ts')).remove(options))
}

function logLevel(): Option {
  return new Option('--log-level <level>', 'lowest level of log lines on standard error')
    .choices(['debug', 'info', 'warn', 'error'])
    .default('warn')
}

function addCompletion(ottla: Command): void {
  ottla
    .command('completion <shell>')
    .description('Print the completion script for bash, zsh or fish. For bash: eval "$(ottla completion bash)"')
    .action(async shell => (await import('./typed/completion.ts')).completion(shell))
  ottla
    .command('complete [word...]', { hidden: true })
    .action(async words => (await import('./typed/completion.ts')).complete(ottla, words))
}

/** Errors for which an option of another tool may be the cause. */
const MISTYPED = new Set(['commander.unknownOption', 'commander.missingArgument', 'commander.excessArguments', 'commander.unknownCommand'])

async function advise(error: CommanderError): Promise<void> {
  if (!MISTYPED.has(error.code)) return
  const advice = (await import('./typed/habits.ts')).adviceFor(program(), process.argv.slice(2))
  if (advice !== undefined) warn(advice)
}

function unknownHelp(error: CommanderError): number {
  // commander has already said what was wrong
  return error.exitCode === 0 ? OK : USAGE
}

/** `help group lag` as `group lag --help`, because commander's own `help` takes only the first name. */
function asHelpOption(typed: readonly string[]): readonly string[] {
  const [first, ...names] = typed
  return first === 'help' && names.length > 1 ? [...names, '--help'] : typed
}

async function main(forked: readonly ChildProcess[]): Promise<number> {
  const tool = process.argv[2]?.startsWith('kafka-') ? (await import('./kafka-tools/tools.ts')).kafkaTool(process.argv[2]) : undefined
  if (tool !== undefined) {
    keepLines()
    return awake(() => tool(process.argv.slice(3)))
  }
  const ottla = process.argv[2] === 'start' ? programOfStart(forked) : program(forked)
  const strict = (command: Command): void => {
    const takesCommand = command.usage().includes('-- <command')
    command.exitOverride().showHelpAfterError(`(${takesCommand ? 'put -- before the command; ' : ''}--help shows the usage)`)
    // For a command, `advise` makes the suggestion: commander would answer `get` with `set`.
    command.configureOutput({ outputError: text => warn(text.includes('unknown command') ? text.split('\n')[0]! : text.trimEnd()) })
    for (const sub of command.commands) strict(sub)
  }
  strict(ottla)
  formatHelp(ottla)
  try {
    await awake(() => ottla.parseAsync(asHelpOption(process.argv.slice(2)), { from: 'user' }))
    return typeof process.exitCode === 'number' ? process.exitCode : OK
  } catch (error) {
    if (error instanceof CommanderError) {
      await advise(error)
      return unknownHelp(error)
    }
    const { message, exitCode } = explain(error)
    warn(`ottla: ${message}`)
    return exitCode
  }
}

/**
 * Keeps the process alive until the command ends. Timers of the client library do not, and between two attempts a client has nothing else
 * pending.
 */
async function awake<T>(command: () => Promise<T>): Promise<T> {
  const alive = setInterval(() => {}, 2 ** 30)
  try {
    return await command()
  } finally {
    clearInterval(alive)
  }
}

/**
 * Runs the command of this process's command line, and ends the process.
 * @param forked  processes that can become the nodes of `start -n` (bin/members.ts)
 */
export async function run(forked: readonly ChildProcess[] = []): Promise<void> {
  await finish(await main(forked))
}
