// The story that the simulation and the run with real processes both play: a cluster works under load, loses all its data at a random
// restore point, and is restored from its archive. The restored cluster has an archive of its own, and meets the same fate.
import { Kafka } from '../../src/client/kafka.ts'
import { type Env, sleep } from '../../src/env/env.ts'
import type { ChosenRestorePoint } from './judge.ts'
import { type Shift, type Shop, TOPICS } from './shop.ts'

export interface ServingCluster {
  readonly bootstrapServers: string
  readonly nodeCount: number
}

/** The place of the story. It has one cluster at a time. */
export interface Site {
  /** Outlives all clusters. Its wall clock is that of the nodes. */
  readonly office: Env
  /** Starts a cluster with a new archive: an empty one at first, then the one that `restore` has written. */
  start(): Promise<ServingCluster>
  /** Starts a process for clients, which `destroy` ends. */
  newProcess(): Env
  /** The newest restore point in the archive of the cluster; undefined if none can be read now. */
  preview(): Promise<ChosenRestorePoint | undefined>
  /** Lets a random time pass, with faults. */
  wait(): Promise<void>
  /** Kills all nodes and clients, and deletes the data of the nodes. */
  destroy(): Promise<void>
  /** @param fromMs  a restore to an earlier time than the newest must not go back before this one */
  restore(fromMs: number): Promise<ChosenRestorePoint>
}

const POLL_MS = 500
const LAST_SHIFT_MS = 1000

/** @returns the violated guarantees. The last cluster still runs */
export async function playStory(site: Site, shop: Shop, disasterCount: number): Promise<string[]> {
  const { clock } = site.office
  let cluster = await site.start()
  await inOffice(site, cluster, kafka => shop.createTopics(kafka, Math.min(3, cluster.nodeCount)))
  for (let disaster = 0; disaster < disasterCount; disaster++) {
    const shift = shop.open(site.newProcess(), cluster.bootstrapServers)
    const fromMs = await during(shift, firstBackup(site))
    await during(shift, site.wait())
    await site.destroy()
    const restorePoint = await site.restore(fromMs)
    cluster = await site.start()
    await inOffice(site, cluster, kafka => shop.restored(kafka, restorePoint))
  }
  const shift = shop.open(site.newProcess(), cluster.bootstrapServers)
  await during(shift, sleep(clock, LAST_SHIFT_MS))
  return during(shift, shop.finish(shift))
}

/** Waits for a consistent restore point that has all topics. @returns its time */
async function firstBackup(site: Site): Promise<number> {
  const { clock } = site.office
  const startedMs = clock.wallTime()
  for (; ; await sleep(clock, POLL_MS)) {
    const { consistentTimeMs, topics = [] } = (await site.preview()) ?? {}
    if ((consistentTimeMs ?? 0) > startedMs && TOPICS.every(topic => topics.some(({ name }) => name === topic))) return consistentTimeMs!
  }
}

/** Fails as soon as a client does. */
function during<T>({ done }: Shift, work: Promise<T>): Promise<T> {
  return Promise.race([work, done.then(() => work)])
}

async function inOffice(site: Site, { bootstrapServers }: ServingCluster, work: (kafka: Kafka) => Promise<void>): Promise<void> {
  const kafka = new Kafka(site.office, { bootstrapServers })
  await work(kafka)
  await kafka.close()
}
