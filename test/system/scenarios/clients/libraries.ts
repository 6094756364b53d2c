// The client libraries of the matrix, and the timeouts with which each one runs.
import { join } from 'node:path'
import { built, ROOT } from '../../../../build/root.ts'
import { cacheDirectory, compileJava, goPrograms, KAFKA_JVM, kafkaJars, npmPackages, pythonPackages } from '../../../harness/install.ts'
import type { Command } from '../../../harness/process.ts'
import type { ShortTimeouts } from './programs/protocol.ts'

export interface Library {
  /** For the manual. */
  readonly title: string
  /** Installs the library in the cache, if it is not there. @returns the command of its program */
  install(): Promise<Command>
  /** Its default timeouts for a request that gets no response, and for a group's session. */
  readonly defaults: { readonly requestMs: number; readonly sessionMs: number }
  /** True if it has neither idempotence nor transactions. */
  readonly isAtLeastOnce?: true
  /** True if a producer must have the outcome of one `send` before the next one. */
  readonly sendsInTurn?: true
  /** True if its program can connect with TLS and SASL. */
  readonly logsIn?: true
}

export const PROFILES = ['default', 'short'] as const
export type Profile = (typeof PROFILES)[number]

/** The session is the shortest that brokers allow by default. */
export const SHORT: ShortTimeouts = { requestMs: 2000, deliveryMs: 3000, sessionMs: 6000, heartbeatMs: 1000, transactionMs: 10_000 }

const PROGRAMS = join(ROOT, 'test/system/scenarios/clients/programs')
const seconds = (request: number, session: number) => ({ requestMs: request * 1000, sessionMs: session * 1000 })

export const LIBRARIES = {
  'java-3.8': { title: 'Java 3.8.1', install: () => java('3.8.1'), defaults: seconds(30, 45) },
  'java-4.4': { title: 'Java 4.4.0', install: () => java('4.4.0'), defaults: seconds(30, 45) },
  librdkafka: { title: 'librdkafka (confluent-kafka 2.16.2)', install: () => python('with_librdkafka.py'), defaults: seconds(60, 45) },
  kafkajs: {
    title: 'kafkajs 2.2.4',
    install: async () => node('kafkajs', await packages(), 'kafkajs'),
    defaults: seconds(30, 30),
    sendsInTurn: true,
  },
  platformatic: { title: '@platformatic/kafka 2.15.0', install: platformatic, defaults: seconds(30, 60), sendsInTurn: true },
  'franz-go-1.21': { title: 'franz-go 1.21.5', install: () => go('franz', 'older'), defaults: seconds(20, 45) },
  'franz-go': { title: 'franz-go 1.22.5', install: () => go('franz'), defaults: seconds(20, 45), logsIn: true },
  sarama: { title: 'Sarama 1.62.0', install: () => go('sarama'), defaults: seconds(30, 10), logsIn: true },
  // Its writer learns of a new leader only from the metadata that it fetches every 6 s.
  'kafka-go': {
    title: 'kafka-go 0.4.51',
    install: () => go('kafkago'),
    defaults: seconds(10 + 6, 30),
    isAtLeastOnce: true,
    sendsInTurn: true,
  },
  'kafka-python': { title: 'kafka-python 3.0.13', install: () => python('with_kafka_python.py'), defaults: seconds(30, 45), logsIn: true },
  aiokafka: { title: 'aiokafka 0.15.0', install: () => python('with_aiokafka.py'), defaults: seconds(40, 10) },
  ottla: { title: "Ottla's client", install: async () => node('ottla'), defaults: seconds(30, 45) },
  'ottla-kafkajs': { title: '`ottla/kafkajs`', install: async () => node('kafkajs', ROOT, 'ottla/kafkajs'), defaults: seconds(30, 30) },
} satisfies Record<string, Library>

export type LibraryName = keyof typeof LIBRARIES

async function java(version: string): Promise<Command> {
  const jars = join(await kafkaJars(cacheDirectory(), version, true), '*')
  const classes = await compileJava(join(PROGRAMS, 'JavaAgent.java'), jars)
  const small = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
  const logging = `-Dlog4j2.configurationFile=${join(ROOT, 'test/harness/log4j2.properties')}`
  return { command: 'java', args: [...small, ...KAFKA_JVM, logging, '-cp', `${classes}:${jars}`, 'JavaAgent'] }
}

async function python(program: string): Promise<Command> {
  const sources = join(PROGRAMS, 'python')
  return { command: await pythonPackages(sources, join(cacheDirectory(), 'clients-python'), true), args: ['-B', join(sources, program)] }
}

/** @param module  the name of a file like go.mod */
async function go(program: string, module = 'go'): Promise<Command> {
  const folder = join(cacheDirectory(), `clients-${module}-${program}`)
  await goPrograms(join(PROGRAMS, 'go'), folder, true, [`-modfile=${module}.mod`, `./${program}`])
  return { command: join(folder, program), args: [] }
}

function node(program: string, ...library: string[]): Command {
  return { command: process.execPath, args: [built(`test/system/scenarios/clients/programs/node/${program}.js`), ...library] }
}

async function platformatic(): Promise<Command> {
  return node('platformatic', await packages(), '@platformatic/kafka')
}

async function packages(): Promise<string> {
  const folder = join(cacheDirectory(), 'npm')
  await npmPackages(join(ROOT, 'test/system/compat'), folder, true)
  return folder
}
