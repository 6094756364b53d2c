// Opens the archive of a broker, and gives it the parts that it needs (src/broker/upkeep/archive.ts).
import type { Broker } from '../../broker/broker.ts'
import { ARCHIVE_FEATURE, type BrokerArchive, NEWEST_NOTE_KEY, type OpenArchive } from '../../broker/upkeep/archive.ts'
import { type Config, ConfigError } from '../../config/config.ts'
import type { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import type { Env, Kv } from '../../env/env.ts'
import type { SupportedFeature } from '../../metadata/image/records.ts'
import { TIERING_FEATURE } from '../../metadata/image/release.ts'
import type { Lifetime } from '../lifetime.ts'
import type { Member } from '../membership/member.ts'
import type { Registration } from './registration.ts'

interface NodeParts {
  readonly config: Config
  readonly meta: Kv
  readonly lifetime: Lifetime
  readonly member: Member
  readonly archive: OpenArchive | undefined
}

interface BrokerParts {
  readonly archive: BrokerArchive | undefined
  readonly broker: Broker
  readonly transactions: TransactionCoordinator
  readonly registration: Registration
}

/** @returns undefined if the configuration names no archive @throws ConfigError */
export async function openArchive(
  env: Env,
  { config, meta, lifetime, member, archive: open }: NodeParts,
): Promise<BrokerArchive | undefined> {
  if (!config['archive.address']) {
    if (config['remote.log.storage.system.enable'])
      env.logger.log('warn', 'ignored remote.log.storage.system.enable', { cause: 'tiered storage needs an archive (--archive)' })
    return void (await warnOfFormerArchive(env, meta))
  }
  if (open === undefined) throw new ConfigError('archive.address', 'Nodes that are started in this way cannot have an archive')
  const archive = await open(env, { config, clusterId: member.identity.clusterId, meta, fail: lifetime.fail })
  lifetime.owns('archive', () => archive.close())
  return archive
}

/** The features by which a broker's registration tells of its archive. */
export function featuresOf(archive: BrokerArchive | undefined): SupportedFeature[] {
  if (archive === undefined) return []
  return archive.remote === undefined ? [ARCHIVE_FEATURE] : [ARCHIVE_FEATURE, TIERING_FEATURE]
}

/** Call it after the registration, so that the last round comes before the broker gives up its leaderships. */
export function serveArchive({ lifetime, member }: NodeParts, { archive, broker, transactions, registration }: BrokerParts): void {
  if (archive === undefined) return
  archive.serve({
    broker,
    clusterSecret: member.others && Buffer.from(member.others.network.secret).toString(),
    hasLease: () => broker.env.clock.now() <= registration.leaseUntil,
    pauseTransactions: maxMs => transactions.runtime.pause(maxMs),
    // It is rejected only when the node closes.
    whenApplied: offset => member.publisher.whenApplied(offset).catch(() => {}),
  })
  lifetime.owns('last round of the archive', () => archive.stop({ isOrderly: lifetime.failure === undefined }))
}

/** A forgotten option would otherwise end the backup without a word. */
async function warnOfFormerArchive({ logger }: Env, meta: Kv): Promise<void> {
  if ((await meta.get(NEWEST_NOTE_KEY)) === undefined) return
  logger.log('warn', 'started without the archive that this node had', {
    effect: 'new records are not backed up',
    advice: 'if that is a mistake, start it again with --archive',
  })
  await meta.batch([{ type: 'delete', key: NEWEST_NOTE_KEY }], { sync: false })
}
