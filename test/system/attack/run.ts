// npm run prove -- attack [--only PART-OF-A-NAME …]: runs attacks against real broker processes, a new one for each kind,
// while a normal client produces and consumes. None of the client's requests may fail and no record may be missing.
// Kinds that begin with login: or TLS: use a listener where clients log in, and so does the normal client.
// Memory: beyond its size after a warm-up, the node may use at most 64 MiB more (the kernel's high-water mark, reset before the attack),
// or the limit that the attack defines.
// Latency: the p99 of the client's acknowledged writes may be at most twice the p99 beside a busy, harmless client.
// It is not compared with an idle broker (that figure is shown too), because any busy neighbour has a cost.
// The comparison is measured right before and after the attack, because the machine has other work too. Below FLOOR_MS only noise decides.
// On a slow machine, harmless producers at full load exceed that limit too. So an attack also passes if it is hardly worse than they are.
// Twice their p99 would be too much room: a node that does not let connections or handshakes take turns stays below that.
// A few stalls of the machine determine the p99 of a few hundred writes. So if the limit is exceeded, the attack is measured again until
// most rounds pass or three have failed, and the median counts. Memory counts in every round.
// The client sends one write at a time, so one long standstill would not show in its p99. No write may take half as long as the attack.
// Attackers and the harmless client run with the lowest priority (nice 19).
// With few cores they would otherwise take CPU time from the broker just by running. All connections are on the loopback interface.

import { fork } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { reportCounts } from '../../../build/counts.ts'
import { certify, makeAuthority } from '../../../src/env/real/tls/authority.ts'
import { Kafka } from '../../../src/index.ts'
import { freePorts } from '../../free-ports.ts'
import { type Broker, startBroker } from '../../harness/broker.ts'
import { ATTACKS, type Got, sleep, TOPIC } from './kinds.ts'
import { MAX_RSS_MIB, type Plan } from './plan.ts'

const MAX_RATIO = 2
const MAX_RATIO_TO_FULL_LOAD = 1.25
const FLOOR_MS = 20
const FULL_LOAD_ROUNDS = 3
const ATTACK_MS = 3000
const HARMLESS_MS = 800
const MOST_FAILED_ROUNDS = 3
const LONGEST_WRITE_MS = ATTACK_MS / 2
const QUIET_MS = 700
/** Time between the end of an attack and the next measurement of memory. */
const AFTER_MS = 1500
const NICE = 19

const attacker = fileURLToPath(new URL('./attacker.js', import.meta.url))

/** A broker with listeners of three kinds. */
interface Target extends Broker {
  /** Addresses of the listeners. The first one is for harmless clients. */
  readonly at: Readonly<Record<'plain' | 'login' | 'tls', string>>
}

const authority = makeAuthority({ name: 'attack', now: Date.now(), days: 1 })
const sasl = { mechanism: 'scram-sha-256', username: 'alice', password: 'secret' } as const

async function startTarget(folder: string): Promise<Target> {
  const { key, cert } = certify(authority, { name: 'node', names: ['127.0.0.1'], now: Date.now(), days: 1 })
  const store = `${folder}.pem`
  writeFileSync(store, key + cert)
  const [plain, login, tls] = (await freePorts(3)).map(port => `127.0.0.1:${port}`) as [string, string, string]
  const settings = [`listeners=PLAINTEXT://${plain},SASL_PLAINTEXT://${login},SASL_SSL://${tls}`, `ssl.keystore.location=${store}`]
  const broker = await startBroker(['--data', folder, '--user', 'alice:secret', ...settings.flatMap(setting => ['-X', setting])])
  return { ...broker, at: { plain, login, tls } }
}

function attack(name: string, address: string, forMs: number): Promise<Got> {
  return new Promise((resolve, reject) => {
    const child = fork(attacker, [name, address, String(forMs)], { stdio: 'inherit' })
    setPriority(child.pid!, NICE)
    child.on('message', got => resolve(got as Got))
    child.on('exit', code => reject(new Error(`the attacker ended with code ${code}`)))
  })
}

/** The normal client: produces a number every 5 ms and reads it back. The numbers must arrive in order and without gaps. */
class Bystander {
  readonly failures: string[] = []
  sent = 0
  read = 0
  #latencies: number[] = []
  /** When the write under way began. */
  #writingSince: number | undefined
  #stopped = false
  readonly #kafka: Kafka

  /** @param listener  the attacked one. The client logs in if others have to */
  constructor({ at }: Target, listener: keyof Target['at']) {
    const login = listener === 'plain' ? {} : listener === 'login' ? { sasl } : { sasl, tls: { ca: authority.cert } }
    this.#kafka = new Kafka({ bootstrapServers: at[listener], ...login })
  }

