// A group that stands still, for each cause. They are made with clients alone, so they work on Ottla and on Apache Kafka.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Consumer, type ConsumerSettings, Kafka } from '../../../../src/index.ts'
import type { CauseKind } from '../../../../src/products/operations/state/cluster-state.ts'

export interface Scene {
  /** The name of the group, and of its topic, which has one partition with three records. */
  readonly name: string
  readonly kafka: Kafka
  /** Returns a member of the group that belongs to a program with this client id. */
  member(clientId: string, settings?: ConsumerSettings): Consumer
  /** Repeats a step until the scene is closed. */
  repeat(step: () => Promise<unknown>): void
  /** Resolves when the scene is closed. */
  readonly ended: Promise<unknown>
}

export interface Case {
  readonly kind: CauseKind
  /** Matches the first sentence. */
  readonly sentence: RegExp
  make(scene: Scene): Promise<void>
}

const POLL = { maxWaitMs: 100 }

export const CASES: Readonly<Record<string, Case>> = {
  'no member': {
    kind: 'no-member',
    sentence: /has no member for .*-0, where 2 records wait\.$/,
    make: ({ kafka, name }) => kafka.admin().alterGroupOffsets(name, [{ topic: name, partition: 0, offset: 1 }]),
  },
  'a position before the first record': {
    kind: 'before-first-record',
    sentence: /offset before the first record of .*: 2 records were deleted/,
    async make({ kafka, name }) {
      await kafka.admin().alterGroupOffsets(name, [{ topic: name, partition: 0, offset: 0 }])
      await kafka.admin().deleteRecords([{ topic: name, partition: 0, beforeOffset: 2 }])
    },
  },
  'a poll that takes too long': {
    kind: 'slow-poll',
    sentence: /a poll takes too long: slow left the group when its max\.poll\.interval\.ms of 1 s expired/,
    async make({ name, member, repeat }) {
      const consumer = member('slow', { maxPollIntervalMs: 1000, heartbeatIntervalMs: 200, autoCommit: false })
      consumer.subscribe([name])
      repeat(async () => (await consumer.poll(POLL)).length > 0 && (await sleep(1600)))
    },
  },
  'an open transaction': {
    kind: 'open-transaction',
    sentence: /waits for an open transaction in .*-0: transaction .* has been open for/,
    async make({ kafka, name, member, repeat, ended }) {
      await new Promise((isOpen, reject) => {
        const producer = kafka.producer({ transactionalId: name, transactionTimeoutMs: 300_000 })
        producer
          .transaction(tx =>
            tx
              .send({ topic: name, value: 'open' })
              .then(isOpen)
              .then(() => ended),
          )
          .catch(reject)
      })
      const consumer = member('reader', { isolationLevel: 'read_committed', autoCommitIntervalMs: 100 })
      consumer.subscribe([name])
      repeat(() => consumer.poll(POLL))
    },
  },
  'another program in the same group': {
    kind: 'other-program',
    sentence: /has another program in the same group: .* subscribes to .*, but .* subscribes to /,
    async make({ kafka, name, member, repeat }) {
      await kafka.admin().createTopics([{ name: `${name}-mail`, numPartitions: 1 }])
      for (const [clientId, topic] of Object.entries({ billing: name, mailer: `${name}-mail` })) {
        const consumer = member(clientId, { heartbeatIntervalMs: 200, autoCommitIntervalMs: 100 })
        consumer.subscribe([topic])
        repeat(() => consumer.poll(POLL))
      }
    },
  },
  'a record that fails again and again': {
    kind: 'failing-record',
    sentence: /a record that fails again and again, at offset 1 of /,
    async make({ name, member }) {
      for (let start = 0; start < 3; start++) {
        await using consumer = member('crashing')
        consumer.subscribe([name])
        await consumer.run({ each: ({ offset }) => void JSON.parse(offset === 1 ? '{' : '{}') }).catch((error: Error) => {
          if (!(error instanceof SyntaxError)) throw error
        })
      }
    },
  },
}

/** Makes a case, and returns the function that ends its programs. */
export async function play({ make }: Case, bootstrapServers: string, name: string): Promise<() => Promise<void>> {
  const kafka = new Kafka({ bootstrapServers })
  const clients = [kafka]
  const loops: Promise<void>[] = []
  const end = new AbortController()
  await kafka.admin().createTopics([{ name, numPartitions: 1 }])
  await kafka.producer().sendBatch(['a', 'b', 'c'].map(value => ({ topic: name, value })))
  await make({
    name,
    kafka,
    ended: once(end.signal, 'abort'),
    member(clientId, settings) {
      clients.push(new Kafka({ bootstrapServers, clientId, logger: { log: () => undefined } }))
      return clients.at(-1)!.consumer({ groupId: name, autoOffsetReset: 'earliest', ...settings })
    },
    repeat(step) {
      const loop = async () => {
        while (!end.signal.aborted) await step()
      }
      loops.push(loop())
    },
  })
  return async () => {
    end.abort()
    await Promise.all(loops)
    await Promise.all(clients.map(client => client.close()))
  }
}
