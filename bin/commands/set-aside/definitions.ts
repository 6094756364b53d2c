// Defines the commands `ottla set-aside …` and their options.
import { type Command, Option } from 'commander'

export function addSetAside(ottla: Command): void {
  const setAside = ottla
    .command('set-aside')
    .description('Show, read and delete the records that a node on this machine has set aside after damage. The node may be running.')
  const command = (name: string) =>
    setAside
      .command(name)
      .addOption(new Option('-d, --data <dir>', 'data directory of the node, or of `start -n`').default('./ottla-data').env('OTTLA_DATA'))
  command('list')
    .description('List the entries, with the intact records in each.')
    .option('--json', 'print JSON, one object per line')
    .action(async options => (await import('./set-aside.ts')).list(options))
  command('read <entry>')
    .description('Print the intact records of an entry as lines of JSON, which `ottla produce --json` takes.')
    .option('--uncommitted', 'also print records of transactions that were aborted, or whose end is not in the entry')
    .action(async (entry, options) => (await import('./set-aside.ts')).read(entry, options))
  command('empty [entry...]')
    .description('Permanently delete these entries, or all of them. Without --execute, this is a dry run.')
    .option('--execute', 'do it')
    .option('--json', 'print JSON, one object per line')
    .action(async (entries, options) => (await import('./set-aside.ts')).empty(entries, options))
}
