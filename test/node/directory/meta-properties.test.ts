// Kafka's own tools read this file; `npm run prove -- compat` checks that.
import { expect, test } from 'vitest'
import type { Env } from '../../../src/env/env.ts'
import { memoryEnv } from '../../../src/env/memory/env.ts'
import { SimWorld } from '../../../src/env/virtual/world.ts'
import { writeMetaProperties } from '../../../src/node/directory/meta-properties.ts'
import { withCluster } from '../cluster/test-cluster.ts'

const identity = { clusterId: 'clustercluster-cluster', nodeId: 3, directoryId: 'directory-of-number-3A' }
const TEXT = 'version=1\ncluster.id=clustercluster-cluster\nnode.id=3\ndirectory.id=directory-of-number-3A\n'

async function read({ disk }: Env, directory = '/data'): Promise<string> {
  const file = await disk.open(`${directory}/meta.properties`, 'read')
  return (await file.read(0, file.size)).toString()
}

test('a file with other content is replaced', async () => {
  const env = memoryEnv({ logger: { log: () => {} } })
  await env.disk.makeDirectory('/data')
  await writeMetaProperties(env, '/data', { ...identity, nodeId: 4 })
  expect(await read(env)).toContain('node.id=4')
  await writeMetaProperties(env, '/data', identity)
  expect(await read(env)).toBe(TEXT)
  expect((await env.disk.list('/data')).map(({ name }) => name)).toEqual(['meta.properties'])
})

test('after a power cut at any moment, the file is complete or missing', async () => {
  const found = new Set<string>()
  for (let afterMs = 0; afterMs < 4; afterMs += 0.05) {
    const world = new SimWorld(1)
    await world.run(async () => {
      const { disk } = world.env('a')
      await disk.makeDirectory('/data')
      await disk.syncDirectory('/')
      let finished = false
      void writeMetaProperties(world.env('a'), '/data', identity).then(() => (finished = true))
      await new Promise<void>(resolve => world.env('other').clock.setTimer(afterMs, resolve))
      world.crash('a', { power: true })
      const text = await read(world.restart('a')).catch(error => (error as { code: string }).code)
      found.add(text)
      if (finished) expect(text).toBe(TEXT)
    })
  }
  expect([...found].sort()).toEqual(['ENOENT', TEXT])
})

test('each node of a cluster has a file with its identity', async () => {
  await withCluster(async cluster => {
    for (const { nodeId, clusterId, quorum } of cluster.nodes) {
      const { directoryId } = quorum.voters.find(voter => voter.nodeId === nodeId)!
      const text = await read(cluster.world.env(`node-${nodeId}`))
      expect(text).toBe(`version=1\ncluster.id=${clusterId}\nnode.id=${nodeId}\ndirectory.id=${directoryId}\n`)
    }
  })
})
