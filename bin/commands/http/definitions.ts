// Defines the commands that serve HTTP.
import type { Command } from 'commander'
import { client, logLevel } from '../typed/options.ts'
import { allowHost } from './allowed-hosts.ts'

export function addConsole(ottla: Command): void {
  client(ottla.command('console'))
    .description('Show any Kafka cluster in a browser: what is wrong, why, and how to repair it. `ottla start` also serves this console.')
    .option('-p, --port <n>', 'port for HTTP; 0 takes any free one', '8080')
    .option(
      '--host <address>',
      'address to listen on; access from other machines needs a cluster with users, --tls-cert and --tls-key',
      '127.0.0.1',
    )
    .option('--tls-cert <file>', 'serve the console over TLS, with the certificate in this PEM file')
    .option('--tls-key <file>', 'PEM file with the key of that certificate')
    .option('--schema-registry <url>', 'decode records with the schemas of this registry (default: those in the topic _schemas)')
    .option('--read-only', 'refuse all changes')
    .addOption(allowHost('the pages'))
    .action(async options => (await import('./console.ts')).webConsole(options))
}

export function addLearn(ottla: Command): void {
  ottla
    .command('learn')
    .description('See Kafka work: three brokers in memory, drawn live in a browser, to watch and to break. Ctrl-C stops them.')
    .option('-p, --port <n>', 'port of the page on 127.0.0.1; 0 takes any free one', '0')
    .option('--no-open', 'only print the address of the page')
    .option('--json', 'print the addresses as JSON, and open no browser')
    .action(async options => (await import('./learn.ts')).learn(options))
}

export function addSchemaRegistry(ottla: Command): void {
  client(ottla.command('schema-registry'))
    .description(
      "Serve clients of Confluent's Schema Registry. The schemas are in the topic _schemas of any Kafka cluster. Ctrl-C stops it.",
    )
    .option('-p, --port <n>', 'port for HTTP, 0 for any free port', '8081')
    .option('--host <address>', 'address to listen on; 0.0.0.0 accepts connections from other machines', '127.0.0.1')
    .addOption(allowHost('the registry'))
    .addOption(logLevel())
    .action(async options => (await import('./schema-registry.ts')).schemaRegistry(options))
}
