// Clusters lose all their data under load, and are restored from a folder and from two S3 servers.
import assert from 'node:assert/strict'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Shop } from '../../../../fuzz/archive/shop.ts'
import { playStory } from '../../../../fuzz/archive/story.ts'
import { realRandom } from '../../../../src/env/real/random.ts'
import { newArchiveKeyText } from '../../../../src/security/archive-key.ts'
import { BUCKET, isInstalled, S3_SERVERS, type S3ServerName, startS3Server } from '../../../env/real/objects/s3-servers.ts'
import { LocalKafka } from '../../../harness/apache-kafka.ts'
import { scenario } from '../../../harness/scenario.ts'
import { runBeside } from './beside.ts'
import { readWithKafkaTools } from './kafka-tools.ts'
import { RealSite } from './real-site.ts'

const STORES = ['folder', ...Object.keys(S3_SERVERS)] as ('folder' | S3ServerName)[]
/** A store gets this time for each restore, and twice as much for the rest. */
const STEP_MS = 140_000

export const disasters = scenario({ stores: STORES, restores: 5 }, async ({ stores, restores, folder: root }) => {
  const tools = await LocalKafka.install({ fetch: true })
  const counts = { restores: 0, skipped: 0 }
  for (const name of stores) {
    if (name !== 'folder' && !isInstalled(name)) {
      console.log(`skipped: ${S3_SERVERS[name].program} is not on the PATH`)
      counts.skipped++
      continue
    }
    console.log(`${name}:`)
    const folder = join(root, name)
    mkdirSync(folder)
    const server = name === 'folder' ? undefined : await startS3Server(name)
    Object.assign(process.env, server?.variables)
    // One of the archives is not encrypted.
    const keyFile = name === 'gofakes3' ? undefined : join(folder, 'archive.key')
    if (keyFile !== undefined) writeFileSync(keyFile, newArchiveKeyText(realRandom))
    const site = new RealSite({ folder, store: server === undefined ? join(folder, 'archives') : `s3://${BUCKET}`, keyFile })
    try {
      await Promise.race([play(site, tools, restores), sleep((restores + 2) * STEP_MS).then(() => assert.fail('the scenario is stuck'))])
    } finally {
      await site.killAll()
      await server?.stop()
    }
    rmSync(folder, { recursive: true, maxRetries: 10 })
    counts.restores += restores
  }
  return counts
})

async function play(site: RealSite, tools: LocalKafka, restores: number): Promise<void> {
  const shop = new Shop(site.office, { pauseMs: 20, maxBurst: 40, maxValueBytes: 2000, segmentBytes: 131_072, isTiered: true })
  const anomalies = await playStory(site, shop, restores)
  assert(anomalies.length === 0, anomalies.slice(0, 20).join('\n'))
  console.log(`  no anomaly in ${JSON.stringify(shop.counts)}; ms lost: ${site.lostMs.join(' ')}`)
  console.log(`  Apache Kafka's tools read ${await readWithKafkaTools(tools, site, shop)}`)
  await runBeside(site)
}
