// Opens the archive of a broker, and gives it the parts that it needs (src/broker/upkeep/archive.ts).
import type { Broker } from '../../broker/broker.ts'
import type { BrokerArchive, OpenArchive } from '../../broker/upkeep/archive.ts'
import { type Config, ConfigError } from '../../config/config.ts'
import type { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import type { Env, Kv } from '../../env/env.ts'
import type { Lifetime } from '../lifetime.ts'
import type { Member } from '../membership/member.ts'

interface NodeParts {
  readonly config: Config
  readonly meta: Kv
  readonly lifetime: Lifetime
  readonly member: Member
  readonly archive: OpenArchive | undefined
}

/** @returns undefined if the configuration names no archive @throws ConfigError */
export async function openArchive(
  env: Env,
  { config, meta, lifetime, member, archive: open }: NodeParts,
): Promise<BrokerArchive | undefined> {
  if (!config['archive.address']) return undefined
  if (open === undefined) throw new ConfigError('archive.address', 'Nodes that are started in this way cannot have an archive')
  const archive = await open(env, { config, clusterId: member.identity.clusterId, meta, fail: lifetime.fail })
  lifetime.owns('archive', () => archive.close())
  return archive
}

/** Call it after the registration, so that the last round comes before the broker gives up its leaderships. */
export function serveArchive(
  { lifetime, member }: NodeParts,
  o: { readonly archive: BrokerArchive | undefined; readonly broker: Broker; readonly transactions: TransactionCoordinator },
): void {
  const { archive, broker, transactions } = o
  if (archive === undefined) return
  archive.serve({
    broker,
    clusterSecret: member.others && Buffer.from(member.others.network.secret).toString(),
    pauseTransactions: maxMs => transactions.runtime.pause(maxMs),
    // It is rejected only when the node closes.
    whenApplied: offset => member.publisher.whenApplied(offset).catch(() => {}),
  })
  lifetime.owns('last round of the archive', () => archive.stop({ isOrderly: lifetime.failure === undefined }))
}
