// Defines the commands `ottla archive …` and their options.
import type { Command } from 'commander'

export function addArchive(ottla: Command): void {
  const archive = ottla
    .command('archive')
    .description('Show, check and tidy an archive: s3://bucket/prefix or a folder, as for `start --archive`. Its cluster may be running.')
  const command = (name: string) =>
    archive.command(name).option('--archive-key-file <file>', 'file with the key of an encrypted archive').option('--json', 'print JSON')
  command('status <archive>')
    .description('Show the restore points, and the topics of the newest one.')
    .action(async (address, options) => (await import('./archive.ts')).status(address, options))
  command('verify <archive>')
    .description('Read everything and compare the checksums. Exits with 1 if an object is missing or damaged.')
    .option('--newest', 'only the objects of the newest restore point')
    .option('--repair', 'store damaged objects again: from their copies, or from the disks of the running cluster')
    .action(async (address, options) => (await import('./archive.ts')).verify(address, options))
  command('remove-topic <archive> <topic>')
    .description(
      "Permanently remove a topic's records from all restore points, and stop archiving the topic. Without --execute, this is a dry run.",
    )
    .option('--execute', 'do it')
    .action(async (address, topic, options) => (await import('./archive.ts')).removeTopic(address, topic, options))
  command('hand-over <archive>')
    .description(
      "Make another cluster the writer of the archive, or confirm the archive's new address. Without --execute, this is a dry run.",
    )
    .requiredOption('--to <cluster-id>', 'the id of that cluster, as `ottla cluster status` shows it')
    .option('--execute', 'do it')
    .action(async (address, options) => (await import('./archive.ts')).handOver(address, options))
}
