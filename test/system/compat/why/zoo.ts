// node dist/test/system/compat/why/zoo.js HOST:PORT: runs healthy Java programs on a cluster for ten minutes, and then breaks them all.
// The console must not warn of a healthy one, and must tell each trouble in time. Each new sentence is printed, for a person to judge.
// It needs Java 17 and Maven, takes 17 minutes, and leaves its topics and groups, whose names have `zoo-` in them.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { ROOT } from '../../../../build/root.ts'
import { Kafka } from '../../../../src/index.ts'
import type { ClusterStatus, GroupRow } from '../../../../src/products/console/http/answers.ts'
import { CLI } from '../../../harness/broker.ts'
import { run } from '../../../harness/process.ts'

interface Program {
  /** True: it is broken by SIGKILL. Otherwise see Zoo.java. */
  readonly isKilled?: boolean
  /** Its topic gets records in the seconds for which this is true. Default: always. */
  readonly isFed?: (second: number) => boolean
  /** Two of its commit intervals, or 30 s. */
  readonly saidWithinSeconds: number
}

const [HEALTHY_SECONDS, BROKEN_SECONDS, MAX_POLL_SECONDS] = [600, 350, 300]
const PROGRAMS: Readonly<Record<string, Program>> = {
  'zoo-connect': { isKilled: true, saidWithinSeconds: 120 },
  'zoo-assigner': { isKilled: true, saidWithinSeconds: 120 },
  'zoo-defaults': { isKilled: true, saidWithinSeconds: 30 },
  'zoo-streams': { saidWithinSeconds: 60 },
  'zoo-exactly-once': { saidWithinSeconds: 30 },
  'zoo-spring': { saidWithinSeconds: 30 },
  'zoo-new-protocol': { saidWithinSeconds: 30 },
  'zoo-share': { saidWithinSeconds: 30 },
  'zoo-rolling': { saidWithinSeconds: 30 },
  'zoo-slow': { isFed: second => second % 40 === 0, saidWithinSeconds: 60 },
  'zoo-bursts': { isFed: second => second % 150 < 10, saidWithinSeconds: 30 },
  'zoo-job': { isFed: second => second < 10 || second >= HEALTHY_SECONDS, saidWithinSeconds: 30 },
}
const TROUBLE = /has committed nothing|finished no record|is stalled|has no member for|has rebalanced/
const BLAME = /takes too long|stuck on a record|another program/
const PROJECT = join(ROOT, 'test/system/compat/why/zoo')
const JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx256m', '-cp', `target/classes${delimiter}target/libs/*`, 'zoo.Zoo']

const [bootstrap] = process.argv.slice(2)
if (bootstrap === undefined) throw new Error('give the address of a broker: HOST:PORT')
await run('mvn', ['--batch-mode', '--quiet', 'compile'], { cwd: PROJECT, timeoutMs: 600_000 })

const folder = mkdtempSync(join(tmpdir(), 'ottla-zoo-'))
const children: ChildProcess[] = []
process.on('SIGINT', () => process.exit(130))
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(folder, { recursive: true, force: true })
})

