// Defines the commands `ottla quorum …` and their options.
import { type Command, Option } from 'commander'
import { client } from '../typed/options.ts'

export function addQuorum(ottla: Command): void {
  const quorum = ottla.command('quorum').description('Show and change the nodes that vote on the metadata.')
  client(quorum.command('describe'))
    .description('Show the leader, the voters and the followers of the metadata log, and how far behind each of them is.')
    .action(async options => (await import('./quorum.ts')).describe(options))
  client(quorum.command('add <id>'))
    .description('Make a node a voter while the cluster stays in service. Without --execute, this is a dry run.')
    .option('--execute', 'do it')
    .action(async (id, options) => (await import('./quorum-voters.ts')).change('add', id, options))
  client(quorum.command('remove <id>'))
    .description('Remove a voter, even one whose disk is lost, while the cluster stays in service. Without --execute, this is a dry run.')
    .option('--execute', 'do it')
    .action(async (id, options) => (await import('./quorum-voters.ts')).change('remove', id, options))
  quorum
    .command('recover')
    .description(
      "Make a stopped node the only voter, when most voters are permanently lost or a single node's metadata is damaged. Without --execute, only shows what may be lost.",
    )
    .addOption(new Option('-d, --data <dir>', 'data directory of the node that is left').default('./ottla-data').env('OTTLA_DATA'))
    .option('--keep <ids>', 'other brokers that still have their data and will rejoin, such as 4,5')
    .option('--start-empty', 'recreate partitions that have no replica left as empty partitions (default: they stay without a leader)')
    .option('--execute', 'do it')
    .option('--json', 'print JSON')
    .action(async options => (await import('./recover.ts')).recover(options))
}