  async start(): Promise<() => Promise<void>> {
    await this.#kafka.admin().createTopics([{ name: TOPIC, numPartitions: 4 }])
    const ended = Promise.all([this.#produce(), this.#consume()])
    return async () => {
      this.#stopped = true
      await ended
      await this.#kafka.close()
    }
  }

  /** Returns the latencies since the last call, in ascending order. A write that is still under way counts with its time so far. */
  latencies(): number[] {
    if (this.#writingSince !== undefined) this.#latencies.push(performance.now() - this.#writingSince)
    const sorted = this.#latencies.sort((a, b) => a - b)
    this.#latencies = []
    return sorted
  }

  async #produce(): Promise<void> {
    const producer = this.#kafka.producer({ lingerMs: 0 })
    while (!this.#stopped) {
      const at = performance.now()
      this.#writingSince = at
      await producer
        .send({ topic: TOPIC, partition: 3, value: String(this.sent) })
        .then(() => this.sent++)
        .catch(error => this.failures.push(`produce: ${error}`))
      this.#latencies.push(performance.now() - at)
      this.#writingSince = undefined
      await sleep(5)
    }
  }

  async #consume(): Promise<void> {
    const consumer = this.#kafka.consumer()
    await consumer.assign([{ topic: TOPIC, partition: 3, position: 'earliest' }])
    while (!this.#stopped || this.read < this.sent) {
      for (const { value } of await consumer.poll({ maxWaitMs: 500 })) {
        if (Number(value) !== this.read) this.failures.push(`record ${value} came where ${this.read} was due`)
        this.read++
      }
    }
  }
}

class Memory {
  readonly #pid: number

  constructor(pid: number) {
    this.#pid = pid
  }

  get rss(): number {
    return this.#mib('VmRSS')
  }

  /** Highest value since `forget`. */
  get peak(): number {
    return this.#mib('VmHWM')
  }

  forget(): void {
    writeFileSync(`/proc/${this.#pid}/clear_refs`, '5')
  }

  #mib(name: string): number {
    const status = readFileSync(`/proc/${this.#pid}/status`, 'utf8')
    return Math.round(Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1] ?? 0) / 1024)
  }
}

const p99 = (sorted: readonly number[]) => sorted[Math.floor(sorted.length * 0.99)] ?? 0
const ascending = (numbers: readonly number[]) => [...numbers].sort((a, b) => a - b)

const lost = { sent: 0, missing: 0 }
const failures: string[] = []

const print = (name: string, ...columns: (string | number)[]) =>
  process.stdout.write(`${name.padEnd(40)}${columns.map(column => String(column).padStart(9)).join('')}\n`)

async function besideHarmless(neighbour: string, broker: Target, bystander: Bystander): Promise<number[]> {
  bystander.latencies()
  await attack(neighbour, broker.at.plain, HARMLESS_MS)
  return bystander.latencies()
}

/** The p99 beside harmless producers that keep the node's thread busy. They get their own broker, because they take memory. */
async function p99AtFullLoad(): Promise<number> {
  const broker = await startTarget(mkdtempSync(join(folder, 'full-load-')))
  try {
    const bystander = new Bystander(broker, 'plain')
    const stop = await bystander.start()
    const rounds: number[] = []
    while (rounds.length < FULL_LOAD_ROUNDS) {
      bystander.latencies()
      await attack('full load', broker.at.plain, ATTACK_MS)
      rounds.push(p99(bystander.latencies()))
    }
    await stop()
    failures.push(...bystander.failures.map(failure => `full load: ${failure}`))
    return ascending(rounds)[Math.floor(rounds.length / 2)]!
  } finally {
    await broker.stop()
  }
}

interface Round {
  readonly got: Got
  readonly latencies: readonly number[]
  /** p99 beside a harmless client, right before and after the attack. */
  readonly besideMs: number
  /** The highest p99 that passes. */
  readonly limitMs: number
  readonly longestMs: number
}

/** Above 1 if the round exceeds a limit. */
const excessOf = ({ latencies, limitMs, longestMs }: Round): number => Math.max(p99(latencies) / limitMs, longestMs / LONGEST_WRITE_MS)

function isDecided(rounds: readonly Round[]): boolean {
  const failedCount = rounds.filter(round => excessOf(round) > 1).length
  return failedCount === MOST_FAILED_ROUNDS || failedCount < rounds.length / 2
}

