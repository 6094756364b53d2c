// The report of one node on its archive, for the status and the metrics. Does no I/O.

import type { ArchiveHost } from '../broker/maintenance/archive.ts'
import { limitedSentences, unreadableText } from '../broker/tiering/unreadable.ts'
import type { ArchiveReport } from '../metrics/node-report.ts'
import type { LocalReplica } from '../replication/local-replica.ts'
import { keyOf } from '../replication/replication-world.ts'
import { shellWord } from '../util/quote.ts'
import { partitionIn } from './format/catalogue.ts'
import { lastWholeOf } from './format/manifests.ts'
import type { ArchiveStores } from './format/open.ts'
import type { ArchiveAddress } from './ownership/address.ts'
import type { Standing } from './ownership/standing.ts'
import { handOverCommand } from './ownership/take-over.ts'
import type { RemoteCover } from './tiered/remote-segments.ts'
import type { RemoteWatch } from './tiered/remote-watch.ts'
import type { NewestManifest } from './writing/newest-manifest.ts'
import type { Participant } from './writing/participant.ts'
import { bytesBetween } from './writing/plan.ts'
import type { Problems } from './writing/problems.ts'
import { protectionOf } from './writing/rounds.ts'
import type { Writer } from './writing/writer.ts'

export interface ReportParts {
  readonly host: ArchiveHost
  readonly stores: ArchiveStores
  readonly address: ArchiveAddress
  readonly newest: NewestManifest
  readonly problems: Problems
  readonly participant: Participant
  readonly writer: Writer
  /** Undefined without tiered storage. */
  readonly watch: RemoteWatch | undefined
}

export function reportOf(parts: ReportParts): ArchiveReport {
  const { host, stores, address, newest, participant, writer, problems } = parts
  const { env, image, replicas, config } = host.broker
  const restorePoint = address.standing === 'empty' ? undefined : newest.restorePoint
  const missing = replicas
    .all()
    .filter(replica => replica.isServing && !participant.removed.has(replica.topicId))
    .map(replica => {
      const { log, highWatermark } = replica
      const listedOffset = (restorePoint && partitionIn(restorePoint.catalogue, replica))?.endOffset ?? 0
      const from = Math.min(highWatermark, Math.max(log.logStartOffset, listedOffset))
      return { records: highWatermark - from, bytes: bytesBetween(log, from, highWatermark) }
    })
  const wholeness = !newest.isLoaded ? 'unknown' : participant.damaged.size > 0 ? 'damaged' : 'seen'
  const wholeAtMs =
    restorePoint === undefined || wholeness !== 'seen'
      ? 0
      : Math.max(participant.wholeAtMs, lastWholeOf(restorePoint.manifest)?.timeMs ?? 0)
  const [problem = null, ...furtherProblems] = [problems.first ?? [], ...limitedSentences([...noticesOf(parts).values()])].flat()
  return {
    address: stores.plain.address,
    writerId: writer.writerId ?? -1,
    intervalMs: config['archive.interval.ms'],
    wholeAgeMs: wholeAtMs === 0 ? -1 : Math.max(0, env.clock.wallTime() - wholeAtMs),
    wholeness,
    missingRecords: missing.reduce((sum, { records }) => sum + records, 0),
    missingBytes: missing.reduce((sum, { bytes }) => sum + bytes, 0),
    lacksCredentials: image.scramCredentials.size > 0 && protectionOf(parts).by === 'leaving out',
    problem,
    furtherProblems,
  }
}

/** Returns what is wrong apart from work that fails (writing/problems.ts): a sentence for each subject. */
export function noticesOf({ host, stores, address, participant, watch }: ReportParts): Map<string, string> {
  const place = { address: stores.plain.address, clusterId: host.broker.clusterId }
  const notices = new Map<string, string>()
  const add = (subject: string, text: string | undefined) => text !== undefined && notices.set(subject, text)
  add(`address ${address.standing}`, addressText(place, address.standing))
  add('damage', damageText(place, participant.damaged))
  for (const replica of watch === undefined ? [] : host.broker.replicas.all().filter(each => each.isServing && each.log.tiers.hasRemote)) {
    const { logStartOffset: startOffset, localStartOffset: endOffset } = replica.log
    const isGone = address.standing === 'empty' || address.standing === 'new'
    add(
      keyOf(replica),
      remoteText(
        place,
        replica,
        isGone
          ? [{ startOffset, endOffset, damagedName: undefined }]
          : watch!.unreadableOf(replica, { searches: address.standing === undefined || address.isSearched }),
      ),
    )
    if (replica.log.config.tiering === undefined && replica.log.config.dropsRemote !== true) add(replica.topic, settingText(replica.topic))
  }
  return notices
}

interface Place {
  readonly address: string
  readonly clusterId: string
}

const KINDS: Partial<Record<Standing, string>> = {
  another: 'It was empty, or is a different archive',
  'older copy': 'It is an older copy of that archive',
}

/** Returns undefined if the address is that of the cluster's archive, or of another cluster's. */
function addressText({ address, clusterId }: Place, standing: Standing | undefined): string | undefined {
  const isNot = `${address} is not the archive that this cluster had`
  if (standing === 'empty') return `${isNot}: it is empty. Check the address, and that its drive is mounted`
  const kind = standing && KINDS[standing]
  if (kind === undefined) return undefined
  return (
    `${isNot}. ${kind}. The backup continues there, but earlier restore points are missing, and tiered topics keep all their local ` +
    'segments. Check the address, and that its drive is mounted. If it really should be the new archive, run: ' +
    `${handOverCommand(address, clusterId)}`
  )
}

function settingText(topic: string): string {
  return `${topic} has records that are only in the archive, but its settings are lost: ottla config set --topic ${topic} remote.storage.enable=true`
}

function damageText({ address }: Place, damaged: ReadonlySet<string>): string | undefined {
  const [first] = damaged
  if (first === undefined) return undefined
  const others = damaged.size === 1 ? '' : `, and so ${damaged.size === 2 ? 'is 1 other object' : `are ${damaged.size - 1} other objects`}`
  return (
    `${first} in ${address} is damaged or missing${others}. A restore needs --skip-damaged, and old objects are not deleted. ` +
    `If you have a copy, put it back and run: ottla archive verify ${shellWord(address)} --repair`
  )
}

function remoteText({ address }: Place, replica: LocalReplica, unreadable: RemoteCover['unreadable']): string | undefined {
  if (unreadable.length === 0) return undefined
  const range = { startOffset: unreadable[0]!.startOffset, endOffset: unreadable.at(-1)!.endOffset }
  const damagedName = unreadable.find(each => each.damagedName !== undefined)?.damagedName
  const cause =
    damagedName === undefined ? `are not found in ${address}, so the partition is not backed up either` : `${damagedName} is damaged`
  const some = unreadable.some(({ startOffset }, i) => i > 0 && startOffset > unreadable[i - 1]!.endOffset) ? ' (some of them can)' : ''
  return unreadableText(
    replica,
    range,
    `they are no longer on local disk, and ${cause}${some}. Bring back the archive that has these records`,
  )
}
