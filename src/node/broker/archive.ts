// Opens the archive of a broker, and gives it the parts that it needs (src/broker/maintenance/archive.ts).
import type { Broker } from '../../broker/broker.ts'
import { ARCHIVE_FEATURE, ARCHIVE_KEYS, archiveFlag, type BrokerArchive, type OpenArchive } from '../../broker/maintenance/archive.ts'
import { withoutStorageTexts } from '../../broker/tiering/unreadable.ts'
import { type Config, ConfigError } from '../../config/config.ts'
import type { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import type { Env, Kv } from '../../env/env.ts'
import type { SupportedFeature } from '../../metadata/image/records.ts'
import { TIERING_FEATURE } from '../../metadata/image/release.ts'
import type { ArchiveReport } from '../../metrics/node-report.ts'
import type { Replicas } from '../../replication/replicas.ts'
import type { Lifetime } from '../lifetime.ts'
import type { Member } from '../membership/member.ts'
import { takeRangesFromArchive } from '../recovery/tiered-logs.ts'
import type { Registration } from './registration.ts'

const NO_ARCHIVE = {
  address: '',
  writerId: -1,
  intervalMs: 0,
  wholeAgeMs: -1,
  wholeness: 'unknown',
  missingRecords: 0,
  missingBytes: 0,
  lacksCredentials: false,
}

interface NodeParts {
  readonly directory: string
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

/** @returns undefined if the configuration names no archive @throws ConfigError; EnvError as `takeRangesFromArchive` */
export async function openArchive(env: Env, parts: NodeParts): Promise<BrokerArchive | undefined> {
  const { directory, meta, member } = parts
  const archive = await openNamedArchive(env, parts)
  await takeRangesFromArchive(env, { directory, meta, nodeId: member.identity.nodeId, image: member.publisher.image, archive })
  return archive
}

async function openNamedArchive(
  env: Env,
  { config, meta, lifetime, member, archive: open }: NodeParts,
): Promise<BrokerArchive | undefined> {
  const { identity, incarnationId } = member
  if (!config['archive.address']) {
    if (config['remote.log.storage.system.enable'])
      env.logger.log('warn', 'ignored remote.log.storage.system.enable', { cause: 'tiered storage needs an archive (--archive)' })
    return void (await warnOfFormerArchive(env, meta))
  }
  if (open === undefined) throw new ConfigError('archive.address', 'Nodes that are started in this way cannot have an archive')
  const { clusterId, previousBrokerEpoch: stoppedBrokerEpoch } = identity
  const archive = await open(env, { config, clusterId, meta, incarnationId, stoppedBrokerEpoch, fail: lifetime.fail })
  lifetime.owns('archive', () => archive.close())
  return archive
}

/** A node that has remote records and no tiered storage reports them, also if it has no archive. */
export function archiveReports(archive: BrokerArchive | undefined, replicas: Replicas): ArchiveReport[] {
  const report = archive?.report()
  const unreadable = archive?.remote === undefined ? withoutStorageTexts(replicas.all()) : []
  const [problem, ...furtherProblems] = [report?.problem ?? [], ...(report?.furtherProblems ?? []), ...unreadable].flat()
  if (problem === undefined) return report === undefined ? [] : [report]
  return [{ ...(report ?? NO_ARCHIVE), problem, furtherProblems }]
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

/** A forgotten option would otherwise end the backup without a word. The node goes on remembering its archive, in case it comes back. */
async function warnOfFormerArchive({ logger }: Env, meta: Kv): Promise<void> {
  if ((await meta.get(ARCHIVE_KEYS.keptManifest)) === undefined || (await meta.get(ARCHIVE_KEYS.isLeft)) !== undefined) return
  logger.log('warn', 'started without the archive that this node had', {
    effect: 'new records are not backed up',
    advice: 'if that is not intended, restart the node with --archive',
  })
  await meta.batch([archiveFlag('isLeft')], { sync: false })
}