async function measure(name: string, plan: Plan, broker: Target, bystander: Bystander): Promise<Round> {
  const neighbour = plan.writes ? 'a busy writer' : 'a busy client'
  const before = await besideHarmless(neighbour, broker, bystander)
  const got = await attack(name, broker.at[plan.at ?? 'plain'], ATTACK_MS)
  const latencies = bystander.latencies()
  await sleep(AFTER_MS)
  const after = await besideHarmless(neighbour, broker, bystander)
  const besideMs = p99(ascending([...before, ...after]))
  let limitMs = MAX_RATIO * Math.max(FLOOR_MS, besideMs)
  if (p99(latencies) > limitMs) limitMs = Math.max(limitMs, MAX_RATIO_TO_FULL_LOAD * (await p99AtFullLoad()))
  return { got, latencies, besideMs, limitMs, longestMs: latencies.at(-1) ?? 0 }
}

async function judge(name: string, broker: Target): Promise<void> {
  // Making a plan can take a second, which the client in this process would measure as the node's.
  const plan = ATTACKS[name]!()
  const bystander = new Bystander(broker, plan.at ?? 'plain')
  const stop = await bystander.start()
  for (const neighbour of ['a busy client', 'a busy writer']) await besideHarmless(neighbour, broker, bystander)
  await sleep(QUIET_MS)
  const quiet = bystander.latencies()
  const memory = new Memory(broker.pid)
  const before = memory.rss
  memory.forget()
  const rounds = [await measure(name, plan, broker, bystander)]
  while (!isDecided(rounds)) rounds.push(await measure(name, plan, broker, bystander))
  const more = memory.peak - before
  const left = memory.rss - before
  await stop()
  const { got, latencies, besideMs, limitMs, longestMs } = [...rounds].sort((a, b) => excessOf(a) - excessOf(b))[
    Math.floor(rounds.length / 2)
  ]!
  const { mayTakeMib = MAX_RSS_MIB } = plan
  const times = [p99(quiet), besideMs, p99(latencies), limitMs, longestMs].map(ms => ms.toFixed(1))
  const sent = `${Math.round(got.sentBytes / 2 ** 20)} MiB`
  const columns = [got.answers, got.closed, sent, before, `+${more}`, `+${left}`, ...times, rounds.length]
  print(name, ...columns)
  reportCounts({ attacks: 1, retried: rounds.length > 1 ? 1 : 0 })
  if (more > mayTakeMib) failures.push(`${name}: the node took ${more} MiB more`)
  if (p99(latencies) > limitMs) failures.push(`${name}: the p99 of another client was above ${limitMs.toFixed(1)} ms`)
  if (longestMs > LONGEST_WRITE_MS) failures.push(`${name}: a write of another client took ${longestMs.toFixed(0)} ms`)
  if (bystander.sent !== bystander.read) failures.push(`${name}: ${bystander.sent} sent, ${bystander.read} read`)
  lost.sent += bystander.sent
  lost.missing += bystander.sent - bystander.read
  failures.push(...bystander.failures.map(failure => `${name}: ${failure}`))
}

const wanted = process.argv.slice(2).filter(word => word !== '--only')
const names = Object.keys(ATTACKS).filter(name => wanted.length === 0 || wanted.some(part => name.includes(part)))
if (names.length === 0) throw new Error(`no kind of attack has ${wanted.join(' or ')} in its name`)
const folder = mkdtempSync(join(tmpdir(), 'ottla-attack-'))
print('', 'answers', 'closed', 'sent', 'RSS MiB', 'peak', 'after', 'quiet ms', 'busy', 'p99', 'limit', 'longest', 'rounds')
for (const [i, name] of names.entries()) {
  const broker = await startTarget(join(folder, String(i)))
  try {
    await judge(name, broker)
  } catch (error) {
    failures.push(`${name}: ${(error as Error).message}\n${broker.log().slice(-2000)}`)
  } finally {
    const code = await broker.stop()
    if (code !== 0) failures.push(`${name}: the broker ended with code ${code}: ${broker.log().slice(-2000)}`)
    rmSync(join(folder, String(i)), { recursive: true, force: true })
  }
}
rmSync(folder, { recursive: true, force: true })
process.stdout.write(`${names.length} attacks; another client wrote ${lost.sent} records meanwhile, ${lost.missing} are missing\n`)
for (const failure of failures) process.stdout.write(`${failure}\n`)
process.stdout.write(failures.length === 0 ? 'passed\n' : `${failures.length} failed\n`)
process.exit(failures.length === 0 ? 0 : 1)
