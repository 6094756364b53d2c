// The broken broker of these tests must not hang its own process.
import { expect, test } from 'vitest'
import { realEnv } from '../../../src/env/real/env.ts'
import { silentLogger } from '../../../src/env/real/logger.ts'
import { startNode } from '../../../src/index/start-node.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { encodeRequest } from '../../../src/protocol/message.ts'
import { BrokenBroker, DAMAGES } from './broken-broker.ts'

test('an endless response stops if the client has gone in the same turn', async () => {
  const env = realEnv({ logger: silentLogger })
  await using node = await startNode({ memory: true })
  const broker = await BrokenBroker.listen(env, { host: '127.0.0.1', port: 0 })
  broker.node = node.listeners[0]!
  const client = await env.net.connect({ host: '127.0.0.1', port: broker.port, timeoutMs: 20_000 })
  let isDamaged = false
  broker.damage(Metadata, (frame, version) => {
    isDamaged = true
    client.destroy()
    return DAMAGES['declares 2 GiB and sends them']!(frame, version)
  })
  await new Promise(close => {
    client.handle({ data: () => {}, drain: () => {}, close })
    client.write(encodeRequest(Metadata, 1, 1, 'test', { topics: null }))
  })
  expect(isDamaged).toBe(true)
  await broker.close()
})
