// All nodes restart, and some have an old copy of their data directory.
import { expect, test } from 'vitest'
import { newestWriterEpoch } from '../../../src/archive/format/writer-epochs.ts'
import { hasWitness } from '../../../src/archive/ownership/witness.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { testSeries } from '../../series.ts'
import { type ArchivedCluster, numbers, withArchive } from '../archived-cluster.ts'

const BROKERS = [1, 2, 3]
/** A separate controller lets one broker go on alone. */
const CONTROLLER = 4
const ALL = [...BROKERS, CONTROLLER]

const epochOf = async ({ store }: ArchivedCluster) => (await newestWriterEpoch(store)).highestEpoch
const startAll = ({ cluster }: ArchivedCluster) =>
  Promise.all(
    ALL.map(id =>
      cluster.start(
        id,
        id === CONTROLLER ? { 'process.roles': 'controller', 'controller.listener.names': 'PLAINTEXT', 'archive.address': '' } : {},
      ),
    ),
  )
const problemsOf = async (archived: ArchivedCluster) => (await Promise.all(BROKERS.map(id => archived.problems(id)))).flat()

function withBrokers(body: (archived: ArchivedCluster) => Promise<void>): Promise<void> {
  return withArchive(
    async archived => {
      await startAll(archived)
      await archived.createTopic('t', { replicationFactor: 3 })
      await archived.sleep(2000)
      await body(archived)
    },
    { voters: [CONTROLLER], brokers: BROKERS, starts: false },
  )
}

/** @returns puts the copy back */
function copyDirectory({ cluster }: ArchivedCluster, id: number): () => void {
  const { storage } = cluster.world.host(hostOf(id))
  const copy = storage.copyFolder('/data')
  return () => {
    storage.tree.remove('/data')
    storage.putFolder('/data', copy)
  }
}

async function writeManifests(archived: ArchivedCluster): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await archived.createTopic(`at-${archived.cluster.world.now}`, { replicationFactor: 1 })
    await archived.sleep(1500)
  }
}

async function goOnAlone(archived: ArchivedCluster, writer: number): Promise<void> {
  for (const id of BROKERS) if (id !== writer) archived.cluster.kill(id)
  await archived.sleep(10_000)
  await writeManifests(archived)
}

async function restartWith(archived: ArchivedCluster, copies: readonly (() => void)[]): Promise<void> {
  for (const { nodeId } of archived.cluster.nodes) archived.cluster.kill(nodeId)
  for (const putBack of copies) putBack()
  await startAll(archived)
  await archived.sleep(10_000)
}

test.each([
  ['its last manifests', 1],
  ['its whole writer epoch', 2],
])('the backup goes on if the writer gets an old directory, and no other broker knows %s', (_, writer) =>
  withBrokers(async archived => {
    const copy = copyDirectory(archived, writer)
    await archived.produce('t', numbers(5))
    await writeManifests(archived)
    await goOnAlone(archived, writer)
    await restartWith(archived, [copy])
    expect(await problemsOf(archived)).toEqual([])
    await archived.produce('t', numbers(5, 5))
    const newest = await archived.until('the archive has the new records', point => archived.partitionOf(point, 't').endOffset === 10)
    expect(await archived.valuesOf(archived.partitionOf(newest, 't'))).toEqual(numbers(10))
  }),
)

testSeries(['at one time', 'with the writer first', 'while the writer ran alone'])(
  'a cluster takes nothing if all its directories are old copies that were made %s',
  when =>
    withBrokers(async archived => {
      if (when === 'while the writer ran alone') await goOnAlone(archived, 1)
      const first = copyDirectory(archived, 1)
      if (when === 'with the writer first') await writeManifests(archived)
      const others = [2, 3, CONTROLLER].map(id => copyDirectory(archived, id))
      await writeManifests(archived)
      if (when !== 'while the writer ran alone') await goOnAlone(archived, 1)
      const epoch = await epochOf(archived)
      await restartWith(archived, [first, ...others])
      expect([await epochOf(archived), await archived.problems(1)]).toEqual([epoch, [expect.stringContaining('newer data')]])
    }),
)

const kept = (epoch: number, sequence: number) => ({ keptNote: { epoch, sequence, timeMs: 0, writerId: '' } })
const alone = (nodeId: number) => ({ epoch: 5, sequence: 9, alone: { nodeId, witnessed: { epoch: 4, sequence: 6 } } })

test.each([
  ['has the last witnessed manifest', true, alone(1), kept(4, 6)],
  ['lacks the last witnessed manifest', false, alone(1), kept(4, 5)],
  ['lacks the manifests that it wrote alone', false, alone(2), kept(4, 6)],
  ['has joined the round of the first manifest of an epoch', true, { epoch: 5, sequence: 0 }, { ...kept(4, 6), joinedEpoch: 5 }],
  ['was copied before that round', false, { epoch: 5, sequence: 0 }, { ...kept(4, 6), joinedEpoch: 4 }],
  ['has an empty directory', false, alone(1), { keptNote: null }],
])('a broker that %s is a witness: %s', (_, expected, newest, broker) => {
  expect(hasWitness(newest, 1, new Map([[2, broker]]).set(1, kept(4, 3)))).toBe(expected)
})
