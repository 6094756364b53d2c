// Tests in Java: how long the first test waits for its broker, and the next class for a clean one (../native/FirstTest.java).
// Apache Kafka runs as Spring's @EmbeddedKafka. The jars are built for each run, and unpacked before the first round.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { ROOT } from '../../build/root.ts'
import { run } from '../../test/harness/process.ts'
import type { Bench } from '../bench.ts'

const POM = `<project><modelVersion>4.0.0</modelVersion><groupId>local</groupId><artifactId>bench</artifactId><version>1</version>
<dependencies>
<dependency><groupId>org.springframework.kafka</groupId><artifactId>spring-kafka-test</artifactId></dependency>
<dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId></dependency>
<dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers-kafka</artifactId></dependency>
</dependencies>
<parent><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-parent</artifactId><version>4.2.0</version></parent>
</project>`
/** Test classes in each JVM. */
const CLASSES = 6
const TIMEOUT_MS = 400_000

export async function benchJava(bench: Bench): Promise<void> {
  if (bench.against !== undefined) return
  const work = mkdtempSync(join(tmpdir(), 'ottla-bench-java-'))
  try {
    const classPath = await compile(work)
    const measure = async (peer: string, classes: number, main = 'FirstTest'): Promise<number[]> => {
      const args = ['-cp', classPath, `-Djava.io.tmpdir=${work}`, main, peer, String(classes)]
      const { stdout } = await run('java', args, { env: { XDG_CACHE_HOME: work }, timeoutMs: TIMEOUT_MS })
      return [...String(stdout).matchAll(/^ms (.+)$/gm)].map(([, ms]) => Number(ms))
    }
    await measure('ottla', 1)
    for (let round = 0; round < bench.rounds(3); round++) {
      const [containerMs] = await measure('ottla', 1, 'FirstRecord')
      bench.results.add('java.container', 'ottla', containerMs!)
      bench.say(`round ${round + 1}: a container has its first record after ${containerMs!.toFixed(0)} ms`)
      for (const peer of bench.peerNames) {
        const [first, ...later] = await measure(peer, CLASSES)
        const next = later.sort((a, b) => a - b)[later.length >> 1]!
        bench.results.add('java.first', peer, first!)
        bench.results.add('java.next', peer, next)
        bench.say(`round ${round + 1}, ${peer}: the first class ${first!.toFixed(0)} ms, the next ${next.toFixed(0)} ms`)
      }
    }
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** Builds Ottla's jars, fetches Spring's, and compiles the program. @returns its class path */
async function compile(work: string): Promise<string> {
  const options = { timeoutMs: TIMEOUT_MS, cwd: work }
  const dist = [join(ROOT, 'dist/build/release/main.js'), '--only', 'jars', '--platform', `${process.platform}-${process.arch}`]
  await run(process.execPath, [...dist, '--out', work], options)
  writeFileSync(join(work, 'pom.xml'), POM)
  await run('mvn', ['-q', '-B', 'dependency:build-classpath', '-Dmdep.outputFile=spring.txt'], options)
  const jars = readdirSync(work, { recursive: true, encoding: 'utf8' }).filter(path => /\d\.jar$/.test(path))
  const classPath = [work, ...jars.map(path => join(work, path)), readFileSync(join(work, 'spring.txt'), 'utf8')].join(delimiter)
  const sources = ['FirstTest', 'FirstRecord'].map(name => join(ROOT, `bench/native/${name}.java`))
  await run('javac', ['-proc:none', '-cp', classPath, '-d', work, ...sources], options)
  return classPath
}
