import assert from 'node:assert/strict'
import { Kafka } from 'ottla'

const valueFor = key => key.repeat(key.endsWith('large') ? 20_000 : 5)

/** Writes small and large records with each codec. Then it reads them, and those of all earlier rounds. */
export async function exchange(bootstrapServers, round, codecs = ['none']) {
  const keysOf = (nth, codec) => ['first', 'large', 'last'].map(name => `${nth} ${codec} ${name}`)
  const kafka = new Kafka({ bootstrapServers })
  for (const compression of codecs)
    await kafka.producer({ compression }).sendBatch(keysOf(round, compression).map(key => ({ topic: 'tour', key, value: valueFor(key) })))

  const expected = Array.from({ length: round }, (_, i) => codecs.flatMap(codec => keysOf(i + 1, codec))).flat()
  const consumer = kafka.consumer({ groupId: `round-${round}`, autoOffsetReset: 'earliest' })
  consumer.subscribe(['tour'])
  for await (const { key, value } of consumer) {
    assert.equal(String(key), expected.shift())
    assert.ok(String(value) === valueFor(String(key)), `the value of "${key}" differs`)
    if (expected.length === 0) break
  }
  await kafka.close()
  console.log(`round ${round} came back`)
}
