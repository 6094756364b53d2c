// Measures the processor time of an open page of the console with 5,000 topics and 2,000 groups, and the age of its rows.
// It asks as the browser program does: each address again, a pause after its answer.
import type { GroupList, TopicList } from '../../src/console/http/contract.ts'
import { Kafka } from '../../src/index.ts'
import type { Bench } from '../bench.ts'
import { cpuSeconds, type Peer, pause, startOttla } from '../peers.ts'

const COUNTS = { topics: 5000, groups: 2000 }
const AT_ONCE = 250
/** OFTEN_MS of the browser program. */
const ASK_EVERY_MS = 500
/** Longer than the time in which all topics and groups are looked at once. */
const MEASURE_MS = 30_000
const SETTLE_MS = 5000
const LARGEST_PAGE = 1000

/** The head of each page asks for this. */
const HEAD = 'cluster/status?brief=true'

interface Asked {
  /** The slowest answer. */
  readonly answerMs: number
  /** The age of the oldest row at the moment when the next answer replaces it. */
  readonly ageMs: number
}

export async function benchConsole(bench: Bench): Promise<void> {
  const peer = await startOttla()
  const add = (id: string, value: number) => bench.results.add(`console.${id}`, 'ottla', value)
  try {
    await fill(peer, bench.quick ? 0.1 : 1)
    await pause(SETTLE_MS)
    const [idle] = await withCpu(peer, () => pause(SETTLE_MS))
    bench.say(`without a page: ${idle.toFixed(1)} % of a core`)
    const open = (list: string, forMs = MEASURE_MS) =>
      withCpu(peer, () => Promise.all([keepAsking(peer, `${list}/list`, forMs), keepAsking(peer, HEAD, forMs)]))
    const [opening, [first]] = await open('topic')
    add('first.time', first.answerMs)
    add('first.cpu', opening - idle)
    for (const list of ['topic', 'group']) {
      // Not counted: the rows of a page that has just been opened may be 30 s old.
      await open(list, SETTLE_MS)
      const [percent, [{ answerMs, ageMs }]] = await open(list)
      add(`${list}s.cpu`, percent - idle)
      add(`${list}s.time`, answerMs)
      add(`${list}s.age`, ageMs)
    }
    add('rest.age', await oldestRowMs(peer))
  } finally {
    await peer.stop()
  }
}

/** Each topic has one partition. Each group has a topic with two records, and no member. Every tenth group is behind. */
async function fill(peer: Peer, share: number): Promise<void> {
  const kafka = new Kafka({ bootstrapServers: peer.bootstrap, requestTimeoutMs: 120_000 })
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  for (const numbers of batchesOf(COUNTS.topics * share))
    await admin.createTopics(
      numbers.map(i => ({ name: `topic-${i}`, numPartitions: 1 })),
      { timeoutMs: 120_000 },
    )
  const read = async (i: number) => {
    const topic = `topic-${i}`
    await Promise.all(['one', 'two'].map(value => producer.send({ topic, value })))
    await admin.alterGroupOffsets(`group-${i}`, [{ topic, partition: 0, offset: i % 10 === 0 ? 1 : 2 }])
  }
  for (const numbers of batchesOf(COUNTS.groups * share)) await Promise.all(numbers.map(read))
  await kafka.close()
}

function batchesOf(count: number): number[][] {
  const numbers = Array.from({ length: count }, (_, i) => i)
  return numbers.filter(i => i % AT_ONCE === 0).map(i => numbers.slice(i, i + AT_ONCE))
}

/** Returns the percent of a core that the process takes during the work, and the result. */
async function withCpu<T>({ pid }: Peer, work: () => Promise<T>): Promise<[number, T]> {
  const [seconds, startedMs] = [cpuSeconds(pid), performance.now()]
  const result = await work()
  return [((cpuSeconds(pid) - seconds) / ((performance.now() - startedMs) / 1000)) * 100, result]
}

async function keepAsking(peer: Peer, address: string, forMs: number): Promise<Asked> {
  let [answerMs, ageMs, shownAt] = [0, 0, Date.now()]
  for (const endAt = Date.now() + forMs; Date.now() < endAt; await pause(ASK_EVERY_MS)) {
    const askedAt = Date.now()
    const updatedAt = await oldestUpdate(peer, address)
    answerMs = Math.max(answerMs, Date.now() - askedAt)
    ageMs = Math.max(ageMs, Date.now() - shownAt)
    shownAt = updatedAt
  }
  return { answerMs, ageMs }
}

/** Asks for all pages of both lists at once, before their rows are looked at again. */
async function oldestRowMs(peer: Peer): Promise<number> {
  const pages = (list: string, count: number) =>
    Array.from({ length: count / LARGEST_PAGE }, (_, i) => `${list}/list?limit=${LARGEST_PAGE}&offset=${i * LARGEST_PAGE}`)
  const addresses = [...pages('topic', COUNTS.topics), ...pages('group', COUNTS.groups)]
  return Date.now() - Math.min(...(await Promise.all(addresses.map(address => oldestUpdate(peer, address)))))
}

async function oldestUpdate(peer: Peer, address: string): Promise<number> {
  const response = await fetch(`${peer.console}/api/${address}`)
  if (!response.ok) throw new Error(`${address}: ${await response.text()}`)
  const { rows = [], builtAt } = (await response.json()) as TopicList | GroupList
  return Math.min(builtAt, ...rows.map(({ updatedAt }) => updatedAt ?? 0))
}
