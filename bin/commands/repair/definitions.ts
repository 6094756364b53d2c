// Defines the commands that explain and repair what has gone wrong with consumers.
import type { Command } from 'commander'
import { client } from '../typed/options.ts'

export function addWhy(ottla: Command): void {
  client(ottla.command('why <group>'))
    .description('Say why a group is stalled, and how to fix it. Changes nothing.')
    .option('--watch <time>', 'if the first check is inconclusive, watch the group for at most this time', '12s')
    .action(async (id, options) => (await import('./why.ts')).why(id, options))
}

export function addRedrive(ottla: Command): void {
  client(ottla.command('redrive <topic>'))
    .description('Send the records of a dead letter topic back to their original topics, once each. Without --execute, this is a dry run.')
    .option('--error <name>', 'only records that failed with this error, as the table shows it')
    .option('--origin <topic>', 'only records that came from this topic')
    .option(
      '--record <partition:offset>',
      'only this record of the dead letter topic; repeatable',
      (value: string, previous: string[]) => [...previous, value],
      [],
    )
    .option('--max <n>', 'at most this many records')
    .option('--overwrite', 'also send records that replace a newer value, or bring back a deleted key, in a compacted topic')
    .option('--rate <n>', 'records per second (default: no limit)')
    .option('--execute', 'do it; after an interruption, run the command again to resume')
    .addHelpText(
      'after',
      `
This command recognises the dead letters of consumer.run, of share groups, and of Kafka Connect, Kafka Streams and Spring. They stay in their topic, and the
group ottla-redrive.TOPIC remembers which were sent. Records are sent in transactions: after a kill, a consumer without read_committed may
see up to 500 of them twice.`,
    )
    .action(async (topic, options) => (await import('./redrive.ts')).sendBack(topic, options))
}
