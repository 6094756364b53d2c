// Installs the clients into a cache directory, through the normal clients of their registries: kcat from Debian, the Node clients from npm,
// Apache Kafka's tools from Maven, franz-go and sarama through the Go module proxy, kafka-python from PyPI.
// If something cannot be installed, the reason is reported and the client counts as not run.
import { createHash } from 'node:crypto'
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { lastLines, type RunOptions, run } from './process.ts'

export const JAVA_VERSIONS = ['4.4.0', '4.3.1', '3.9.2'] as const
/**
 * Options of `java` for every program with Kafka's jars. Their codecs load native code and use `sun.misc.Unsafe`, and the warnings about
 * that would hide a tool's own errors. Without the encodings, a tool prints `?` for "ü" in the locale C.
 */
export const KAFKA_JVM = [
  '--enable-native-access=ALL-UNNAMED',
  '--sun-misc-unsafe-memory-access=allow',
  '-Dstdout.encoding=UTF-8',
  '-Dstderr.encoding=UTF-8',
]
/** The version that also runs Kafka Connect with its file connectors. */
export const CONNECT_VERSION = '4.3.1'
/** Jars for a version besides Kafka's tools. The word count of Kafka Streams runs with a newer release than its own. */
const APPLICATIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  [JAVA_VERSIONS[0]]: { 'kafka-streams': JAVA_VERSIONS[0], 'kafka-streams-examples': '4.3.1' },
  [CONNECT_VERSION]: { 'connect-file': CONNECT_VERSION },
}

/** For each client its directory or binary, or the reason why it is missing. */
export interface Installed {
  /** Directory that contains node_modules. */
  readonly packages: string
  readonly npm: 'installed' | Missing
  /** State of librdkafka's binding, which has to be compiled. */
  readonly binding: 'installed' | Missing
  readonly jars: ReadonlyMap<string, string | Missing>
  /** Directory with the programs of the Go clients. */
  readonly go: string | Missing
  /** Path of the Python that has kafka-python. */
  readonly python: string | Missing
}
export interface Missing {
  readonly missing: string
}
export const isMissing = (thing: string | Missing): thing is Missing => typeof thing !== 'string'

/** This machine lacks a tool or a permission. A scenario that needs it is reported as skipped. */
export class MissingTool extends Error {}

export function cacheDirectory(): string {
  return process.env['OTTLA_COMPAT_CACHE'] ?? join(homedir(), '.cache', 'ottla-compat')
}

/** @param sources  directory test/system/compat of the repository, with package.json and its lock file */
export async function install(sources: string, o: { fetch: boolean; wanted(client: string): boolean }): Promise<Installed> {
  const cache = cacheDirectory()
  mkdirSync(cache, { recursive: true })
  const packages = join(cache, 'npm')
  if (o.fetch && o.wanted('kcat') && !(await works('kcat', ['-V']))) await debian(['kcat'])

  const node = ['kafkajs', 'platformatic', 'librdkafka'].some(name => o.wanted(name))
  const npm = node ? await attempt(() => npmPackages(sources, packages, o.fetch)) : skipped
  const binding = npm !== 'installed' ? npm : o.wanted('librdkafka') ? await attempt(() => librdkafkaBinding(packages, o.fetch)) : skipped
  const jars = new Map<string, string | Missing>()
  for (const version of JAVA_VERSIONS) {
    jars.set(version, o.wanted(`java ${version}`) ? await attempt(() => kafkaJars(cache, version, o.fetch)) : skipped)
  }
  const programs = join(sources, 'group', 'programs')
  const wantsGo = o.wanted('franz-go') || o.wanted('sarama')
  const go = wantsGo ? await attempt(() => goPrograms(join(programs, 'go'), join(cache, 'go'), o.fetch)) : skipped
  const python = o.wanted('kafka-python') ? await attempt(() => pythonPackages(programs, join(cache, 'python'), o.fetch)) : skipped
  return { packages, npm, binding, jars, go, python }
}

const skipped: Missing = { missing: 'not asked for' }

/** The reasons why requested clients could not be installed. */
export function failuresOf({ npm, binding, jars, go, python }: Installed): string[] {
  const outcomes = new Set([npm, binding, ...jars.values(), go, python])
  return [...outcomes].flatMap(outcome => (isMissing(outcome) && outcome !== skipped ? [outcome.missing] : []))
}

async function attempt<T extends string>(get: () => Promise<T>): Promise<T | Missing> {
  try {
    return await get()
  } catch (error) {
    return { missing: (error as Error).message }
  }
}

function say(what: string): void {
  process.stderr.write(`compat: ${what}\n`)
}

/** Installs Debian packages if this process is root on Debian; otherwise does nothing. */
export async function debian(names: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0 || !(await works('apt-get', ['--version']))) return
  say(`installing ${names.join(' ')} from Debian`)
  const options: RunOptions = { timeoutMs: 300_000, expect: 'any', env: { DEBIAN_FRONTEND: 'noninteractive' } }
  await run('apt-get', ['update', '-qq'], options)
  await run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...names], options)
}

