// Records archives, and tiered data directories with their archives.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from '../../../../src/index/kafka.ts'
import { freePort } from '../../../free-ports.ts'
import { type Contents, readContents } from '../contents.ts'
import { end, flagsFor, start } from '../processes.ts'
import { KEEP, save } from '../recorded.ts'
import { readServices, WITH_ACLS, writeServices } from '../services.ts'
import { offsetOf, readCommitted, TIERED, TIERING, type TieredFacts, writeTiered } from '../tiered.ts'
import { fill } from './fill.ts'

const SMALL_ARCHIVE = {
  'archive.interval.ms': '1000',
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '2',
  'share.coordinator.state.topic.num.partitions': '2',
}
/** A node with a cluster secret waits for others, unless it is the only voter. */
const onlyVoterAt = (port: number) => ({ 'controller.quorum.voters': `1@127.0.0.1:${port}` })
const ARCHIVED_AFTER_MS = 5000
const SECRET = 'the secret of a recorded archive, which hides nothing\n'

/**
 * The directory has `archive` and the file `secret`. That is the key of the encrypted archive, and the cluster secret for the users of the
 * other one. The facts are those of the cluster that the release itself restored from it.
 */
export async function recordArchives(build: string, folder: string): Promise<void> {
  for (const [name, flag] of [
    ['archive', '--cluster-secret-file'],
    ['archive-encrypted', '--archive-key-file'],
  ] as const) {
    const root = mkdtempSync(join(tmpdir(), 'ottla-record-'))
    const [kept, again] = [join(root, 'kept'), join(root, 'again')]
    const [archive, secret] = [join(kept, 'archive'), join(kept, 'secret')]
    mkdirSync(kept)
    writeFileSync(secret, SECRET, { mode: 0o600 })
    const settings = flagsFor({ ...WITH_ACLS, ...SMALL_ARCHIVE, ...(name === 'archive' ? onlyVoterAt(await freePort()) : {}) })
    const node = await start(build, [
      '--console',
      'off',
      '-d',
      join(root, 'data'),
      '-p',
      '0',
      '--archive',
      archive,
      flag,
      secret,
      ...settings,
    ])
    await fill(node.bootstrap, 1)
    await writeServices(node.bootstrap)
    const original = { services: await readServices(node.bootstrap), contents: await readContents(node.bootstrap) }
    await sleep(ARCHIVED_AFTER_MS)
    await end(node, 'SIGTERM')

    execFileSync(process.execPath, [join(build, 'dist/bin/ottla.js'), 'restore', archive, flag, secret, '-d', again, '--execute'])
    const restored = await start(build, ['--console', 'off', '-d', again, '-p', '0', ...flagsFor({ ...WITH_ACLS, ...KEEP })])
    const facts = { contents: await readContents(restored.bootstrap), services: await readServices(restored.bootstrap) }
    await end(restored, 'SIGTERM')
    assert.deepEqual(lasting(facts.contents), lasting(original.contents))
    assert.deepEqual(facts.services, { ...original.services, transactions: [] })
    save(join(folder, name), kept, facts)
    rmSync(root, { recursive: true })
  }
}

/** The archive may have more of a compacted topic than the disk. */
function lasting({ topics, groups }: Contents): object {
  return { topics: topics.filter(({ configs }) => configs['cleanup.policy'] !== 'compact'), groups }
}

/** The directory has `data` and `archive`. The node ends right after its last record, which the archive may lack. */
export async function recordTiered(build: string, folder: string): Promise<void> {
  for (const [name, signal] of [
    ['tiered', 'SIGTERM'],
    ['tiered-killed', 'SIGKILL'],
  ] as const) {
    const root = mkdtempSync(join(tmpdir(), 'ottla-record-'))
    const node = await start(build, [
      '--console',
      'off',
      '-d',
      join(root, 'data'),
      '-p',
      '0',
      '--archive',
      join(root, 'archive'),
      ...flagsFor(TIERING),
    ])
    const kafka = new Kafka({ bootstrapServers: node.bootstrap })
    const configs = {
      'remote.storage.enable': 'true',
      'internal.segment.bytes': '2000',
      'retention.ms': '-1',
      'local.retention.bytes': '2000',
    }
    await kafka.admin().createTopics([{ name: TIERED.topic, numPartitions: 1, configs }])
    await writeTiered(kafka, 'first')
    await kafka.admin().alterGroupOffsets('readers', [{ ...TIERED, offset: 7 }])
    const firstEndOffset = await offsetOf(kafka, 'latest')
    await writeTiered(kafka, 'second')
    while ((await offsetOf(kafka, 'earliestLocal')) < firstEndOffset) await sleep(200)
    await sleep(ARCHIVED_AFTER_MS)
    const committed = [...(await readCommitted(node.bootstrap)), 'the last record']
    await kafka.producer().send({ ...TIERED, value: committed.at(-1)! })
    const localStartOffset = await offsetOf(kafka, 'earliestLocal')
    const facts: TieredFacts = { writtenAtMs: Date.now(), committed, localStartOffset, contents: await readContents(node.bootstrap) }
    await kafka.close()
    await end(node, signal)
    save(join(folder, name), root, facts)
    rmSync(root, { recursive: true })
  }
}
