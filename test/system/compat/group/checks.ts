// The checks of consumer groups for every client. Each check needs certain operations, so clients run those that they support.
// Members are processes of the client; `checkHistory` checks their output.

import { Group } from '../../../harness/group.ts'
import type { Member } from '../../../harness/member.ts'
import { type Check, expectEqual, expectTrue, type World } from '../client-contract.ts'
import type { GroupClient, MemberOrders } from './client.ts'
import { committedOffsets } from './probe.ts'
import { RecordStream } from './stream.ts'

/** Long, because a rebalance waits for heartbeats every 3 s and for the 6 s session of a dead member, and the machine may be busy. */
const MAX_WAIT_MS = 60_000
/** Time between two records of a partition, in milliseconds. */
const FLOW_MS = 20

export function groupChecks(client: GroupClient, world: World): Check[] {
  const check = (name: string, partitions: number, run: (scene: Scene) => Promise<void>): Check => ({
    name: `group: ${name}`,
    async run() {
      const scene = await Scene.open(client, world, partitions)
      try {
        await run(scene)
      } finally {
        await scene.close()
      }
    },
  })
  const checks = [
    check('three members join, one leaves, one dies, and no record is skipped', 6, joinLeaveDie),
    check('the next member continues at the committed offsets', 3, resume),
  ]
  if (client.statics) checks.push(check('a static member restarts and the others do not notice', 4, scene => staticRestart(scene, client)))
  if (client.cooperative !== undefined)
    checks.push(check('cooperative: what stays is never revoked, nothing skipped or doubled', 6, scene => cooperative(scene, client)))
  if (client.tool !== undefined)
    checks.push(check('administration: list, describe, offsets, lag, delete', 3, scene => administration(scene, client)))
  return checks
}

/** A group with a topic of its own. */
class Scene {
  readonly group: string
  readonly topic: string
  readonly partitions: number
  readonly stream: RecordStream
  readonly members: Group
  readonly bootstrap: string
  readonly #client: GroupClient

  static async open(client: GroupClient, world: World, partitions: number): Promise<Scene> {
    const topic = world.topicName('group')
    await world.createTopic(topic, partitions)
    return new Scene(client, world.bootstrap, topic, partitions)
  }

  private constructor(client: GroupClient, bootstrap: string, topic: string, partitions: number) {
    this.#client = client
    this.bootstrap = bootstrap
    this.topic = topic
    this.group = `of-${topic}`
    this.partitions = partitions
    this.members = new Group({ topic, partitions, timeoutMs: MAX_WAIT_MS, checksOnlySkips: client.handsOutStale })
    this.stream = new RecordStream(bootstrap, topic, partitions)
  }