/**
 * Installs packages of conda-forge in the cache, unless that was done before.
 * @returns the folder with their programs
 * @throws MissingTool
 */
export async function condaPrograms(name: string, packages: readonly string[]): Promise<string> {
  const prefix = join(cacheDirectory(), name)
  const done = join(prefix, '.installed')
  if (!existsSync(done) || readFileSync(done, 'utf8') !== packages.join()) {
    if (!(await works('micromamba', ['--version'])))
      throw new MissingTool(`micromamba, which fetches ${packages.join(', ')}, is not installed`)
    say(`installing ${packages.join(' ')} from conda-forge`)
    rmSync(prefix, { recursive: true, force: true })
    await run('micromamba', ['create', '--yes', '--quiet', '--channel', 'conda-forge', '--prefix', prefix, ...packages], {
      timeoutMs: 600_000,
    })
    writeFileSync(done, packages.join())
  }
  return join(prefix, 'bin')
}

const works = (command: string, args: readonly string[], stdin = '') =>
  run(command, args, { stdin }).then(
    () => true,
    () => false,
  )

export async function npmPackages(sources: string, packages: string, fetch: boolean): Promise<'installed'> {
  const lock = readFileSync(join(sources, 'package-lock.json'))
  const done = join(packages, '.installed')
  if (existsSync(done) && readFileSync(done).equals(lock)) return 'installed'
  if (!fetch) throw new Error('the npm packages are not installed: run without --no-install')
  say('installing kafkajs, @platformatic/kafka and @confluentinc/kafka-javascript from npm')
  rmSync(packages, { recursive: true, force: true })
  mkdirSync(packages, { recursive: true })
  for (const file of ['package.json', 'package-lock.json']) copyFileSync(join(sources, file), join(packages, file))
  await run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: packages, timeoutMs: 300_000 })
  writeFileSync(done, lock)
  return 'installed'
}

/**
 * Compiles the binding from the sources in its package, which takes two minutes.
 * Its own install script would download a binary from another server.
 */
export async function librdkafkaBinding(packages: string, fetch: boolean): Promise<'installed'> {
  const folder = join(packages, 'node_modules', '@confluentinc', 'kafka-javascript')
  const binary = join(folder, 'build', 'Release', 'confluent-kafka-javascript.node')
  if (existsSync(binary)) return 'installed'
  if (!fetch) throw new MissingTool("librdkafka's Node binding is not compiled: npm run prove -- compat --install --only librdkafka")
  const headers = '#include <zlib.h>\n#include <zstd.h>\n#include <openssl/ssl.h>\n'
  if (!(await works('g++', ['-E', '-x', 'c++', '-'], headers))) {
    await debian(['g++', 'make', 'python3', 'zlib1g-dev', 'libzstd-dev', 'libssl-dev'])
  }
  say('compiling librdkafka and its Node binding (about two minutes)')
  const prefix = dirname(dirname(process.execPath))
  const env: Record<string, string> = { npm_config_build_from_source: 'true', CKJS_LINKING: 'dynamic', CFLAGS: '-O1' }
  if (existsSync(join(prefix, 'include', 'node', 'node.h'))) env['npm_config_nodedir'] = prefix
  const built = await run('npm', ['run', 'install'], { cwd: folder, env, timeoutMs: 580_000, expect: 'any' })
  if (!existsSync(binary)) throw new Error(`compiling failed (exit code ${built.code}): ${lastLines(built.stderr, 200)}`)
  return 'installed'
}

/**
 * @returns the folder with the jars of Kafka's broker and tools
 * @throws Error that says what is missing
 */
