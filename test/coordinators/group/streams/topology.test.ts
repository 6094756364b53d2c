import { expect, test } from 'vitest'
import type { TopicFacts } from '../../../../src/coordinators/group/assigned/types.ts'
import { resolveTopology, STATUS } from '../../../../src/coordinators/group/streams/topology.ts'
import { errorName } from '../../../../src/protocol/errors.ts'
import { topologyOf } from './topology-of.ts'

/** @returns `0×3` for each subtopology with its tasks, `+r×3` for each topic to create, or the reason why there are no tasks */
function resolved(topology: string, counts: Readonly<Record<string, number>>): string {
  const topics = Object.entries(counts).map(([name, length]): TopicFacts => ({ name, topicId: name, partitions: { length } }))
  const byName = new Map(topics.map(topic => [topic.name, topic]))
  const found = resolveTopology(topologyOf(topology), { version: 0, byName, byId: byName })
  if ('errorCode' in found) return errorName(found.errorCode)
  const { trouble, taskCounts, missing } = found
  if (trouble !== undefined && trouble.statusCode !== STATUS.missingInternalTopics)
    return Object.entries(STATUS).find(([, code]) => code === trouble.statusCode)![0]
  const created = missing.map(({ name, numPartitions }) => `+${name}×${numPartitions}`)
  expect(trouble === undefined).toBe(created.length === 0)
  return [...[...taskCounts].map(([id, count]) => `${id}×${count}`), ...created].join(' ')
}

test.each([
  ['a subtopology has a task for each partition of its largest topic', '0: a b', { a: 2, b: 3 }, '0×3'],
  ['the copy of a state has a partition for each task', '0: a b | s', { a: 2, b: 3 }, '0×3 +s×3'],
  ['topics that exist are not created', '0: a | s', { a: 2, s: 2 }, '0×2'],
  ['a repartition topic is as large as the topics from which its records come', '0: a -> r\n1: r | s', { a: 3 }, '0×3 1×3 +r×3 +s×3'],
  ['the application may set the size of a repartition topic', '0: a -> r(5)\n1: r', { a: 3 }, '0×3 1×5 +r×5'],
  ['subtopologies may form a chain in any order', '0: r2\n1: r1 -> r2\n2: a -> r1', { a: 4 }, '0×4 1×4 2×4 +r1×4 +r2×4'],
  ['a repartition topic follows the topic with which it is read', '0: a -> r\n1: r + b', { a: 3, b: 6 }, '0×3 1×6 +r×6'],
  [
    'repartition topics that are read together are equally large',
    '0: a -> r1\n1: b -> r2\n2: r1 + r2',
    { a: 2, b: 5 },
    '0×2 1×5 2×5 +r1×5 +r2×5',
  ],
  [
    'a size that the application has set counts for both',
    '0: a -> r1(4)\n1: b -> r2\n2: r1 + r2',
    { a: 2, b: 5 },
    '0×2 1×5 2×4 +r1×4 +r2×4',
  ],
  ['unequal sizes elsewhere do no harm', '0: a -> r1(4) r2(2)\n1: r1 + r1\n2: r2 + r2', { a: 1 }, '0×1 1×4 2×2 +r1×4 +r2×2'],
  ['without a source topic there are no tasks', '0: a b', { a: 2 }, 'missingSourceTopics'],
  ['topics that are read together must be equally large', '0: a + b', { a: 2, b: 3 }, 'incorrectlyPartitionedTopics'],
  ['a set size must fit the topic with which it is read', '0: a -> r(3)\n1: r + b', { a: 3, b: 6 }, 'incorrectlyPartitionedTopics'],
  ['an internal topic of the wrong size is not used', '0: a | s', { a: 2, s: 1 }, 'incorrectlyPartitionedTopics'],
  ['repartition topics that feed each other have no size', '0: r2 -> r1\n1: r1 -> r2', { a: 2 }, 'STREAMS_INVALID_TOPOLOGY'],
  ['a subtopology without topics has no tasks', '0: a\n1: | s', { a: 2 }, 'STREAMS_INVALID_TOPOLOGY'],
])('%s', (_, topology, counts, expected) => {
  expect(resolved(topology, counts)).toBe(expected)
})

test('a topology that would keep the coordinator busy is refused', () => {
  const lines = (count: number) => Array.from({ length: count }, (_, i) => `${i}: a`).join('\n')
  expect(resolved(lines(1001), { a: 1 })).toBe('STREAMS_INVALID_TOPOLOGY')
  expect(resolved(lines(1000), { a: 51 })).toBe('STREAMS_INVALID_TOPOLOGY')
})