  join(name: string, orders: Partial<MemberOrders> = {}): Member {
    return this.members.join(name, this.#client.launch({ group: this.group, topic: this.topic, ...orders }))
  }

  /** Stops a member with SIGTERM, while records are written if the client supports that. */
  async leave(member: Member): Promise<void> {
    const pause = this.#client.dropsAtItsEnd ?? false
    if (pause) {
      await this.stream.stop()
      await this.members.untilConsumed(this.stream.ends)
    }
    await member.leave()
    if (pause) this.stream.flow(FLOW_MS)
  }

  /** Stops the records, and checks the group's history. @returns the number of records that were consumed again */
  async verify(): Promise<number> {
    await this.stream.stop()
    return this.members.verify(this.stream.ends)
  }

  committed(): Promise<Map<number, number>> {
    return committedOffsets(this.bootstrap, this.group, this.topic, this.partitions)
  }

  async close(): Promise<void> {
    await this.members[Symbol.asyncDispose]()
    await this.stream.close()
  }
}

async function joinLeaveDie(scene: Scene): Promise<void> {
  const first = scene.join('first')
  await scene.members.untilBalanced()
  scene.stream.flow(FLOW_MS)
  const [second, third] = [scene.join('second'), scene.join('third')]
  await scene.members.untilBalanced()
  await scene.leave(second)
  await scene.members.untilBalanced()
  await third.kill()
  await scene.members.untilBalanced()
  await scene.verify()
  await first.leave()
}

async function resume(scene: Scene): Promise<void> {
  await scene.stream.send(40)
  const before = scene.join('before')
  await scene.members.untilConsumed(scene.stream.ends)
  await scene.members.until(
    'all is committed',
    async () => [...(await scene.committed()).values()].filter(offset => offset === 40).length === 3,
  )
  await before.leave()
  await scene.stream.send(10)
  const after = scene.join('after')
  expectEqual(await scene.verify(), 0, 'records that were consumed again')
  const seen = after.events.filter(event => event.kind === 'record').length
  expectEqual(seen, 30, 'records of the member that came after')
  await after.leave()
}

async function staticRestart(scene: Scene, client: GroupClient): Promise<void> {
  // Long enough for a JVM on a busy machine to restart in this time.
  const sessionMs = 30_000
  const a = scene.join('a', { instance: 'instance-a', sessionMs })
  await scene.members.untilBalanced()
  const b = scene.join('b', { instance: 'instance-b', sessionMs })
  await scene.members.untilBalanced()
  scene.stream.flow(FLOW_MS)
  const [ofA, ofB, noticed] = [[...a.owned].sort(), [...b.owned].sort(), moves(b)]
  await a.kill()
  const again = scene.join('a again', { instance: 'instance-a', sessionMs })
  await scene.members.untilBalanced()
  expectEqual([...again.owned].sort(), ofA, 'partitions after the restart')
  await (client.staticsLeave ? again.kill() : scene.leave(again))
  const third = scene.join('a for the third time', { instance: 'instance-a', sessionMs })
  await scene.members.untilBalanced()
  expectEqual([[...third.owned].sort(), [...b.owned].sort()], [ofA, ofB], 'partitions after the second restart')
  await scene.verify()
  expectEqual(moves(b), noticed, 'rebalances the other member noticed')
}

/**
 * Number of rebalances that moved partitions of this member. Others do not count, because franz-go's leader causes one whenever it returns.
 */
const moves = (member: Member) =>
  member.events.filter(event => (event.kind === 'assigned' || event.kind === 'revoked') && event.partitions?.length !== 0).length

async function cooperative(scene: Scene, client: GroupClient): Promise<void> {
  const orders = { assignor: client.cooperative! }
  const first = scene.join('first', orders)
  await scene.members.untilBalanced()
  scene.stream.flow(FLOW_MS)
  const second = scene.join('second', orders)
  await scene.members.untilBalanced()
  const kept = [...first.owned]
  scene.join('third', orders)
  await scene.members.untilBalanced()
  const lastKept = kept.filter(partition => first.owned.has(partition))
  const revoked = first.events.flatMap(event => (event.kind === 'revoked' ? (event.partitions ?? kept) : []))
  expectEqual(
    lastKept.filter(partition => revoked.includes(partition)),
    [],
    'partitions that stayed and were revoked on the way',
  )
  await scene.leave(second)
  await scene.members.untilBalanced()
  const repeated = await scene.verify()
  // A client that commits at intervals may start a moved partition a little before its last record.
  if (client.commitsWhatItGives) expectEqual(repeated, 0, 'records that were consumed again')
}

async function administration(scene: Scene, client: GroupClient): Promise<void> {
  const { group, topic } = scene
  const ask = (op: Parameters<NonNullable<GroupClient['tool']>>[0], offsets: Record<string, number> = {}) =>
    client.tool!(op, { group, topic, offsets })
  const outcomeOf = (op: Parameters<typeof ask>[0], offsets: Record<string, number> = {}) =>
    ask(op, offsets).then(
      () => 'nothing: it succeeded',
      (error: Error) => error.message,
    )
  /** Operations that the client does not have are skipped. */
  const has = async (op: Parameters<typeof ask>[0]) => !(await outcomeOf(op)).includes('has no operation')

  await scene.stream.send(20)
  const member = scene.join('member')
  await scene.members.until(
    'all is committed',
    async () => [...(await scene.committed()).values()].filter(offset => offset === 20).length === 3,
  )
  expectTrue(((await ask('groups')) as string[]).includes(group), 'the group is not listed')
  const { state, members } = (await ask('describe')) as { state: string; members: number }
  expectEqual([state, members], ['Stable', 1], 'described')
  expectEqual(await ask('committed'), { 0: 20, 1: 20, 2: 20 }, 'committed')
  const refused = await outcomeOf('delete')
  expectTrue(/non.?empty|not empty|NotEmpty|has members/i.test(refused), `the group with a member was to be deleted: it said ${refused}`)
  await member.leave()
  await scene.members.until('the group is empty', async () => ((await ask('describe')) as { state: string }).state === 'Empty')
  await scene.stream.send(5)
  if (await has('lag')) expectEqual(await ask('lag'), { 0: 5, 1: 5, 2: 5 }, 'lag')
  if ((await outcomeOf('alter', { 0: 20, 1: 10, 2: 0 })) === 'nothing: it succeeded') {
    expectEqual([...(await scene.committed()).values()], [20, 10, 0], 'committed after the change')
    const again = scene.join('again')
    await scene.members.until('the records after the reset', () => records(again) === 5 + 15 + 25)
    await again.leave()
    await scene.members.until('the group is empty again', async () => ((await ask('describe')) as { state: string }).state === 'Empty')
  } else {
    expectTrue(
      (await outcomeOf('alter')).includes('has no operation'),
      `offsets changed: it said ${await outcomeOf('alter', { 0: 20, 1: 10, 2: 0 })}`,
    )
  }
  const deletedOffsets = await outcomeOf('deleteOffsets')
  if (!deletedOffsets.includes('has no operation')) {
    expectEqual(deletedOffsets, 'nothing: it succeeded', 'offsets deleted')
    expectEqual((await scene.committed()).size, 0, 'offsets left')
  }
  expectEqual(await outcomeOf('delete'), 'nothing: it succeeded', 'group deleted')
  expectTrue(!((await ask('groups')) as string[]).includes(group), 'the deleted group is still listed')
}

const records = (member: Member) => member.events.filter(({ kind }) => kind === 'record').length