export async function kafkaJars(cache: string, version: string, fetch: boolean): Promise<string> {
  const libs = join(cache, `kafka-${version}`, 'libs')
  const wanted = Object.entries({ 'kafka_2.13': version, 'kafka-tools': version, ...APPLICATIONS[version] })
  const have = () => existsSync(libs) && wanted.every(([artifact, v]) => readdirSync(libs).includes(`${artifact}-${v}.jar`))
  await needJava()
  if (have()) return libs
  if (!fetch) throw new MissingTool(`Apache Kafka's jars are not installed: npm run prove -- compat --install --only "java ${version}"`)
  if (!(await works('mvn', ['-version']))) throw new Error("Maven (mvn), which fetches Apache Kafka's jars, is not installed")
  say(`fetching the jars of Apache Kafka ${version} from Maven`)
  mkdirSync(dirname(libs), { recursive: true })
  const pom = join(cache, `kafka-${version}`, 'pom.xml')
  const dependency = (group: string, artifact: string, v: string) =>
    `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${v}</version></dependency>`
  writeFileSync(
    pom,
    `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>local</groupId><artifactId>kafka</artifactId><version>1</version><packaging>pom</packaging><dependencies>
${wanted.map(([artifact, v]) => dependency('org.apache.kafka', artifact, v)).join('\n')}
${dependency('org.apache.logging.log4j', 'log4j-core', '2.24.3')}
${dependency('org.apache.logging.log4j', 'log4j-slf4j-impl', '2.24.3')}
</dependencies></project>\n`,
  )
  // An interrupted copy must not look like a whole one.
  const unfinished = `${libs}.${process.pid}`
  await run('mvn', ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${unfinished}`], { timeoutMs: 400_000 })
  rmSync(libs, { recursive: true, force: true })
  renameSync(unfinished, libs)
  if (!have()) throw new Error(`mvn did not fetch ${wanted.map(each => each.join(' ')).join(', ')}`)
  return libs
}

async function needJava(): Promise<void> {
  const found = await run('java', ['-version']).catch(() => undefined)
  if (found === undefined) throw new MissingTool('These tests need Java 25 or newer, and no java is on the PATH')
  const version = /version "((\d+)[^"]*)"/.exec(found.stderr)
  if (Number(version?.[2]) < 25) throw new MissingTool(`These tests need Java 25 or newer, and the java on the PATH is ${version?.[1]}`)
}

/**
 * Builds all programs of a Go module. Other modules come through the Go module proxy and are locked by go.sum.
 * @param args  of `go build`
 * @returns `folder`, which then has the programs
 */
export async function goPrograms(sources: string, folder: string, fetch: boolean, args: readonly string[] = ['./...']): Promise<string> {
  const names = readdirSync(sources, { recursive: true, encoding: 'utf8' }).filter(name => /\.(go|mod|sum)$/.test(name))
  const files = names.sort().map(name => readFileSync(join(sources, name)))
  const done = join(folder, '.built')
  if (existsSync(done) && readFileSync(done).equals(Buffer.concat(files))) return folder
  if (!fetch) throw new Error('the Go programs are not built: run without --no-install')
  if (!(await works('go', ['version']))) throw new Error('go is not installed (1.27 or newer)')
  say('building the Go programs')
  mkdirSync(folder, { recursive: true })
  await run('go', ['build', '-mod=readonly', '-o', `${folder}/`, ...args], { cwd: sources, timeoutMs: 400_000 })
  writeFileSync(done, Buffer.concat(files))
  return folder
}

/**
 * Installs the requirements.txt of `sources` in a virtual environment.
 * @returns the path of its Python
 */
export async function pythonPackages(sources: string, folder: string, fetch: boolean): Promise<string> {
  const requirements = readFileSync(join(sources, 'requirements.txt'))
  const done = join(folder, '.installed')
  const python = join(folder, 'bin', 'python')
  if (existsSync(done) && readFileSync(done).equals(requirements)) return python
  if (!fetch) throw new Error('the Python clients are not installed: run without --no-install')
  if (!(await works('python3', ['-m', 'venv', '--help']))) await debian(['python3', 'python3-venv'])
  say('installing the Python clients from PyPI')
  await run('python3', ['-m', 'venv', folder], { timeoutMs: 120_000 })
  await run(python, ['-m', 'pip', 'install', '-q', '-r', join(sources, 'requirements.txt')], { timeoutMs: 300_000 })
  writeFileSync(done, requirements)
  return python
}

/** The place in the cache for the compiled form of a source file. It changes with the file's text. */
export function compiledPath(source: string): string {
  const folder = join(cacheDirectory(), 'compiled')
  mkdirSync(folder, { recursive: true })
  return join(folder, `${basename(source)}-${createHash('sha256').update(readFileSync(source)).digest('hex').slice(0, 12)}`)
}

/** Compiles a Java file, unless that was done before. @returns the folder with its classes */
export async function compileJava(source: string, classPath: string): Promise<string> {
  const classes = compiledPath(source)
  if (existsSync(classes)) return classes
  const unfinished = `${classes}.${process.pid}`
  await run('javac', ['-proc:none', '-cp', classPath, '-d', unfinished, source], { timeoutMs: 120_000 })
  renameSync(unfinished, classes)
  return classes
}

/** Compiles a C file, unless that was done before. @returns the path of the result */
export async function compileC(source: string, options: readonly string[] = []): Promise<string> {
  const binary = compiledPath(source)
  if (existsSync(binary)) return binary
  const unfinished = `${binary}.${process.pid}`
  const packages = ['gcc', 'libc6-dev', ...(options.includes('-lrdkafka') ? ['librdkafka-dev'] : [])]
  const compile = () => run('gcc', ['-O2', '-o', unfinished, source, ...options])
  try {
    await compile().catch(() => debian(packages).then(compile))
  } catch (cause) {
    throw new MissingTool(`${basename(source)} cannot be compiled. On Debian it needs: apt-get install ${packages.join(' ')}`, { cause })
  }
  renameSync(unfinished, binary)
  return binary
}
