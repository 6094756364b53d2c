// Defines the command `ottla restore` and its options.
import type { Command } from 'commander'
import { client } from '../typed/options.ts'

const EXAMPLES = `
Examples:
  ottla restore s3://bucket/shop --data ./again                       shows what the newest restore point has
  ottla restore s3://bucket/shop --data ./again -n 3 --execute        then: ottla start --data ./again -n 3
  ottla restore /mnt/backup --prefix restored. -t 'orders*' --at 2h   topics as they were two hours ago, into a running cluster

The exit code is 4 if the store responds and has no backup at that address, and 1 if it does not respond.`

export function addRestore(ottla: Command): void {
  const restore = ottla
    .command('restore <archive>')
    .description(
      'Restore from an archive (s3://bucket/prefix or a folder): a whole cluster, or topics into a running one. Without --execute, this is a dry run.',
    )
    .option('-d, --data <dir>', 'restore a whole cluster into this directory, which must be empty or new')
    .option('-n, --nodes <n>', 'with --data: the number of nodes of the new cluster (default: 1)')
    .option('--prefix <text>', "restore into the running cluster of -b, with this prefix for topic and group names; '' keeps the names")
    .option(
      '--at <time>',
      "the last restore point up to this time, such as '2026-12-22 14:05+01:00', or 2h for two hours ago (default: the newest)",
    )
    .option(
      '-t, --topic <name>',
      "only this topic, or those that match a pattern such as 'orders*'; repeatable",
      (name, names: string[] = []) => [...names, name],
    )
    .option('-r, --replication-factor <n>', 'replicas of each topic (default: the original count, or the number of nodes if that is less)')
    .option('--keep-records', 'give every topic retention.ms=-1 and retention.bytes=-1, so that old records are not deleted at once')
    .option('--accept-inconsistent', 'restore the newest transactions and group offsets even if the end of some partition is missing')
    .option('--skip-damaged', 'restore everything that is intact in a damaged archive, and list the missing offsets')
    .option('--archive-key-file <file>', 'file with the key of an encrypted archive')
    .option(
      '--cluster-secret-file <file>',
      'file with the secret of the archived cluster; needed to restore its users if the archive has no key',
    )
    .option('--execute', 'do it')
  client(restore)
    .addHelpText('after', EXAMPLES)
    .action(async (archive, options, command: Command) => {
      const namesCluster = command.getOptionValueSource('bootstrapServer') === 'cli'
      return (await import('./restore.ts')).restore(archive, { ...options, namesCluster })
    })
}
