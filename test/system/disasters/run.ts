// npm run disasters: clusters of real processes lose all their data under load, and are restored from real stores.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Shop } from '../../../fuzz/archive/shop.ts'
import { playStory } from '../../../fuzz/archive/story.ts'
import { holdWhile } from '../../../src/env/real/hold.ts'
import { realRandom } from '../../../src/env/real/random.ts'
import { newArchiveKeyText } from '../../../src/security/archive-key.ts'
import { BUCKET, isInstalled, S3_SERVERS, type S3ServerName, startS3Server } from '../../env/real/objects/s3-servers.ts'
import { cacheDirectory } from '../../harness/install.ts'
import { runBeside } from './beside.ts'
import { readWithKafkaTools } from './kafka-tools.ts'
import { RealSite } from './real-site.ts'

const STORES: readonly string[] = ['folder', ...Object.keys(S3_SERVERS)]
const USAGE = `npm run disasters -- [options]
  --stores a,b       ${STORES.join(', ')} (default: all; one whose program is not on the PATH is skipped)
  --disasters N      how often the data are deleted, for each store (default: 5)
  --interval-ms N    archive.interval.ms (default: 2000)
  --jars DIR         the jars of Apache Kafka's tools (default: those of npm run compat; without them the tools are skipped)
The archive in gofakes3 is not encrypted; the others are.`

const { values } = parseArgs({
  options: {
    stores: { type: 'string', default: STORES.join() },
    disasters: { type: 'string', default: '5' },
    'interval-ms': { type: 'string', default: '2000' },
    jars: { type: 'string', default: join(cacheDirectory(), 'kafka-4.3.1', 'libs') },
    help: { type: 'boolean', default: false },
  },
})
const stores = values.stores.split(',')
const [disasterCount, intervalMs] = [Number(values.disasters), Number(values['interval-ms'])]
/** A store gets this time for each disaster, and twice for the rest. */
const STEP_MS = 120_000 + 10 * intervalMs

/** @throws Error at the first broken promise. The folder then stays */
async function tryStore(name: string, serverName: S3ServerName | undefined): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-disasters-'))
  const server = serverName && (await startS3Server(serverName))
  Object.assign(process.env, server?.variables)
  const keyFile = name === 'gofakes3' ? undefined : join(folder, 'archive.key')
  if (keyFile !== undefined) writeFileSync(keyFile, newArchiveKeyText(realRandom))
  const site = new RealSite({ folder, store: server === undefined ? join(folder, 'archives') : `s3://${BUCKET}`, keyFile, intervalMs })
  const limitMs = (disasterCount + 2) * STEP_MS
  const late = new Promise<never>((_, reject) => site.office.clock.setTimer(limitMs, () => reject(new Error(`no end after ${limitMs} ms`))))
  try {
    await Promise.race([late, play(name, site)])
  } catch (cause) {
    throw new Error(`${name} failed; its files are in ${folder}`, { cause })
  } finally {
    await site.killAll()
    await server?.stop()
  }
  rmSync(folder, { recursive: true, maxRetries: 10 })
}

async function play(name: string, site: RealSite): Promise<void> {
  const shop = new Shop(site.office, { pauseMs: 20, maxBurst: 40, maxValueBytes: 2000, segmentBytes: 131_072, isTiered: true })
  const broken = await playStory(site, shop, disasterCount)
  if (broken.length > 0) throw new Error(broken.slice(0, 20).join('\n'))
  const counts = Object.entries(shop.counts).map(([what, count]) => `${count} ${what}`)
  console.log(`${name}: ${disasterCount} restores, no anomaly; ${counts.join(', ')}; ms lost: ${site.lostMs.join(' ')}`)
  const read = existsSync(values.jars) ? await readWithKafkaTools(values.jars, site, shop) : `skipped, because ${values.jars} is missing`
  console.log(`${name}: Apache Kafka's tools: ${read}`)
  await runBeside(site)
  console.log(`${name}: a restored cluster ran beside the old one; each archive is whole and has only its own records`)
}

async function main(): Promise<number> {
  if (values.help || !stores.every(name => STORES.includes(name)) || !(disasterCount > 0 && intervalMs > 0)) {
    console.log(USAGE)
    return values.help ? 0 : 2
  }
  for (const name of stores) {
    const serverName = name === 'folder' ? undefined : (name as S3ServerName)
    if (serverName === undefined || isInstalled(serverName)) await tryStore(name, serverName)
    else console.log(`${name}: skipped, because ${S3_SERVERS[serverName].program} is not on the PATH`)
  }
  return 0
}

process.exitCode = await holdWhile(main)
