// The definition of `ottla run`. It has the options of `ottla start`.
import type { Command } from 'commander'
import { startOptions } from '../start/definition.ts'
import { collect, logLevel } from '../typed/options.ts'

/** Options of `start` that `run` refuses or does not need. */
const HIDDEN = /^--(data|memory|controller-quorum-voters|join|roles|internal-port|cluster-secret-file|http)$/

/** Options that mean something else than for `start`. */
const MEANINGS: Readonly<Record<string, string>> = {
  '--nodes': 'number of nodes (default: 1)',
  '--port': 'port of the first node, or one for each node, with commas (default: any free ports)',
  '--node-id': 'id of the first node (default: 1)',
  '--control': 'address of the control API (default: any free port)',
  '--schema-registry': "also serve clients of Confluent's Schema Registry; 0 takes any free port",
  '--console': 'serve the console for browsers at this address (default: off)',
  '--from': 'begin with the topics, records and groups of a snapshot, which GET /snapshot returns',
  '--topic': 'create this topic at the start, and again after POST /reset; repeatable',
  '--tls': 'serve clients over TLS; OTTLA_TEST_CA_FILE names the certificate that they have to trust',
  '--json': 'print the log lines as JSON',
}

export function addRun(ottla: Command): void {
  const command = startOptions(ottla.command('run')).addOption(logLevel().default('error'))
  for (const option of command.options) {
    option.hideHelp(HIDDEN.test(option.long!))
    option.description = MEANINGS[option.long!] ?? option.description
  }
  command
    .description('Run a command, such as your tests, with a cluster in memory that ends when the command does.')
    .usage('[options] -- <command...>')
    .argument('[command...]')
    .option('--env <name>', 'also put the addresses of the brokers into this environment variable; repeatable', collect, [])
    .option('--share', "Ottla's fixtures inside the command use this cluster, and remove only the topics that they have created")
    .addHelpText(
      'after',
      `
The command finds the brokers in KAFKA_BROKERS, KAFKA_BOOTSTRAP_SERVERS, SPRING_KAFKA_BOOTSTRAP_SERVERS and OTTLA_BOOTSTRAP_SERVER, the
control API in OTTLA_CONTROL, and the schema registry in SCHEMA_REGISTRY_URL. It gets all signals, and its exit code is that of ottla run.
  ottla run -n 3 -- go test ./...`,
    )
    .action(async (words, options) => (await import('./run.ts')).run(words, options))
}
