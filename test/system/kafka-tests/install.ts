// Downloads Kafka's jars and compiles the shim. Both are cached under a hash of their sources.
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { cacheDirectory } from '../../harness/install.ts'
import { run } from '../../harness/process.ts'
import { FOLDER } from './lists.ts'

export type Target = 'ottla' | 'kafka'

/** Tests are short, so the optimizing compiler and a parallel collector would cost more than they save. */
export const CHEAP_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']

/** @returns the class path for tests on the target */
export async function install(target: Target): Promise<string> {
  const timeoutMs = 600_000
  const pom = join(FOLDER, 'pom.xml')
  const libs = await cached('jars', [pom], async out => {
    const env = { MAVEN_OPTS: CHEAP_JVM.join(' ') }
    await run('mvn', ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${out}`], { timeoutMs, env })
  })
  const jars = join(libs, '*')
  const sources = readdirSync(join(FOLDER, 'shim')).map(name => join(FOLDER, 'shim', name))
  const shim = await cached('shim', [pom, ...sources], async out => {
    const flags = [...CHEAP_JVM.map(flag => `-J${flag}`), '-proc:none', '--release', '25', '-Xlint:all,-path,-classfile', '-Werror']
    await run('javac', [...flags, '-cp', jars, '-d', out, ...sources], { timeoutMs })
    await run('java', [...CHEAP_JVM, '-cp', [out, jars].join(delimiter), 'shim.Patches', out], { timeoutMs })
  })
  return [...(target === 'ottla' ? [join(shim, 'ottla')] : []), join(shim, 'both'), shim, jars].join(delimiter)
}

async function cached(name: string, sources: readonly string[], make: (folder: string) => Promise<void>): Promise<string> {
  const hash = createHash('sha256')
  for (const file of sources) hash.update(readFileSync(file))
  const folder = join(cacheDirectory(), 'kafka-tests', `${name}-${hash.digest('hex').slice(0, 12)}`)
  if (existsSync(folder)) return folder
  const unfinished = `${folder}.${process.pid}`
  mkdirSync(unfinished, { recursive: true })
  try {
    await make(unfinished)
    if (!existsSync(folder)) renameSync(unfinished, folder)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return folder
}
