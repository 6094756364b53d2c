// Records the data directories of one node and of three nodes.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka } from '../../../../src/index/kafka.ts'
import { readContents } from '../contents.ts'
import { end, flagsFor, start } from '../processes.ts'
import { save } from '../recorded.ts'
import { readServices, WITH_ACLS, writeServices } from '../services.ts'
import { changeMetadata, fill } from './fill.ts'

const FOLLOWERS_COMPACT_MS = 5000

export async function recordDirectories(build: string, folder: string): Promise<void> {
  for (const [name, signal] of [
    ['one-node', 'SIGTERM'],
    ['one-node-killed', 'SIGKILL'],
  ] as const) {
    const directory = mkdtempSync(join(tmpdir(), 'ottla-record-'))
    const node = await start(build, ['-d', directory, '-p', '0', ...flagsFor(WITH_ACLS)])
    const producer = await fill(node.bootstrap, 1)
    await writeServices(node.bootstrap)
    if (signal === 'SIGTERM') await changeMetadata(node.bootstrap)
    const services = await readServices(node.bootstrap)
    const facts = { writtenAtMs: Date.now(), producer, services, contents: await readContents(node.bootstrap) }
    await end(node, signal)
    save(join(folder, name), directory, facts)
    rmSync(directory, { recursive: true })
  }
  const directory = mkdtempSync(join(tmpdir(), 'ottla-record-'))
  const cluster = await start(build, ['-n', '3', '-d', directory, '-p', '0'])
  await fill(cluster.bootstrap, 3)
  await new Promise(resolve => setTimeout(resolve, FOLLOWERS_COMPACT_MS))
  execFileSync(process.execPath, [join(build, 'dist/bin/ottla.js'), 'node', 'kill', '3', '-d', directory])
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrap })
  await kafka.producer().send({ topic: 'orders', partition: 0, value: 'node 3 never saw this' })
  await kafka.close()
  const facts = { writtenAtMs: Date.now(), contents: await readContents(cluster.bootstrap) }
  await end(cluster, 'SIGTERM')
  save(join(folder, 'three-nodes'), directory, facts)
  rmSync(directory, { recursive: true })
}