const names = Object.keys(PROGRAMS)
const kafka = new Kafka({ bootstrapServers: bootstrap })
const producer = kafka.producer()
await kafka.admin().createTopics([...names, 'zoo-payments', 'zoo-output'].map(name => ({ name, numPartitions: 3 })))
const server = start(process.execPath, [CLI, 'console', '-b', bootstrap, '--port', '0', '--json'])
const [ready] = (await once(createInterface({ input: server.stdout! }), 'line')) as [string]
const url = /http:[^"]+/.exec(ready)![0]
console.log(`The console is at ${url}`)
const [killed, living] = [true, false].map(isKilled => {
  const own = names.filter(name => (PROGRAMS[name]!.isKilled ?? false) === isKilled)
  const child = start('java', [...JAVA, bootstrap, folder, ...own])
  child.stdout!.pipe(process.stderr)
  return child
}) as [ChildProcess, ChildProcess]

const lastLines = new Map<string, string>()
const saidAfter = new Map<string, number>()
const warnedAfter = new Map<string, number>()
const blamedAfter = new Map<string, number>()
let [polls, warnings] = [0, 0]
while ((await groups()).length < names.length - 1) await sleep(1000)
const startMs = performance.now()
const elapsed = () => Math.floor((performance.now() - startMs) / 1000)
await Promise.all([feed(), watch()])

console.log(`\n${polls} polls of healthy programs, ${warnings} with a warning`)
const results = names.map(name => ({
  name,
  ...PROGRAMS[name]!,
  said: saidAfter.get(name),
  warned: warnedAfter.get(name),
  blamed: blamedAfter.get(name),
}))
console.table(results, ['name', 'saidWithinSeconds', 'said', 'warned', 'blamed'])
const isInTime = results.every(({ said, saidWithinSeconds }) => said !== undefined && said <= saidWithinSeconds)
const isPatient = [...blamedAfter.values()].every(seconds => seconds >= MAX_POLL_SECONDS)
process.exit(warnings === 0 && isInTime && isPatient ? 0 : 1)

async function feed(): Promise<void> {
  for (let second = 0; second < HEALTHY_SECONDS + BROKEN_SECONDS; second++) {
    await sleep(Math.max(0, startMs + second * 1000 - performance.now()))
    if (second === HEALTHY_SECONDS) {
      killed.kill('SIGKILL')
      living.stdin!.write('\n')
    }
    const topics = [...names.filter(name => PROGRAMS[name]!.isFed?.(second) ?? true), 'zoo-payments']
    // The bursts are records of yesterday, as when a table is loaded again.
    const timestampOf = (topic: string) => Date.now() - (topic === 'zoo-bursts' ? 86_400_000 : 0)
    await producer.sendBatch(topics.map(topic => ({ topic, partition: second % 3, value: 'x', timestamp: timestampOf(topic) })))
  }
}

async function watch(): Promise<void> {
  for (; elapsed() < HEALTHY_SECONDS + BROKEN_SECONDS; await sleep(1000 - ((performance.now() - startMs) % 1000))) {
    const [rows, { concerns, events }] = await Promise.all([groups(), get<ClusterStatus>('cluster/status')])
    const brokenFor = elapsed() - HEALTHY_SECONDS
    for (const { groupId, severity, sentence } of rows) {
      const name = groupId.replace(/^connect-/, '')
      printIfNew(groupId, `${severity}: ${sentence}`)
      if (brokenFor >= 0 && TROUBLE.test(sentence) && !saidAfter.has(name)) saidAfter.set(name, brokenFor)
      if (brokenFor >= 0 && severity !== 'ok' && !warnedAfter.has(name)) warnedAfter.set(name, brokenFor)
      if (BLAME.test(sentence) && !blamedAfter.has(name)) blamedAfter.set(name, brokenFor)
    }
    for (const { id, sentence } of concerns) printIfNew(`concern ${id}`, `concern: ${sentence}`)
    for (const { id, severity, sentence } of events.toReversed()) printIfNew(`event ${id}`, `event, ${severity}: ${sentence}`)
    if (brokenFor >= 0) continue
    polls++
    if (rows.some(({ severity }) => severity !== 'ok') || concerns.some(({ isAdvice }) => !isAdvice)) warnings++
  }
}

/** A line that differs from the last one only in its numbers is not new. */
function printIfNew(subject: string, line: string): void {
  const shape = line.replace(/\d+|s\b/g, '')
  if (lastLines.get(subject) !== shape) console.log(`${elapsed()} s  ${line}`)
  lastLines.set(subject, shape)
}

async function groups(): Promise<GroupRow[]> {
  return [...(await get<{ rows: GroupRow[] }>('group/list?search=zoo-')).rows]
}

async function get<T>(route: string): Promise<T> {
  return (await (await fetch(new URL(`/api/${route}`, url))).json()) as T
}

function start(command: string, args: readonly string[]): ChildProcess {
  children.push(spawn(command, args, { cwd: PROJECT, stdio: ['pipe', 'pipe', 'inherit'] }))
  return children.at(-1)!
}
