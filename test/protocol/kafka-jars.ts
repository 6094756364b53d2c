// Jars of Apache Kafka for the tests of the protocol. They are fetched from Maven Central once, with nothing but Node, and are used only
// if their checksums are right. Behind a proxy curl fetches them, and behind a mirror Maven does, with the user's settings.
// MVNW_REPOURL, the variable of Maven's wrapper, names a mirror for a machine without Maven.
import { createHash, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { cacheDirectory, type Missing } from '../harness/install.ts'
import { run } from '../harness/process.ts'

export const KAFKA_VERSION = '4.4.0'

export interface Jar {
  /** group:name:version */
  readonly artifact: string
  readonly sha256: string
}

const ofKafka = (name: string, sha256: string): Jar => ({ artifact: `org.apache.kafka:${name}:${KAFKA_VERSION}`, sha256 })

/** The jars that have the definitions of Kafka's messages and records (common/message/*.json), and the classes generated from them. */
export const KAFKA_JARS: readonly Jar[] = [
  ofKafka('kafka-clients', '1ab07317eb6633241392449d329dbdc5d9251e6ffc4926860f42dd966e88bdf9'),
  ofKafka('kafka-raft', '687f278ce5d82b7f53644643e21e1a7452530f202826108990f0fe4f3d334d4f'),
  ofKafka('kafka-group-coordinator', '3fc830ace54f6a13f9f536bc0564bf39a68797365a4c4b194bd7db4fb893b2bc'),
  ofKafka('kafka-transaction-coordinator', '1d5324d59776d6b7f324cfdc87647b1e88f9823332201c0324e7ae9f210d915d'),
  ofKafka('kafka-share-coordinator', '6969a7961ca98d37a039bbe0af0fe761d6b0dd07ca9666802f47821167afbb6e'),
]

const TIMEOUT_MS = 60_000

/** @returns the paths of the jars, or the reason why one of them cannot be had */
export async function fetchJars(jars: readonly Jar[]): Promise<string[] | Missing> {
  try {
    const paths: string[] = []
    for (const jar of jars) paths.push(await cached(jar))
    return paths
  } catch (error) {
    return { missing: (error as Error).message }
  }
}

async function cached({ artifact, sha256 }: Jar): Promise<string> {
  const [group, name, version] = artifact.split(':') as [string, string, string]
  const file = `${name}-${version}.jar`
  const folder = join(cacheDirectory(), 'jars')
  const path = join(folder, file)
  const isRight = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex') === sha256
  if (existsSync(path) && isRight(readFileSync(path))) return path

  const repository = (process.env['MVNW_REPOURL'] || 'https://repo.maven.apache.org/maven2').replace(/\/+$/, '')
  const url = `${repository}/${group.replaceAll('.', '/')}/${name}/${version}/${file}`
  const hasProxy = Boolean(process.env['https_proxy'] || process.env['HTTPS_PROXY'])
  const failures: string[] = []
  for (const [way, get] of [
    hasProxy ? (['curl', () => byCurl(url)] as const) : (['download', () => download(url)] as const),
    ['Maven', () => byMaven(artifact, file)] as const,
  ]) {
    const got = await get().catch((error: Error) => error)
    if (got instanceof Error || !isRight(got)) {
      failures.push(`${way}: ${got instanceof Error ? reasonOf(got) : 'wrong checksum'}`)
      continue
    }
    // Another test file may fetch the same jar at the same time.
    const unfinished = `${path}.${randomUUID()}`
    mkdirSync(folder, { recursive: true })
    writeFileSync(unfinished, got)
    renameSync(unfinished, path)
    return path
  }
  throw new Error(`${file} could not be fetched; ${failures.join('; ')}`)
}

function reasonOf(error: Error): string {
  const code = (error.cause as NodeJS.ErrnoException | undefined)?.code
  return code === 'ENOENT' ? 'not installed' : (code ?? error.message.slice(0, 80))
}

async function download(url: string): Promise<Buffer> {
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) })
  if (!response.ok) throw new Error(`status ${response.status}`)
  return Buffer.from(await response.arrayBuffer())
}

/** Node's own `fetch` does not read the variables that name a proxy. */
async function byCurl(url: string): Promise<Buffer> {
  return (await run('curl', ['--fail', '--silent', '--show-error', '--location', url], { timeoutMs: TIMEOUT_MS })).stdout
}

async function byMaven(artifact: string, file: string): Promise<Buffer> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-jar-'))
  try {
    const args = ['-q', '-B', 'dependency:copy', `-Dartifact=${artifact}`, `-DoutputDirectory=${folder}`]
    const { code } = await run('mvn', args, { cwd: folder, timeoutMs: TIMEOUT_MS, expect: 'any' })
    if (code !== 0) throw new Error(`exit code ${code}`)
    return readFileSync(join(folder, file))
  } finally {
    rmSync(folder, { recursive: true })
  }
}
