// The advice that follows an error message.
import { expect, test } from 'vitest'
import { explain } from '../../bin/commands/terminal/failure.ts'
import { KafkaError, UNKNOWN_TOPIC_OR_PARTITION } from '../../src/protocol/errors.ts'

test.each([
  ["topic 'orders' did not appear within 10000 ms", 'ottla topic create NAME'],
  ["topic 'orders' has partitions 0 to 1; partition 5 did not appear within 10000 ms", 'ottla topic alter NAME --partitions TOTAL'],
])('%s: %s', (message, command) => {
  expect(explain(new KafkaError(UNKNOWN_TOPIC_OR_PARTITION, message)).message).toMatch(new RegExp(`${command}$`))
})
