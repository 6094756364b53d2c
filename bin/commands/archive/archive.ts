// `ottla archive …`: works on the store alone, without a cluster.
import * as archives from '../../../src/index/archive/keeping.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import { visible } from '../../../src/util/quote.ts'
import { counted } from '../../../src/util/words.ts'
import { FAILED, UsageError } from '../terminal/failure.ts'
import { pasted, print, printJson, remark, remarkInPlace } from '../terminal/output.ts'
import { resultText, summaryText } from './archive-text.ts'

export interface ArchiveFlags {
  readonly archiveKeyFile?: string
  readonly json?: true
  readonly execute?: true
}

export async function status(address: string, flags: ArchiveFlags): Promise<void> {
  const summary = await withArchive(address, flags, archives.summaryOf)
  await (flags.json ? printJson(summary) : print(summaryText(summary, Date.now())))
}

export async function verify(address: string, flags: ArchiveFlags & { readonly newest?: true; readonly repair?: true }): Promise<void> {
  const options: archives.VerifyOptions = {
    isNewestOnly: flags.newest === true,
    onProgress: ({ noteCount, ofManifests, sizeBytes }) =>
      remarkInPlace(`${noteCount} of ${ofManifests} restore points, ${sizeText(sizeBytes)}  `),
  }
  const onWait = () => remark('\nAsking the cluster to store records again.\n')
  const result = await withArchive(address, flags, (archive, env) =>
    flags.repair ? archives.repairArchive(env, archive, { ...options, onWait }) : archives.verifyArchive(archive, options),
  ).finally(() => remark('\n'))
  if (result.faults.length > 0 || result.noteCount === 0) process.exitCode = FAILED
  await (flags.json ? printJson(result) : print(resultText(result)))
}

export async function removeTopic(address: string, topic: string, flags: ArchiveFlags): Promise<void> {
  const { found, removal } = await withArchive(address, flags, async (archive, env) => {
    const found = await archives.findTopic(archive, topic)
    if (found.topicIds.length === 0)
      throw new UsageError(`the archive has no topic '${visible(topic)}'. To see its topics: ottla archive status ${pasted(address)}`)
    const onWait = () => remark('Waiting up to 90 s for the cluster, if it is running, to stop archiving the topic.\n')
    return { found, removal: flags.execute && (await archives.removeTopic(env, archive, { topicIds: found.topicIds, onWait })) }
  })
  if (flags.json) return printJson({ topic, ...found, executed: removal !== undefined, ...removal })
  const which = found.topicIds.length === 1 ? topic : `the ${found.topicIds.length} topics that had the name ${topic}`
  if (removal === undefined) {
    const later = found.exists ? ' The topic exists, and would no longer be backed up.' : ''
    return print(
      `This would remove the records of ${which} from every restore point of the archive.${later}\nTo remove them permanently, add --execute.\n`,
    )
  }
  await print(
    `Removed the records of ${which}: deleted ${counted(removal.deletedCount, 'object')}, and rewrote ${removal.rewrittenCount} without them.\n`,
  )
  if (removal.isStillNoted)
    await print('No cluster has confirmed the removal. If a cluster is writing to this archive, run this command again in a minute.\n')
}

export async function handOver(address: string, flags: ArchiveFlags & { readonly to: string }): Promise<void> {
  const { to } = flags
  if (!archives.isUuid(to))
    throw new UsageError(`--to is '${visible(to)}': expected the id of a cluster, as \`ottla cluster status\` shows it`)
  const from = await withArchive(address, flags, async (archive, env) => {
    if (flags.execute) await archives.handOver(env, archive, to)
    return archive.writerEpoch.clusterId
  })
  if (flags.json) return printJson({ from, to, executed: flags.execute === true })
  const others = `Cluster ${from} can then no longer write to the archive. That cluster's restore points, and records that it keeps only there, are deleted after archive.retention.ms.\n`
  const itself =
    'If another copy of this cluster has written here, stop it first. Its newer records are deleted after archive.retention.ms.\n'
  const effect = to === from ? itself : others
  if (flags.execute) await print(`Cluster ${to} will write to the archive at its next attempt.\n${effect}`)
  else await print(`This would let cluster ${to} write to the archive.\n${effect}To do it, add --execute.\n`)
}

function withArchive<T>(address: string, { archiveKeyFile }: ArchiveFlags, work: archives.ArchiveWork<T>): Promise<T> {
  if (address.trim() === '') throw new UsageError('the address of the archive is empty')
  return archives.withArchive({ address, keyFile: archiveKeyFile }, work).catch((error: Error) => {
    // The command line's advice for the codes of these errors is about data directories and brokers.
    throw error.name === 'EnvError' ? new Error(error.message) : error
  })
}
