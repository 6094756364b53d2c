// Runs Kafka's own generated message classes in a small Java program.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import type { Missing } from '../harness/install.ts'
import { fetchJars, type Jar, KAFKA_JARS } from './kafka-jars.ts'
import type { Subject } from './random-value.ts'

const ofJackson = (name: string, sha256: string): Jar => ({ artifact: `com.fasterxml.jackson.core:${name}:2.17.2`, sha256 })

const LIBRARIES: readonly Jar[] = [
  ofJackson('jackson-core', '721a189241dab0525d9e858e5cb604d3ecc0ede081e2de77d6f34fa5779a5b46'),
  ofJackson('jackson-databind', 'c04993f33c0f845342653784f14f38373d005280e6359db5f808701cfae73c0c'),
  ofJackson('jackson-annotations', '873a606e23507969f9bbbea939d5e19274a88775ea5a169ba7e2d795aa5156e1'),
  { artifact: 'org.slf4j:slf4j-api:1.7.36', sha256: 'd3ef575e3e4979678dc01bf1dcce51021493b4d11fb7f1be8ad982877c16a1c0' },
]

/** @returns the jars that Kafka's classes need, or the reason why they cannot run here */
export async function classPath(): Promise<string[] | Missing> {
  if (spawnSync('javac', ['-version']).status !== 0) return { missing: 'there is no Java here' }
  return fetchJars([...KAFKA_JARS, ...LIBRARIES])
}

export interface Case {
  readonly subject: Subject
  readonly bytes: Buffer
}

export interface Answer {
  /** The bytes that Kafka wrote after it read the case; empty if it could not read it. */
  readonly bytes: Buffer
  /** The value that Kafka read, as its own JSON, or the error. */
  readonly json: string
}

/** Lets Kafka read and write every case. */
export function askKafka(jars: readonly string[], cases: readonly Case[]): Answer[] {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-protocol-'))
  const [input, output] = [join(directory, 'in'), join(directory, 'out')]
  try {
    writeFileSync(input, Buffer.concat(cases.map(encodeCase)))
    const java = spawnSync(
      'java',
      ['-XX:TieredStopAtLevel=1', '-cp', jars.join(delimiter), join(import.meta.dirname, 'java/Reencode.java'), input, output],
      {
        encoding: 'utf8',
      },
    )
    if (java.status !== 0) throw new Error(`java failed: ${java.stderr}`)
    return decodeAnswers(readFileSync(output))
  } finally {
    rmSync(directory, { recursive: true })
  }
}

function encodeCase({ subject, bytes }: Case): Buffer {
  const name = Buffer.from(subject.javaClass)
  const head = Buffer.alloc(2 + name.length + 2 + 4)
  head.writeInt16BE(name.length, 0)
  name.copy(head, 2)
  head.writeInt16BE(subject.version, 2 + name.length)
  head.writeInt32BE(bytes.length, 4 + name.length)
  return Buffer.concat([head, bytes])
}

function decodeAnswers(all: Buffer): Answer[] {
  const answers: Answer[] = []
  let p = 0
  const next = () => {
    const end = p + 4 + all.readInt32BE(p)
    const bytes = all.subarray(p + 4, end)
    p = end
    return bytes
  }
  while (p < all.length) answers.push({ bytes: next(), json: next().toString() })
  return answers
}
