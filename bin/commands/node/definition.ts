// Defines `ottla node`. The commands for disks and the network come from the table of faults.
import { type Command, Option } from 'commander'
import { isDoorFault, rowsIn } from '../../../src/products/testing/faults/table.ts'
import { client } from '../typed/options.ts'

const OF_PROCESSES = [
  ['kill', 'Kill nodes, as in a crash (SIGKILL).'],
  ['stop', 'Stop nodes gracefully: other nodes take over their leaderships first.'],
  ['pause', 'Freeze nodes (SIGSTOP): their connections stay open, but they do not respond.'],
  ['resume', 'Resume paused nodes.'],
  ['start', 'Start nodes that were killed or stopped, or that failed.'],
] as const

const HELP = `
To see a failover, cut off the leader of a partition:
  ottla topic describe orders
  ottla node partition 1
  ottla node heal`

export function addNode(ottla: Command): void {
  const node = ottla
    .command('node')
    .description(
      'Control the nodes of a cluster that `ottla start -n` or `ottla run` runs on this machine. Drain and remove brokers of any cluster.',
    )
    .addHelpText('after', HELP)
  local(node.command('list'))
    .description('List the nodes with their state and, for `ottla start -n`, their faults.')
    .action(async (_, command) => (await import('./node.ts')).list(command))
  for (const [action, description] of OF_PROCESSES) {
    local(node.command(`${action} <id...>`))
      .description(description)
      .action(async (ids, _, command) => (await import('./node.ts')).act(action, ids, command))
  }
  local(node.command('add'))
    .description('Add a broker. It starts with the cluster from now on.')
    .action(async (_, command) => (await import('./node.ts')).add(command))
  addFaults(node)
  client(node.command('drain <id>'))
    .description('Move all replicas off a broker while it stays in service. Without --execute, this is a dry run.')
    .option('--execute', 'make the moves and wait until they are finished; after an interruption, run the command again to resume')
    .option('--throttle <bytes>', 'maximum bytes per second that each broker sends or receives for these moves, such as 10MB')
    .option('--no-wait', 'do not wait until the moves are finished')
    .action(async (id, options) => (await import('../move/drain.ts')).drain(id, options))
  client(node.command('remove <id>'))
    .description('Remove the registration of a broker that was drained and stopped and will not return.')
    .action(async (id, options) => (await import('../move/drain.ts')).remove(id, options))
}

function addFaults(node: Command): void {
  for (const [fault, row] of rowsIn('local')) {
    if (!isDoorFault(fault)) continue
    const command = node.command(`${fault} <id...>`).description(`${row.summary.replace(/^(\w+)s /, '$1 ')}.`)
    if (row.cuts !== undefined)
      command.option('--from <id,…>', 'the other side; `clients` stands for all clients (default: all other nodes)')
    if (row.arguments?.properties?.['delayMs'] !== undefined) command.option('--delay <duration>', 'such as 50ms or 2s (default: 200ms)')
    local(command).action(async (ids, _, command) => (await import('./node.ts')).cause(fault, ids, command))
  }
  local(node.command('heal'))
    .description('End all faults of the network and the disks. Nodes that are down or paused stay so.')
    .action(async (_, command) => (await import('./node.ts')).heal(command))
}

function local(command: Command): Command {
  return command
    .addOption(new Option('-d, --data <dir>', 'data directory of the cluster').default('./ottla-data').env('OTTLA_DATA'))
    .addOption(new Option('--control <url>', 'control API of a cluster for tests, as `ottla run` sets it').env('OTTLA_CONTROL'))
    .option('--json', 'print JSON, one object per line')
}
