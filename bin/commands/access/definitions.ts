// Defines the commands `ottla user …`, `ottla acl …` and `ottla quota …` and their options.
import type { Command } from 'commander'
import { client, collect, connecting } from '../typed/options.ts'

export function addUser(ottla: Command): void {
  const user = ottla.command('user').description('Show and change the users that are stored in the cluster. They log in by SCRAM.')
  client(user.command('list'))
    .description('List them.')
    .action(async options => (await import('./user.ts')).list(options))
  client(user.command('add <name:secret>'))
    .description("Add a user, or change a user's password. Pass the password in OTTLA_PASSWORD to keep it out of the process list.")
    .action(async (name, options) => (await import('./user.ts')).add(name, options))
  client(user.command('remove <name>'))
    .description('Remove a user.')
    .action(async (name, options) => (await import('./user.ts')).remove(name, options))
}

export function addAcl(ottla: Command): void {
  const acl = ottla.command('acl').description('Show and change who may do what. The brokers need an authorizer.')
  const resource = (command: Command) =>
    client(command)
      .option('--topic <name>', 'a topic; orders-* for a prefix, * for all topics; repeatable', collect, [])
      .option('--group <id>', 'a consumer group; same patterns as --topic', collect, [])
      .option('--transactional-id <id>', 'a transactional id; same patterns as --topic', collect, [])
      .option('--cluster', 'the cluster as a whole')
  const rule = (command: Command) =>
    resource(command)
      .option('--allow <operation,…>', 'allow these operations, such as read,write')
      .option('--deny <operation,…>', 'deny these operations, even if another ACL allows them')
      .option('--host <address>', 'only from this address')
  resource(acl.command('list [user]'))
    .description('List ACLs: all, those of a user, or those that apply to a resource.')
    .action(async (user, options) => (await import('./acl.ts')).list(user, options))
  rule(acl.command('add <user>'))
    .description('Allow or forbid something to a user; * stands for everybody. Example: ottla acl add alice --allow read --topic orders')
    .action(async (user, options) => (await import('./acl.ts')).add(user, options))
  rule(acl.command('remove [user]'))
    .description('Remove the ACLs that match all given options.')
    .option('--all', 'remove every ACL')
    .action(async (user, options) => (await import('./acl.ts')).remove(user, options))
}

export function addQuota(ottla: Command): void {
  const quota = ottla.command('quota').description('Limit how much each client may use.')
  const clients = (command: Command) =>
    connecting(command)
      .option('--user <name>', 'for a user; * is the default for users without their own quota')
      .option('--client-id <id>', 'for a client id, or for a client id of --user; * is the default for all client ids')
      .option('--ip <address>', 'for an address; * as above')
  client(quota.command('list'))
    .description('List all quotas.')
    .action(async options => (await import('./quota.ts')).list(options))
  clients(quota.command('set'))
    .description('Set quotas. A client that uses more has to wait. Example: ottla quota set --user alice --produce 1MB')
    .option('--produce <size>', 'bytes produced per second')
    .option('--consume <size>', 'bytes consumed per second')
    .option('--cpu <percent>', 'share of a processor core on each broker')
    .option('--partitions <n>', 'partitions created or deleted per second')
    .option('--connections <n>', 'new connections per second; only with --ip')
    .action(async options => (await import('./quota.ts')).set(options))
  clients(quota.command('remove'))
    .description('Remove the quotas of these clients.')
    .action(async options => (await import('./quota.ts')).remove(options))
}
