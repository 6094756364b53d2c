// Commands for consumer groups, tested with a broker that the command line started. Needs `npm run build`, which `npm run exams` runs
// first. OTTLA_TEST_BOOTSTRAP=host:port runs the tests against any other single broker with node id 1, such as Apache Kafka.
import { describe, expect, test } from 'vitest'
import { Kafka } from '../../src/index.ts'
import { ottla, Running } from './processes.ts'
import { jsonLines, refused, sharedBroker } from './shared-broker.ts'

const broker = sharedBroker()
const { at, done, newName } = broker

/** Creates a topic with ten records in each partition. */
async function filled(partitions: number): Promise<string> {
  const topic = newName('topic')
  await done(['topic', 'create', topic, '-p', String(partitions)])
  const lines = Array.from({ length: 10 * partitions }, (_, i) =>
    JSON.stringify({ value: `${i}`, partition: i % partitions, timestamp: 1_700_000_000_000 + i * 1000 }),
  )
  await done(['produce', topic, '--json'], lines.join('\n'))
  return topic
}

test('group lag says which records a group has lost', async () => {
  const [topic, group] = [await filled(1), newName('group')]
  await done(['consume', topic, '-g', group, '--from-beginning', '-n', '3'])
  await done(['topic', 'delete-records', topic, '--before', '7', '--execute'])
  expect(await done(['group', 'lag', group])).toContain(
    `has lost records: its offset in ${topic}-0 is 3, but records before 7 were deleted.`,
  )
})

describe('consume -g', () => {
  test('continues at the committed offsets, which --no-commit leaves unchanged', async () => {
    const [topic, group] = [await filled(1), newName('group')]
    const read = (...args: string[]) => done(['consume', topic, '-g', group, '-e', ...args])
    expect(await read('--from-beginning', '--no-commit')).toBe('0\n1\n2\n3\n4\n5\n6\n7\n8\n9\n')
    expect(await read('--from-beginning', '-n', '3')).toBe('0\n1\n2\n')
    expect(await read('-n', '2')).toBe('3\n4\n')
    expect(await read('--no-commit')).toBe('5\n6\n7\n8\n9\n')
    expect(await read()).toBe('5\n6\n7\n8\n9\n')
    expect(await read()).toBe('')
    expect(await done(['consume', topic, '-g', newName('group'), '-e'])).toBe('')
  })

  test('shares the partitions, and commits and leaves at once on Ctrl-C', async () => {
    const [topic, group] = [await filled(2), newName('group')]
    const members = [0, 1].map(() => new Running(at('consume', topic, '-g', group, '--from-beginning')))
    await shared(group, 2)
    const [described] = jsonLines(await done(['group', 'describe', group, '--json']))
    expect(described.members.map((member: { partitions: unknown[] }) => member.partitions.length)).toEqual([1, 1])
    const read = () => members.flatMap(({ out }) => out.split('\n').filter(line => line !== ''))
    for (const deadline = Date.now() + 15_000; read().length < 20 && Date.now() < deadline;)
      await new Promise(resolve => setTimeout(resolve, 20))
    for (const member of members) {
      member.child.kill('SIGINT')
      expect(await member.exit).toBe(0)
      expect(member.err).toBe('')
    }
    const after = jsonLines(await done(['group', 'describe', group, '--json']))[0]
    expect(after).toMatchObject({ state: 'Empty', lag: 0, members: [] })
  })

  test('with -e, a rebalance does not count as the end of the partitions', async () => {
    const [topic, groupId] = [newName('topic'), newName('group')]
    await done(['topic', 'create', topic, '-p', '2'])
    const lines = Array.from({ length: 4000 }, (_, i) => JSON.stringify({ value: `${i} ${'x'.repeat(1000)}`, partition: i % 2 }))
    await done(['produce', topic, '--json'], lines.join('\n'))
    await using kafka = new Kafka({ bootstrapServers: broker.bootstrap })
    const [busy, late] = [1, 2].map(() => kafka.consumer({ groupId, autoCommit: false }))
    busy!.subscribe([topic])
    while (busy!.assignment.length < 2) await busy!.poll({ maxWaitMs: 100 })
    const reader = new Running(at('consume', topic, '-g', groupId, '-e', '--from-beginning'))
    reader.child.stdout.pause()
    while (busy!.assignment.length !== 1) await busy!.poll({ maxWaitMs: 100 })
    // The reader is blocked after its first records. Now a third member joins, and the first one does not poll.
    late!.subscribe([topic])
    // Long enough for a heartbeat to report the rebalance.
    await late!.poll({ maxWaitMs: 4000 })
    reader.child.stdout.resume()
    expect(await Promise.race([reader.exit, new Promise(resolve => setTimeout(resolve, 1500, 'reads on'))])).toBe('reads on')
    // The order matters: until the busy member has joined again, no member gets partitions.
    await late!.close()
    await busy!.close()
    expect(await reader.exit).toBe(0)
    expect(reader.out.trim().split('\n')).toHaveLength(4000)
  })

  test('refuses options that exclude each other', async () => {
    const usage = async (...args: string[]) => {
      const { code, err } = await ottla(at('consume', 't', ...args))
      expect(code).toBe(2)
      return err
    }
    expect(await usage('-g', 'g', '-o', '5')).toMatch(/ottla group reset-offsets g --topic t/)
    expect(await usage('-g', 'g', '-p', '0')).toMatch(/-p and -g/)
    expect(await usage('--no-commit')).toMatch(/-g GROUP/)
  })
})

