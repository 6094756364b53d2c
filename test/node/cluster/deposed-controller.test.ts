// A controller that has been replaced, and does not know it yet, gets a request that changes nothing in the metadata that it knows.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { ControllerOperations } from '../../../src/metadata/controller/operations.ts'
import { createTopics } from '../../metadata/node.ts'
import { hostOf, withCluster } from './test-cluster.ts'

const PAUSE_MS = 5000

const create = (name: string) => (controller: ControllerOperations) => controller.createTopics(createTopics({ name }))
const remove = (name: string) => (controller: ControllerOperations) =>
  controller.deleteTopics({ timeoutMs: 30_000, topics: [], topicNames: [name] })
const retain = (value: string) => (controller: ControllerOperations) =>
  controller.incrementalAlterConfigs({
    validateOnly: false,
    resources: [{ resourceType: 2, resourceName: 'orders', configs: [{ name: 'retention.ms', configOperation: 0, value }] }],
  })

test.each([
  { name: 'deletes a topic that only its successor knows', meanwhile: create('new'), request: remove('new') },
  { name: 'creates a topic that its successor has deleted', meanwhile: remove('orders'), request: create('orders') },
  { name: 'sets back what its successor has set', meanwhile: retain('1000'), request: retain('-1') },
])('a request that $name is carried out', ({ meanwhile, request }) =>
  withCluster(async cluster => {
    const { world, clientEnv } = cluster
    await cluster.kafka.admin().createTopics([{ name: 'orders', configs: { 'retention.ms': '-1' } }])
    const oldId = cluster.controllerId!
    const [old, other] = [cluster.node(oldId), cluster.node((oldId % 3) + 1)]
    const resumeAt = world.now + PAUSE_MS
    cluster.isolate(oldId)
    world.host(hostOf(oldId)).suspend(PAUSE_MS)
    await cluster.until('there is a successor', () => ![-1, oldId].includes(other.quorum.leaderId))
    const { offset } = await meanwhile(other.broker.controller)
    await sleep(clientEnv.clock, resumeAt - world.now)

    expect(old.quorum.isLeader).toBe(true)
    const responding = request(old.broker.controller)
    await sleep(clientEnv.clock, 100)
    cluster.heal()
    const result = await responding
    expect(JSON.stringify(result.response)).not.toMatch(/"errorCode":[1-9]/)
    expect(result.offset).toBeGreaterThan(offset)
  }),
)
