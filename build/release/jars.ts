// The jars, as a Maven repository in release/maven. It needs Java 25 and Maven 3.10.
// - ottla-junit, ottla-spring and ottla-testcontainers: the code of packages/java, with its sources.
// - ottla-runtime-PLATFORM: Node and the program. `Installation.java` in packages/java unpacks it.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, relative, sep } from 'node:path'
import { unzipSync, zipSync } from 'fflate'
import { ROOT, VERSION } from '../root.ts'
import type { Job } from './job.ts'
import { nodeOf, type Platform } from './node-binaries.ts'
import { ENTRY, stageProgram } from './portable-program.ts'

type Files = Readonly<Record<string, Uint8Array>>

const JAVA = join(ROOT, 'packages/java')
const JUNIT = `<dependency><groupId>ottla</groupId><artifactId>ottla-junit</artifactId><version>${VERSION}</version></dependency>`
/** The version for a project that does not choose one itself, as Spring Boot does. */
const SPRING_KAFKA = '3.3.16'
/** The date of all entries, so that the same files give the same jar. */
const MODIFIED = new Date(2026, 0, 1)

/** How Maven recognises each platform, so that it adds the runtime by itself. */
const MAVEN_OS: Readonly<Record<Platform, string>> = {
  'linux-x64': '<name>linux</name><arch>amd64</arch>',
  'linux-arm64': '<name>linux</name><arch>aarch64</arch>',
  'darwin-x64': '<family>mac</family><arch>x86_64</arch>',
  'darwin-arm64': '<family>mac</family><arch>aarch64</arch>',
  'win32-x64': '<family>windows</family>',
}

export function writeJars({ release, work, platforms }: Job): void {
  const repository = join(release, 'maven')
  rmSync(repository, { recursive: true, force: true })
  compile()
  writeModule(repository, 'junit', { about: 'Kafka for tests in Java, with a JUnit extension', xml: runtimeProfiles(platforms) })
  writeModule(repository, 'spring', { about: "Ottla in the place of Spring's embedded Kafka", xml: springDependencies() })
  // Testcontainers stays the user's dependency.
  const xml = `\n  <dependencies>${JUNIT}</dependencies>`
  writeModule(repository, 'testcontainers', { about: "Ottla in the place of Testcontainers' Kafka", xml })
  stageProgram(work)
  const program = filesIn(work)
  for (const platform of platforms) {
    const artifact = `ottla-runtime-${platform}`
    const about = `Node and Ottla's broker for ${platform}. The licences of the code of others are in the jar`
    writeArtifact(repository, artifact, { '.jar': jar(runtime(platform, program)), '.pom': pom(artifact, { about, xml: '' }) })
  }
}

function compile(): void {
  const options = { cwd: JAVA, stdio: 'inherit', shell: process.platform === 'win32' } as const
  try {
    execFileSync('mvn', ['--batch-mode', '--quiet', '-Dmaven.test.skip', `-Drevision=${VERSION}`, 'clean', 'package'], options)
  } catch (cause) {
    throw new Error('The jars could not be built. They need Java 25 and Maven 3.10 (mvn); --only builds the other parts.', { cause })
  }
}

interface Description {
  readonly about: string
  /** The end of the pom. */
  readonly xml: string
}

function writeModule(repository: string, module: string, description: Description): void {
  const artifact = `ottla-${module}`
  const licence = { 'META-INF/LICENSE': readFileSync(join(ROOT, 'LICENSE')) }
  const sources = ['src/main/java', 'target/from-template'].map(folder => join(JAVA, module, folder)).filter(existsSync)
  writeArtifact(repository, artifact, {
    '.jar': jar({ ...unzipSync(readFileSync(join(JAVA, module, 'target', `${artifact}-${VERSION}.jar`))), ...licence }),
    '-sources.jar': jar(Object.assign({}, ...sources.map(filesIn), licence)),
    '.pom': pom(artifact, description),
  })
}

/** The entries of a platform's jar. The digest names the folder in the user's cache, so two builds of one version never meet. */
function runtime(platform: Platform, program: Files): Files {
  const { binary, licence } = nodeOf(platform)
  const files = Object.entries({ ...program, [basename(binary)]: readFileSync(binary), 'LICENSE-node.txt': readFileSync(licence) })
  const hash = createHash('sha256')
  for (const [name, bytes] of files) hash.update(name).update(bytes)
  const index = {
    digest: hash.digest('hex').slice(0, 12),
    command: [basename(binary), ENTRY],
    sizes: Object.fromEntries(files.map(([name, bytes]) => [name, bytes.length])),
  }
  const entries = [...files, ['index.json', Buffer.from(JSON.stringify(index))] as const]
  return Object.fromEntries(entries.map(([name, bytes]) => [`ottla/runtime/${VERSION}/${platform}/${name}`, bytes]))
}

function runtimeProfiles(platforms: readonly Platform[]): string {
  const profiles = platforms.map(
    platform => `
    <profile>
      <id>ottla-${platform}</id>
      <activation><os>${MAVEN_OS[platform]}</os></activation>
      <dependencies>
        <dependency><groupId>ottla</groupId><artifactId>ottla-runtime-${platform}</artifactId><version>${VERSION}</version></dependency>
      </dependencies>
    </profile>`,
  )
  return `\n  <profiles>${profiles.join('')}\n  </profiles>`
}

/** Spring's interface and `KafkaTestUtils`, without Kafka's server. */
function springDependencies(): string {
  return `
  <dependencies>
    ${JUNIT}
    <dependency>
      <groupId>org.springframework.kafka</groupId><artifactId>spring-kafka-test</artifactId><version>${SPRING_KAFKA}</version>
      <exclusions>
        <exclusion><groupId>org.apache.kafka</groupId><artifactId>*</artifactId></exclusion>
        <exclusion><groupId>org.apache.zookeeper</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
  </dependencies>`
}

function pom(artifact: string, { about, xml }: Description): Uint8Array {
  return Buffer.from(`<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla</groupId>
  <artifactId>${artifact}</artifactId>
  <version>${VERSION}</version>
  <description>${about}.</description>
  <licenses><license><name>Apache-2.0</name></license></licenses>${xml}
</project>
`)
}

/** Maven warns of a file without a checksum beside it. */
function writeArtifact(repository: string, artifact: string, byEnding: Files): void {
  const folder = join(repository, 'ottla', artifact, VERSION)
  mkdirSync(folder, { recursive: true })
  for (const [ending, bytes] of Object.entries(byEnding)) {
    const path = join(folder, `${artifact}-${VERSION}${ending}`)
    writeFileSync(path, bytes)
    writeFileSync(`${path}.sha1`, createHash('sha1').update(bytes).digest('hex'))
  }
}

function jar(files: Files): Uint8Array {
  return zipSync(files, { mtime: MODIFIED })
}

function filesIn(folder: string): Files {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(entry => join(entry.parentPath, entry.name))
  return Object.fromEntries(paths.sort().map(path => [relative(folder, path).replaceAll(sep, '/'), readFileSync(path)]))
}