describe('group', () => {
  test('list and describe show groups, their members and their lag', async () => {
    const [topic, group] = [await filled(2), newName('group')]
    await done(['consume', topic, '-g', group, '--from-beginning', '-n', '20'])
    await done(['produce', topic, '--json'], '{"value":"new","partition":1}\n')
    expect(await done(['group', 'list'])).toMatch(new RegExp(`^${group} +Empty +[Cc]lassic +consumer$`, 'm'))
    expect(await done(['group', 'list', '--state', 'stable'])).not.toContain(group)
    const described = await done(['group', 'describe', group])
    expect(described).toMatch(new RegExp(`^${group}  Empty, 0 members, coordinated by broker 1, lag 1$`, 'm'))
    expect(described).toMatch(new RegExp(`^${topic} +0 +10 +10 +0$`, 'm'))
    expect(described).toMatch(new RegExp(`^${topic} +1 +10 +11 +1$`, 'm'))
    expect(described).toContain('The group has no members at the moment.')

    const member = new Running(at('consume', topic, '-g', group))
    await shared(group, 1)
    expect(await done(['group', 'describe', group])).toMatch(new RegExp(`^${topic} +1 +1[01] +11 +[01] +ottla-cli-`, 'm'))
    expect(refused(await ottla(at('group', 'reset-offsets', group, '--all-topics', '--to-earliest', '--execute')))).toMatch(
      /has 1 member[\s\S]*Stop the members first/,
    )
    expect(refused(await ottla(at('group', 'delete', group)))).toMatch(/NON_EMPTY_GROUP[\s\S]*ottla group describe/)
    expect(refused(await ottla(at('group', 'delete-offsets', group, '-t', topic)))).toMatch(/GROUP_SUBSCRIBED_TO_TOPIC/)
    member.child.kill('SIGINT')
    expect(await member.exit).toBe(0)
  })

  test('reset-offsets shows the changes, and makes them only with --execute', async () => {
    const [topic, group] = [await filled(2), newName('group')]
    await done(['consume', topic, '-g', group, '--from-beginning', '-n', '20'])
    const reset = async (...args: string[]) =>
      jsonLines(await done(['group', 'reset-offsets', group, '--json', ...args])).map(({ partition, fromOffset, toOffset }) => [
        partition,
        fromOffset,
        toOffset,
      ])
    const both = ['--topic', topic]
    expect(await reset(...both, '--to-earliest')).toEqual([[0, 10, 0], [1, 10, 0]]) // biome-ignore format: rows
    expect(await reset('--topic', `${topic}:1`, '--to-offset', '4')).toEqual([[1, 10, 4]])
    expect(await reset('--all-topics', '--shift-by', '-3')).toEqual([[0, 10, 7], [1, 10, 7]]) // biome-ignore format: rows
    expect(await reset(...both, '--shift-by', '50')).toEqual([[0, 10, 10], [1, 10, 10]]) // biome-ignore format: rows
    expect(await reset(...both, '--to-datetime', '@1700000004500')).toEqual([[0, 10, 3], [1, 10, 2]]) // biome-ignore format: rows
    expect(await reset(...both, '--to-datetime', '2030-01-01T00:00:00Z')).toEqual([[0, 10, 10], [1, 10, 10]]) // biome-ignore format: rows
    const plan = await done(['group', 'reset-offsets', group, ...both, '--shift-by', '-300'])
    expect(plan).toMatch(new RegExp(`^${topic} +0 +10 +0 +-10 +limited to the log$`, 'm'))
    expect(plan).toMatch(/Nothing was changed\. To do it, add --execute\./)
    expect(await done(['consume', topic, '-g', group, '-e'])).toBe('')
    await reset('--topic', `${topic}:1`, '--to-offset', '8', '--execute')
    expect(await done(['consume', topic, '-g', group, '-e'])).toBe('17\n19\n')
  })

  test('both commands move a group back to the offsets that --export has saved', async () => {
    const [topic, group] = [await filled(2), newName('group')]
    const tool = (args: string[], stdin = '') =>
      ottla(['kafka-consumer-groups', '--bootstrap-server', at().at(-1)!, '--group', group, '--reset-offsets', ...args], { stdin })
    const saved = async () => (await tool(['--all-topics', '--to-current', '--export'])).out
    const file = `${topic},0,3\n${topic},1,7\n`
    await tool(['--from-file', '-', '--execute'], file)
    expect(await saved()).toBe(file)
    await done(['group', 'reset-offsets', group, '--from-file', '-', '-t', `${topic}:1`, '--execute'], `${topic},0,0\n${topic},1,99`)
    expect(await saved()).toBe(`${topic},0,3\n${topic},1,10\n`)
    expect((await tool(['--from-file', '-', '--execute'], `${topic},5,0`)).err).toContain(`${topic}-5 does not exist`)
  })

  test('reset-offsets warns of a consumer that commits without being a member', async () => {
    const [topic, groupId] = [await filled(1), newName('group')]
    await using kafka = new Kafka({ bootstrapServers: at().at(-1)! })
    const consumer = kafka.consumer({ groupId, autoCommit: false })
    consumer.assign([{ topic, partition: 0, position: 'earliest' }])
    for (const offset of [1, 2, 3]) await consumer.commit([{ topic, partition: 0, offset }])
    expect((await ottla(at('group', 'reset-offsets', groupId, '--all-topics', '--to-earliest'))).err).toContain('stop that consumer first')
  })

  test('reset-offsets creates a group, and explains what it cannot do', async () => {
    const [topic, group] = [await filled(1), newName('group')]
    const reset = (...args: string[]) => ottla(at('group', 'reset-offsets', group, ...args))
    expect((await reset('-t', topic)).code).toBe(2)
    expect((await reset('-t', topic, '--to-earliest', '--to-latest')).err).toMatch(/give one of --to-earliest/)
    expect((await reset('--to-earliest')).err).toMatch(/--all-topics/)
    expect((await reset('-t', topic, '--to-datetime', 'yesterday')).err).toMatch(/--to-datetime is 'yesterday'/)
    expect(refused(await reset('--all-topics', '--to-earliest'))).toMatch(/has no committed offsets/)
    expect(refused(await reset('-t', topic, '--shift-by', '1'))).toMatch(/to shift/)
    expect(refused(await reset('-t', `${topic}:7`, '--to-earliest'))).toMatch(/no partition 7/)
    expect(refused(await reset('-t', 'missing', '--to-earliest'))).toMatch(/UNKNOWN_TOPIC_OR_PARTITION/)
    expect((await reset('-t', topic, '--to-offset', '5')).out).toMatch(/Group .* does not exist yet and will be created/)
    expect((await reset('-t', topic, '--to-offset', '5', '--execute')).code).toBe(0)
    expect(await done(['consume', topic, '-g', group, '-e'])).toBe('5\n6\n7\n8\n9\n')
  })

  test('delete and delete-offsets remove committed offsets', async () => {
    const [topic, group] = [await filled(2), newName('group')]
    await done(['consume', topic, '-g', group, '--from-beginning', '-n', '20'])
    expect(await done(['group', 'delete-offsets', group, '--topic', `${topic}:1`])).toBe(`Deleted the offset 10 of ${topic}-1.\n`)
    expect(refused(await ottla(at('group', 'delete-offsets', group, '--topic', `${topic}:1`)))).toMatch(/has no committed offsets for .*-1/)
    expect(jsonLines(await done(['group', 'describe', group, '--json']))[0].partitions).toHaveLength(1)
    await done(['group', 'delete', group])
    expect(refused(await ottla(at('group', 'describe', group)))).toMatch(/GROUP_ID_NOT_FOUND[\s\S]*ottla group list/)
    expect(refused(await ottla(at('group', 'delete', group)))).toMatch(/GROUP_ID_NOT_FOUND/)
    await done(['group', 'delete', group, '--if-exists'])
  })
})

test('cluster describe shows brokers and their leaderships', async () => {
  await filled(3)
  const [cluster] = jsonLines(await done(['cluster', 'describe', '--json']))
  expect(cluster.brokers).toMatchObject([{ id: 1 }])
  expect(cluster.brokers[0].leads).toBeGreaterThanOrEqual(3)
  expect(cluster).toMatchObject({ controller: 1, leaderless: [], underReplicated: [] })
  expect(await done(['cluster', 'describe'])).toMatch(/^BROKER +ADDRESS +RACK +LEADS +REPLICAS +CONTROLLER$/m)
})

/** Waits until the group is stable and has this many members. */
async function shared(group: string, memberCount: number): Promise<void> {
  for (const deadline = Date.now() + 15_000; ;) {
    const { out } = await ottla(at('group', 'describe', group, '--json'))
    const described = jsonLines(out)[0]
    if (described?.state === 'Stable' && described.members.length === memberCount) return
    if (Date.now() > deadline) throw new Error(`${group} has not ${memberCount} members: ${out}`)
  }
}
