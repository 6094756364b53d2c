// The checks of consumer groups for every client. Each check needs certain operations, so clients run those that they support.
// Members are processes of the client; verdict.ts checks their output, and no check relies on what the client says about success.

import { Member } from '../../../harness/member.ts'
import { type Check, eventually, expectEqual, expectTrue, type World } from '../client-contract.ts'
import type { GroupClient, MemberOrders } from './client.ts'
import { committedOffsets } from './probe.ts'
import { RecordStream } from './stream.ts'
import { judgeGroup } from './verdict.ts'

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
  readonly members: Member[] = []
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
    this.stream = new RecordStream(bootstrap, topic, partitions)
  }

  join(name: string, orders: Partial<MemberOrders> = {}): Member {
    const member = new Member(name, this.#client.launch({ group: this.group, topic: this.topic, ...orders }))
    this.members.push(member)
    return member
  }

  /** Waits until these members share all partitions: each one owns at least one, and no partition has two owners. */
  async shared(members: readonly Member[]): Promise<void> {
    await this.until(`${members.length} members share ${this.partitions} partitions`, () => {
      for (const member of members) if (member.ended) throw new Error(`it ended: ${member}`)
      const owned = members.flatMap(member => [...member.owned])
      return owned.length === this.partitions && new Set(owned).size === this.partitions && members.every(member => member.owned.size > 0)
    })
  }

  /** Stops a member with SIGTERM, while records are written if the client supports that. */
  async leave(member: Member): Promise<void> {
    const pause = this.#client.dropsAtItsEnd ?? false
    if (pause) {
      await this.stream.stop()
      await this.caughtUp()
    }
    await member.leave()
    if (pause) this.stream.flow(FLOW_MS)
  }

  /** Waits until the members have got all records that were sent so far. */
  async caughtUp(): Promise<void> {
    const { ends } = this.stream
    await this.until('the group has seen everything', () => this.#judge(ends).seen >= this.#sum(ends))
  }

  /** @param o.doubled  largest allowed number of records that are seen twice */
  expectPromises({ doubled }: { doubled: number }): void {
    const verdict = this.#judge(this.stream.ends)
    const { handsOutStale = false } = this.#client
    expectEqual(verdict.violations.filter(({ kind }) => kind === 'skipped' || !handsOutStale).slice(0, 3), [], 'broken promises')
    expectTrue(verdict.doubled <= doubled, `${verdict.doubled} records were seen twice`)
  }

  committed(): Promise<Map<number, number>> {
    return committedOffsets(this.bootstrap, this.group, this.topic, this.partitions)
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await eventually(what, async () => await holds(), MAX_WAIT_MS)
    } catch (error) {
      const broken = this.#judge(this.stream.ends).violations.map(({ sentence }) => sentence)
      throw new Error(`${(error as Error).message}; ${this.members.join('; ')}; ${broken.slice(0, 5).join('; ')}`, { cause: error })
    }
  }

  async close(): Promise<void> {
    for (const member of this.members) member.kill()
    await this.stream.close()
  }

  #judge(ends: ReadonlyMap<number, number>) {
    return judgeGroup(
      this.members.flatMap(member => member.events),
      ends,
    )
  }

  #sum(ends: ReadonlyMap<number, number>): number {
    return [...ends.values()].reduce((sum, end) => sum + end, 0)
  }
}

async function joinLeaveDie(scene: Scene): Promise<void> {
  const first = scene.join('first')
  await scene.shared([first])
  scene.stream.flow(FLOW_MS)
  const [second, third] = [scene.join('second'), scene.join('third')]
  await scene.shared([first, second, third])
  await scene.leave(second)
  await scene.shared([first, third])
  await third.die()
  await scene.shared([first])
  await scene.stream.stop()
  await scene.caughtUp()
  scene.expectPromises({ doubled: Number.POSITIVE_INFINITY })
  await first.leave()
}

