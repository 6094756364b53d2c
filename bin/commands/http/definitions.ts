// Defines the commands that serve HTTP for any Kafka cluster.
import type { Command, Option } from 'commander'
import { allowHost } from './allowed-hosts.ts'

/** Adds the options with which a command connects to brokers. */
type AsClient = (command: Command) => Command

export function addConsole(ottla: Command, client: AsClient): void {
  client(ottla.command('console'))
    .description('Show topics, records and groups in a browser on this machine. Records can be written there, too.')
    .option('-p, --port <n>', 'port on 127.0.0.1; 0 takes any free one', '8080')
    .addOption(allowHost('the pages'))
    .action(async options => (await import('../console.ts')).webConsole(options))
}

export function addSchemaRegistry(ottla: Command, client: AsClient, logLevel: Option): void {
  client(ottla.command('schema-registry'))
    .description(
      "Serve clients of Confluent's Schema Registry. The schemas are in the topic _schemas of any Kafka cluster. Ctrl-C stops it.",
    )
    .option('-p, --port <n>', 'port for HTTP, 0 for any free port', '8081')
    .option('--host <address>', 'address to listen on; 0.0.0.0 accepts connections from other machines', '127.0.0.1')
    .addOption(allowHost('the registry'))
    .addOption(logLevel)
    .action(async options => (await import('../schema-registry.ts')).schemaRegistry(options))
}
