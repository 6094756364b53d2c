// npm run crash -- --disk: rounds on small file systems that fill up and become free again under load. Each node has its own tmpfs.
// A file fills it while producers and a group write. The file is deleted before or after all nodes are killed at once.
// Then the nodes start again, optionally with an index that is damaged, missing or from an earlier round.
// Everything that was acknowledged must exist: the newest value of each key of a compacted topic,
// every record of a normal topic that retention has not deleted, and the offsets of a group.
import { spawnSync } from 'node:child_process'
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { Kafka } from '../../../src/index.ts'
import { freePorts } from '../../free-ports.ts'
import { type Broker, startBroker } from '../../harness/broker.ts'

export interface SmallDiskOptions {
  readonly rounds: number
  readonly seed: number
  readonly nodes: 1 | 3
  /** Whether the index of some nodes is deleted, damaged or replaced by an older copy before each start. */
  readonly harmsIndex: boolean
  onRound?(round: SmallDiskRound): void
}

export interface SmallDiskRound {
  readonly round: number
  /** Number of acknowledged records so far. */
  readonly acked: number
  /** Number of records that were sent while a disk was full, and not acknowledged. */
  readonly refused: number
  readonly ms: number
}

const DISK_MB = 96
const COMPACTED = 'compacted'
const PLAIN = 'plain'
const GROUP = 'readers'
const PARTITIONS = 2
const WRITERS = 6
const KEYS_EACH = 10
const DEADLINE_MS = 90_000
const SETTINGS = ['log.retention.check.interval.ms=200', 'log.cleaner.backoff.ms=100', 'offsets.topic.num.partitions=2']

/** Returns why no small file system can be mounted here; undefined if it can. */
export function whyNoSmallDisk(): string | undefined {
  if (process.platform !== 'linux') return 'it takes Linux'
  if (process.getuid?.() !== 0) return 'it takes root'
  const place = mkdtempSync(join(tmpdir(), 'ottla-mount-'))
  const { status, stderr } = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', place], { encoding: 'utf8' })
  if (status === 0) spawnSync('umount', [place])
  rmSync(place, { recursive: true, force: true })
  return status === 0 ? undefined : `no tmpfs can be mounted: ${stderr?.trim()}`
}

/** @returns the function that unmounts it */
export function mountSmallDisk(folder: string, sizeBytes: number): () => void {
  const { status, stderr } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', folder], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`no tmpfs could be mounted at ${folder}: ${stderr}`)
  return () => void spawnSync('umount', ['-l', folder])
}

/** @returns descriptions of everything that was lost; empty if nothing was */
export async function runSmallDiskRounds(o: SmallDiskOptions): Promise<readonly string[]> {
  const trial = new Trial(o)
  try {
    await trial.prepare()
    for (let round = 1; round <= o.rounds; round++) {
      const begun = performance.now()
      const faults = await trial.round()
      if (faults.length > 0) return [`round ${round} of seed ${o.seed}:`, ...faults]
      o.onRound?.({ round, acked: trial.acked, refused: trial.refused, ms: performance.now() - begun })
    }
    return []
  } finally {
    await trial.close()
  }
}

class Trial {
  acked = 0
  refused = 0
  readonly #o: SmallDiskOptions
  readonly #random: SeededRandom
  readonly #folder = mkdtempSync(join(tmpdir(), 'ottla-small-disk-'))
  readonly #ids: readonly number[]
  readonly #unmounts: (() => void)[] = []
  #ports: readonly number[] = []
  #brokers: Broker[] = []
  /** Number of the newest acknowledged value, by key. */
  readonly #newest = new Map<string, number>()
  /** Values by partition and offset. */
  readonly #plain = Array.from({ length: PARTITIONS }, () => new Map<number, string>())
  #committed = 0
  #writing = false
  #number = 0

  constructor(o: SmallDiskOptions) {
    this.#o = o
    this.#random = new SeededRandom(o.seed, 'small disk')
    this.#ids = Array.from({ length: o.nodes }, (_, i) => i + 1)
  }