async function resume(scene: Scene): Promise<void> {
  await scene.stream.send(40)
  const before = scene.join('before')
  await scene.caughtUp()
  await scene.until('all is committed', async () => [...(await scene.committed()).values()].filter(offset => offset === 40).length === 3)
  await before.leave()
  await scene.stream.send(10)
  const after = scene.join('after')
  await scene.caughtUp()
  scene.expectPromises({ doubled: 0 })
  const seen = after.events.filter(event => event.kind === 'record').length
  expectEqual(seen, 30, 'records of the member that came after')
  await after.leave()
}

async function staticRestart(scene: Scene, client: GroupClient): Promise<void> {
  // Long enough for a JVM on a busy machine to restart in this time.
  const sessionMs = 30_000
  const a = scene.join('a', { instance: 'instance-a', sessionMs })
  await scene.shared([a])
  const b = scene.join('b', { instance: 'instance-b', sessionMs })
  await scene.shared([a, b])
  scene.stream.flow(FLOW_MS)
  const [ofA, ofB, noticed] = [[...a.owned].sort(), [...b.owned].sort(), moves(b)]
  await a.die()
  const again = scene.join('a again', { instance: 'instance-a', sessionMs })
  await scene.shared([again, b])
  expectEqual([...again.owned].sort(), ofA, 'partitions after the restart')
  await (client.staticsLeave ? again.die() : scene.leave(again))
  const third = scene.join('a for the third time', { instance: 'instance-a', sessionMs })
  await scene.shared([third, b])
  expectEqual([[...third.owned].sort(), [...b.owned].sort()], [ofA, ofB], 'partitions after the second restart')
  await scene.stream.stop()
  await scene.caughtUp()
  scene.expectPromises({ doubled: Number.POSITIVE_INFINITY })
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
  await scene.shared([first])
  scene.stream.flow(FLOW_MS)
  const second = scene.join('second', orders)
  await scene.shared([first, second])
  const kept = [...first.owned]
  const third = scene.join('third', orders)
  await scene.shared([first, second, third])
  const lastKept = kept.filter(partition => first.owned.has(partition))
  const revoked = first.events.flatMap(event => (event.kind === 'revoked' ? (event.partitions ?? kept) : []))
  expectEqual(
    lastKept.filter(partition => revoked.includes(partition)),
    [],
    'partitions that stayed and were revoked on the way',
  )
  await scene.leave(second)
  await scene.shared([first, third])
  await scene.stream.stop()
  await scene.caughtUp()
  // A client that commits at intervals may start a moved partition a little before its last record.
  scene.expectPromises({ doubled: client.commitsWhatItGives ? 0 : Number.POSITIVE_INFINITY })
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
  await scene.until('all is committed', async () => [...(await scene.committed()).values()].filter(offset => offset === 20).length === 3)
  expectTrue(((await ask('groups')) as string[]).includes(group), 'the group is not listed')
  const { state, members } = (await ask('describe')) as { state: string; members: number }
  expectEqual([state, members], ['Stable', 1], 'described')
  expectEqual(await ask('committed'), { 0: 20, 1: 20, 2: 20 }, 'committed')
  const refused = await outcomeOf('delete')
  expectTrue(/non.?empty|not empty|NotEmpty|has members/i.test(refused), `the group with a member was to be deleted: it said ${refused}`)
  await member.leave()
  await scene.until('the group is empty', async () => ((await ask('describe')) as { state: string }).state === 'Empty')
  await scene.stream.send(5)
  if (await has('lag')) expectEqual(await ask('lag'), { 0: 5, 1: 5, 2: 5 }, 'lag')
  if ((await outcomeOf('alter', { 0: 20, 1: 10, 2: 0 })) === 'nothing: it succeeded') {
    expectEqual([...(await scene.committed()).values()], [20, 10, 0], 'committed after the change')
    const again = scene.join('again')
    await scene.until('the records after the reset', () => records(again) === 5 + 15 + 25)
    await again.leave()
    await scene.until('the group is empty again', async () => ((await ask('describe')) as { state: string }).state === 'Empty')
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
