// Kafka Streams, unmodified: its WordCountDemo counts words with both protocols, and StreamsGroupCommand shows, resets and deletes a group.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Member } from '../../../harness/member.ts'
import { type Check, expectEqual, expectTrue, type World } from '../client-contract.ts'
import type { JavaTools } from './java.ts'
import { ended, inFolder, startJava } from './java-apps.ts'

const DEMO = 'org.apache.kafka.streams.examples.wordcount.WordCountDemo'
const COMMAND = 'org.apache.kafka.tools.streams.StreamsGroupCommand'
const [INPUT, OUTPUT] = ['streams-plaintext-input', 'streams-wordcount-output']

/** The application under a new name, with words that no other check counts. */
class WordCount {
  readonly id: string
  readonly #java: JavaTools
  readonly #world: World
  readonly #folder: string
  readonly #protocol: 'classic' | 'streams'

  constructor(java: JavaTools, world: World, o: { readonly folder: string; readonly protocol: 'classic' | 'streams' }) {
    this.id = world.topicName('wordcount')
    this.#java = java
    this.#world = world
    this.#folder = o.folder
    this.#protocol = o.protocol
  }

  async prepare(): Promise<void> {
    for (const topic of [INPUT, OUTPUT]) await this.#world.createTopic(topic, 1).catch(() => {})
  }

  /** @param name  its instances have states of their own */
  start(name: string): Member {
    const file = join(this.#folder, `${name}.properties`)
    const settings = {
      'bootstrap.servers': this.#world.bootstrap,
      'application.id': this.id,
      'state.dir': join(this.#folder, name),
      'commit.interval.ms': 500,
      'group.protocol': this.#protocol,
    }
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
    writeFileSync(file, lines.join(''))
    return startJava(this.#java, name, DEMO, [file], [`-Djava.io.tmpdir=${this.#folder}`])
  }

  /** The demo splits its input at characters that are neither letters nor digits. */
  #own(word: string): string {
    return `${word}${this.id.replaceAll(/\W/g, '')}`
  }

  async say(...words: string[]): Promise<void> {
    const value = Buffer.from(words.map(word => this.#own(word)).join(' ')).toString('base64')
    await this.#java.produce({ topic: INPUT, codec: 'none', acks: -1, idempotent: true, records: [{ key: null, value, headers: [] }] })
  }

  /** The last count of each word. */
  async counts(...words: string[]): Promise<string> {
    const formatter = this.#java.version.startsWith('3.') ? '--property' : '--formatter-property'
    const said = await this.#java.tool('org.apache.kafka.tools.consumer.ConsoleConsumer', [
      ...['--topic', OUTPUT, '--from-beginning', '--timeout-ms', '3000'],
      ...[formatter, 'print.key=true', formatter, 'value.deserializer=org.apache.kafka.common.serialization.LongDeserializer'],
    ])
    const lines = said.split('\n').filter(line => line.includes('\t'))
    const counts = new Map(lines.map(line => line.split('\t') as [string, string]))
    return words.map(word => counts.get(this.#own(word)) ?? 0).join()
  }
}

export function javaStreamsChecks(java: JavaTools, world: World): Check[] {
  const command = (...args: string[]) => java.tool(COMMAND, args)
  return [
    {
      name: 'Kafka Streams: WordCountDemo counts correctly, with a restart in between',
      run: () =>
        inFolder('streams', async folder => {
          const application = new WordCount(java, world, { folder, protocol: 'classic' })
          await application.prepare()
          let instance = application.start('one')
          const counts = () => application.counts('alpha', 'beta', 'gamma')
          try {
            await application.say('alpha', 'beta', 'alpha', 'gamma')
            await ended(instance, 'the first words are counted', async () => (await counts()) === '2,1,1')
            await instance.leave()
            await application.say('beta', 'alpha')
            instance = application.start('one')
            await ended(instance, 'the words after the restart are counted on', async () => (await counts()) === '3,2,1')
          } finally {
            await instance.leave()
          }
        }),
    },
    {
      name: 'Kafka Streams, group.protocol=streams: an instance is killed and replaced; StreamsGroupCommand',
      run: () =>
        inFolder('streams', async folder => {
          const application = new WordCount(java, world, { folder, protocol: 'streams' })
          const group = ['--group', application.id]
          await application.prepare()
          const instances = [application.start('one'), application.start('two')]
          const counts = () => application.counts('alpha', 'beta', 'gamma')
          try {
            await application.say('alpha', 'beta', 'alpha', 'gamma')
            await ended(instances[1]!, 'the first words are counted', async () => (await counts()) === '2,1,1')
            expectTrue((await command('--list')).split('\n').includes(application.id), 'the group is not listed')
            const states = await command('--describe', ...group, '--state')
            expectTrue(/ Stable +2/.test(states), `--describe --state said ${states}`)
            const topology = await command('--describe', ...group, '--topology')
            expectTrue(topology.includes(`(topics: [${INPUT}])`), `--describe --topology said ${topology}`)
            await instances[0]!.kill()
            instances[0] = application.start('three')
            await application.say('beta', 'alpha')
            await ended(instances[1]!, 'the words after the kill are counted on', async () => (await counts()) === '3,2,1')
            const offsets = await command('--describe', ...group)
            expectTrue(new RegExp(`${INPUT} +0 +0`).test(offsets), `--describe said ${offsets}`)
            for (const instance of instances) await instance.leave()
            const reset = await command('--reset-offsets', ...group, '--input-topic', INPUT, '--to-earliest', '--execute')
            expectTrue(new RegExp(`${INPUT} +0 +0`).test(reset), `--reset-offsets said ${reset}`)
            const deleted = await command('--delete', ...group, '--delete-all-internal-topics')
            expectTrue(/successful/.test(deleted), `--delete said ${deleted}`)
            const left = (await java.topics('--list')).split('\n').filter(name => name.startsWith(application.id))
            expectEqual(left, [], 'internal topics after the end of the group')
          } finally {
            for (const instance of instances) await instance.leave().catch(() => {})
          }
        }),
    },
  ]
}