  async prepare(): Promise<void> {
    writeFileSync(join(this.#folder, 'secret'), 'a secret for nodes on small disks, 0123456789')
    for (const id of this.#ids) {
      mkdirSync(this.#disk(id))
      this.#unmounts.push(mountSmallDisk(this.#disk(id), DISK_MB * 2 ** 20))
    }
    this.#ports = await freePorts(2 * this.#ids.length)
    await this.#start()
    const small = { 'internal.segment.bytes': '65536', 'file.delete.delay.ms': '50' }
    await this.#withKafka(kafka =>
      kafka.admin().createTopics(
        [
          {
            name: COMPACTED,
            numPartitions: PARTITIONS,
            configs: { ...small, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' },
          },
          { name: PLAIN, numPartitions: PARTITIONS, configs: { ...small, 'retention.bytes': '2000000' } },
        ],
        { timeoutMs: DEADLINE_MS },
      ),
    )
  }

  async round(): Promise<readonly string[]> {
    const random = this.#random
    await this.#withKafka(async kafka => {
      this.#writing = true
      const writers = [...Array(WRITERS).keys()].map(i => this.#write(kafka, i))
      const group = this.#commit(kafka)
      const ackedBefore = this.acked
      await until(() => this.acked > ackedBefore + 50, 'the writers get no acknowledgement')
      const full = this.#ids.filter(() => random.chance(0.7))
      for (const id of full) fill(this.#filler(id))
      await pause(random.between(50, 800))
      if (random.chance(0.6)) {
        for (const id of full) rmSync(this.#filler(id), { force: true })
        const now = this.acked
        // Records that are acknowledged after the disk was full have the same guarantees as before.
        await until(() => this.acked > now + 50, 'no record is acknowledged after the disks have space again')
        await pause(random.between(0, 500))
      }
      await Promise.all(this.#brokers.map(broker => broker.kill()))
      this.#writing = false
      for (const id of full) rmSync(this.#filler(id), { force: true })
      await kafka.close().catch(() => {})
      await Promise.all([...writers, group])
    })
    if (this.#o.harmsIndex) for (const id of this.#ids) if (random.chance(0.7)) this.#harmIndex(id)
    await this.#start()
    return this.#withKafka(kafka => this.#losses(kafka))
  }

  async close(): Promise<void> {
    this.#writing = false
    await Promise.all(this.#brokers.map(broker => broker.kill()))
    for (const unmount of this.#unmounts) unmount()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  // --------------------------------------------------------------------------------------------------------------------------------- load

  async #write(kafka: Kafka, writer: number): Promise<void> {
    const producer = kafka.producer({ acks: -1, deliveryTimeoutMs: 2500 })
    while (this.#writing) {
      const number = ++this.#number
      const key = `${writer}.${number % KEYS_EACH}`
      const value = `${number} ${'x'.repeat(this.#random.integer(3000))}`
      const partition = writer % PARTITIONS
      await Promise.all([
        producer.send({ topic: COMPACTED, partition, key, value }).then(() => this.#newest.set(key, number)),
        producer.send({ topic: PLAIN, partition, value }).then(({ offset }) => this.#plain[partition]!.set(offset, String(number))),
      ]).then(
        () => this.acked++,
        () => this.refused++,
      )
    }
  }

  async #commit(kafka: Kafka): Promise<void> {
    const consumer = kafka.consumer({ groupId: GROUP })
    consumer.assign([{ topic: PLAIN, partition: 0, position: 'latest' }])
    while (this.#writing) {
      const offset = this.#committed + 1
      await consumer.commit([{ topic: PLAIN, partition: 0, offset }]).then(
        () => (this.#committed = offset),
        () => {},
      )
      await pause(2)
    }
  }

  // ------------------------------------------------------------------------------------------------------------------------------ verdict

  async #losses(kafka: Kafka): Promise<string[]> {
    const found: string[] = []
    const newest = new Map<string, number>()
    await readAll(kafka, COMPACTED, ({ key, value }) => void newest.set(String(key), Number.parseInt(String(value), 10)))
    for (const [key, acked] of this.#newest) {
      const there = newest.get(key) ?? -1
      if (there < acked) found.push(`${COMPACTED}: value ${acked} of key ${key} was acknowledged, the newest there is ${there}`)
    }
    const plain = this.#plain.map(() => new Map<number, string>())
    const starts = await readAll(
      kafka,
      PLAIN,
      ({ partition, offset, value }) => void plain[partition]!.set(offset, String(value).split(' ')[0]!),
    )
    for (const [partition, acked] of this.#plain.entries()) {
      for (const [offset, id] of acked) {
        if (offset < starts[partition]!) acked.delete(offset)
        else if (plain[partition]!.get(offset) !== id)
          found.push(
            `${PLAIN}-${partition}: record ${id} was acknowledged at offset ${offset}, where ${plain[partition]!.get(offset) ?? 'nothing'} is`,
          )
      }
    }
    const consumer = kafka.consumer({ groupId: GROUP })
    const [committed] = await consumer.committed([{ topic: PLAIN, partition: 0 }])
    if ((committed?.offset ?? 0) < this.#committed) found.push(`the group committed ${this.#committed}, and has ${committed?.offset}`)
    return found.length > 12 ? [...found.slice(0, 12), `and ${found.length - 12} more`] : found
  }

  // -------------------------------------------------------------------------------------------------------------------------------- nodes

  async #start(): Promise<void> {
    const { nodes } = this.#o
    const voters = this.#ids.map(id => `${id}@127.0.0.1:${this.#ports[nodes + id - 1]}`).join(',')
    const cluster = ['--controller-quorum-voters', voters, '--cluster-secret-file', join(this.#folder, 'secret')]
    const starting = this.#ids.map(id => {
      const own = ['--node-id', String(id), '--port', String(this.#ports[id - 1]), '--data', join(this.#disk(id), 'data')]
      const inside = nodes === 1 ? [] : ['--internal-port', String(this.#ports[nodes + id - 1]), ...cluster]
      return startBroker([...own, ...inside, ...SETTINGS.flatMap(setting => ['-X', setting])], DEADLINE_MS)
    })
    const started = await Promise.allSettled(starting)
    this.#brokers = started.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
    const failed = started.find(result => result.status === 'rejected')
    if (failed !== undefined) throw new Error(`seed ${this.#o.seed}: a node did not start`, { cause: failed.reason })
  }

  #harmIndex(id: number): void {
    const index = join(this.#disk(id), 'data/index')
    const older = join(this.#folder, `index-${id}`)
    const way = this.#random.integer(existsSync(older) ? 3 : 2)
    if (!existsSync(older) || this.#random.chance(0.3)) {
      rmSync(older, { recursive: true, force: true })
      cpSync(index, older, { recursive: true })
    }
    if (way === 0) rmSync(index, { recursive: true })
    else if (way === 1) {
      const files = readdirSync(index).filter(name => /\.(log|ldb)$/.test(name))
      const file = join(index, this.#random.pick(files))
      truncateSync(file, this.#random.integer(statSync(file).size + 1))
    } else {
      rmSync(index, { recursive: true })
      cpSync(older, index, { recursive: true })
    }
  }

  async #withKafka<T>(use: (kafka: Kafka) => Promise<T>): Promise<T> {
    const kafka = new Kafka({ bootstrapServers: this.#ids.map(id => `127.0.0.1:${this.#ports[id - 1]}`).join(',') })
    try {
      return await use(kafka)
    } finally {
      await kafka.close()
    }
  }

  #disk(id: number): string {
    return join(this.#folder, `disk-${id}`)
  }

  #filler(id: number): string {
    return join(this.#disk(id), 'filler')
  }
}

/** @returns the start offsets of the partitions afterwards */
async function readAll(
  kafka: Kafka,
  topic: string,
  see: (record: { partition: number; offset: number; key: Buffer | null; value: Buffer | null }) => void,
): Promise<number[]> {
  const all = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }))
  // Retention may delete the records that would be read next.
  const consumer = kafka.consumer({ autoOffsetReset: 'earliest' })
  consumer.assign(all.map(tp => ({ ...tp, position: 'earliest' as const })))
  const ends = await consumer.endOffsets(all)
  const deadline = performance.now() + DEADLINE_MS
  for (const { partition, offset: end } of ends) {
    while ((await consumer.position({ topic, partition })) < end) {
      if (performance.now() > deadline) throw new Error(`${topic}-${partition} is not delivered up to offset ${end}`)
      for (const record of await consumer.poll({ maxWaitMs: 200 })) see(record)
    }
  }
  await consumer.close()
  const earliest = await kafka.admin().listOffsets(
    all.map(tp => ({ ...tp, spec: 'earliest' as const })),
    { timeoutMs: DEADLINE_MS },
  )
  return earliest.sort((a, b) => a.partition - b.partition).map(({ offset }) => offset)
}

/** Fills the file system completely. */
function fill(path: string): void {
  const file = openSync(path, 'w')
  try {
    for (let size = 1 << 20; size >= 4096; ) {
      try {
        if (writeSync(file, Buffer.alloc(size)) < size) size >>= 2
      } catch {
        size >>= 2
      }
    }
  } finally {
    closeSync(file)
  }
}

export async function until(holds: () => boolean, otherwise: string): Promise<void> {
  const deadline = performance.now() + DEADLINE_MS
  while (!holds()) {
    if (performance.now() > deadline) throw new Error(`${otherwise}, after ${DEADLINE_MS} ms`)
    await pause(5)
  }
}

const pause = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))
