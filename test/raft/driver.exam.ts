// Three drivers over the internal listener in simulated worlds. They elect a leader, replicate, lose their leader,
// and load what they missed.
import { expect, test } from 'vitest'
import { memoryEnv } from '../../src/env/memory/env.ts'
import { decodeMessage, encodeMessage } from '../../src/raft/codec.ts'
import { RaftDriver } from '../../src/raft/driver.ts'
import { QuorumWorld } from './quorum-world.ts'
import { Recorder } from './recorder.ts'

const SEEDS = Array.from({ length: 5 }, (_, i) => i + 1)

async function started(seed: number, options: ConstructorParameters<typeof QuorumWorld>[2] = {}): Promise<QuorumWorld> {
  const quorum = new QuorumWorld(seed, 3, options)
  quorum.startAll()
  await quorum.commit()
  await quorum.settle()
  return quorum
}

test.each(SEEDS)('three blank voters elect a leader at once, and all receive the same entries (seed %i)', async seed => {
  const quorum = new QuorumWorld(seed, 3)
  quorum.startAll()
  expect(await quorum.untilLeader()).toBeLessThan(200)
  for (let i = 0; i < 20; i++) await quorum.commit(1 + (i % 4))
  await quorum.settle()
  expect(quorum.leaders.size).toBe(1)
  quorum.done()
})

test.each(SEEDS)('a killed leader is replaced within 150 ms, and comes back as a follower (seed %i)', async seed => {
  const quorum = await started(seed)
  const first = quorum.leader!.nodeId
  quorum.propose(3)
  quorum.kill(first)
  expect(await quorum.commit()).toBeLessThan(150)
  expect(quorum.leader!.nodeId).not.toBe(first)
  quorum.restart(first)
  await quorum.until(() => quorum.up.length === 3, 1000)
  await quorum.settle()
  expect(quorum.members[first]!.driver.leaderId).toBe(quorum.leader!.nodeId)
  expect(quorum.leaders.size).toBe(2)
  quorum.done()
})

test.each(SEEDS)('after all are killed at once, the next leader has an epoch that was never used (seed %i)', async seed => {
  const quorum = await started(seed)
  for (let round = 0; round < 3; round++) {
    quorum.propose(2)
    for (const nodeId of quorum.voterIds) quorum.kill(nodeId, { power: round % 2 === 0 })
    for (const nodeId of quorum.voterIds) quorum.restart(nodeId)
    await quorum.commit(3)
  }
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('entries that only an isolated leader has are truncated, and stay removed after a restart (seed %i)', async seed => {
  const quorum = await started(seed)
  const first = quorum.leader!.nodeId
  const others = quorum.voterIds.filter(id => id !== first)
  quorum.separate([first], others)
  for (let i = 0; i < 5; i++) {
    quorum.propose(2)
    await quorum.world.runFor(20)
  }
  const longEnd = quorum.members[first]!.driver.logEndOffset
  await quorum.until(() => quorum.up.some(({ nodeId, driver }) => nodeId !== first && driver.isLeader), 5000)
  await quorum.commit()
  await quorum.until(() => !quorum.members[first]!.driver.isLeader, 2000)
  expect(longEnd).toBeGreaterThan(quorum.agreed.length)
  quorum.world.network.healAll()
  await quorum.settle()
  await quorum.commit()
  await quorum.settle()
  quorum.kill(first, { power: true })
  quorum.restart(first)
  await quorum.until(() => quorum.up.length === 3, 1000)
  await quorum.settle()
  await quorum.commit(4)
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('a voter that missed more than the log contains gets a snapshot in several chunks (seed %i)', async seed => {
  const quorum = await started(seed, { snapshotEveryEntries: 30 })
  const behind = quorum.up.find(({ driver }) => !driver.isLeader)!.nodeId
  quorum.kill(behind)
  // More than is kept in memory, so that the snapshot is needed.
  for (let i = 0; i < 40; i++) {
    quorum.leader!.driver.propose([Buffer.alloc(64 * 1024, `${i}`)])
    await quorum.commit(3)
  }
  quorum.restart(behind)
  await quorum.until(() => quorum.members[behind] !== undefined, 1000)
  const { recorder } = quorum.members[behind]!
  await quorum.settle()
  expect(recorder.snapshotsLoaded).toBeGreaterThan(0)
  await quorum.commit()
  await quorum.settle()
  quorum.kill(behind, { power: true })
  quorum.restart(behind)
  await quorum.until(() => quorum.up.length === 3, 1000)
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('a snapshot replaces a longer log that was never committed (seed %i)', async seed => {
  const quorum = await started(seed, { snapshotEveryEntries: 30 })
  const first = quorum.leader!.nodeId
  const others = quorum.voterIds.filter(id => id !== first)
  quorum.separate([first], others)
  for (let i = 0; i < 60; i++) quorum.propose(2)
  await quorum.until(() => quorum.up.some(({ nodeId, driver }) => nodeId !== first && driver.isLeader), 5000)
  for (let i = 0; i < 14; i++) {
    quorum.leader!.driver.propose([Buffer.alloc(128 * 1024, `${i}`)])
    await quorum.commit(2)
  }
  await quorum.until(() => !quorum.members[first]!.driver.isLeader, 3000)
  expect(quorum.members[first]!.driver.logEndOffset).toBeGreaterThan(quorum.agreed.length)
  quorum.world.network.healAll()
  await quorum.settle()
  expect(quorum.members[first]!.recorder.snapshotsLoaded).toBe(1)
  quorum.kill(first, { power: true })
  quorum.restart(first)
  await quorum.until(() => quorum.up.length === 3, 1000)
  await quorum.commit()
  await quorum.settle()
  quorum.done()
})

test('a voter that is only slightly behind a snapshot does not need it', async () => {
  const quorum = await started(4, { snapshotEveryEntries: 30 })
  const behind = quorum.up.find(({ driver }) => !driver.isLeader)!.nodeId
  quorum.kill(behind)
  for (let i = 0; i < 40; i++) await quorum.commit()
  expect(quorum.leader!.recorder.snapshotsTaken).toBeGreaterThan(0)
  quorum.restart(behind)
  await quorum.until(() => quorum.members[behind] !== undefined, 1000)
  await quorum.settle()
  expect(quorum.members[behind]!.recorder.snapshotsLoaded).toBe(0)
  quorum.done()
})

test('entries kept for slow followers stay until the next snapshot, however many are added', async () => {
  const quorum = await started(6, { snapshotEveryEntries: 30 })
  const behind = quorum.up.find(({ driver }) => !driver.isLeader)!.nodeId
  for (let i = 0; i < 5; i++) await quorum.commit()
  quorum.kill(behind)
  while (quorum.leader!.recorder.snapshotsTaken === 0) await quorum.commit()
  for (let i = 0; i < 10; i++) {
    quorum.leader!.driver.propose([Buffer.alloc(256 * 1024, `${i}`)])
    await quorum.commit()
  }
  expect(quorum.leader!.recorder.snapshotsTaken).toBe(1)
  quorum.restart(behind)
  await quorum.until(() => quorum.members[behind] !== undefined, 1000)
  await quorum.settle(1000)
  expect(quorum.members[behind]!.recorder.snapshotsLoaded).toBe(0)
  quorum.done()
})

test.each(SEEDS)('a voter that is far behind gets entries from disk, a limited part at a time (seed %i)', async seed => {
  const quorum = await started(seed, { snapshotEveryEntries: 100_000 })
  const behind = quorum.up.find(({ driver }) => !driver.isLeader)!.nodeId
  quorum.kill(behind)
  for (let i = 0; i < 30; i++) {
    for (let nth = 0; nth < 4; nth++) quorum.leader!.driver.propose([Buffer.alloc(64 * 1024, `${i}/${nth}`)])
    await quorum.commit()
  }
  quorum.restart(behind)
  await quorum.until(() => quorum.members[behind] !== undefined, 1000)
  await quorum.settle()
  expect(quorum.members[behind]!.recorder.snapshotsLoaded).toBe(0)
  quorum.done()
})

test.each(SEEDS)('a blank node under an old id observes and never votes (seed %i)', async seed => {
  const quorum = await started(seed)
  const lost = quorum.up.find(({ driver }) => !driver.isLeader)!.nodeId
  quorum.kill(lost)
  quorum.restart(lost, { directoryId: 'a new one' })
  await quorum.until(() => quorum.members[lost] !== undefined, 1000)
  await quorum.commit()
  await quorum.settle()
  const { observers, voters } = quorum.leader!.driver.describe()
  expect(observers).toMatchObject([{ nodeId: lost, directoryId: 'a new one' }])
  expect(voters.map(({ nodeId }) => nodeId)).toEqual([1, 2, 3])
  expect(voters.find(({ nodeId }) => nodeId === lost)).toMatchObject({ directoryId: `directory-${lost}` })
  // Without the leader, only one voter is left, which never has a majority.
  quorum.kill(quorum.leader!.nodeId)
  await quorum.world.runFor(3000)
  expect(quorum.leader).toBeUndefined()
  quorum.done()
})

test.each(SEEDS)('a replaced disk is no longer described after it is removed from the voters (seed %i)', async seed => {
  const quorum = await started(seed)
  const nodeId = quorum.up.find(({ driver }) => !driver.isLeader)!.nodeId
  quorum.kill(nodeId)
  quorum.restart(nodeId, { directoryId: 'a new one' })
  await quorum.until(() => quorum.members[nodeId] !== undefined, 1000)
  await quorum.commit()
  await quorum.settle()
  quorum.leader!.driver.changeVoters({ type: 'remove', voter: { nodeId, directoryId: `directory-${nodeId}` } })
  await quorum.settle()
  expect(quorum.leader!.driver.describe().observers).toMatchObject([{ nodeId, directoryId: 'a new one' }])
  quorum.done()
})

test.each(SEEDS)('an observer receives all entries, even from another leader, and is described (seed %i)', async seed => {
  const quorum = await started(seed)
  quorum.start(7)
  await quorum.until(() => quorum.members[7] !== undefined, 1000)
  for (let i = 0; i < 5; i++) await quorum.commit(2)
  await quorum.settle()
  quorum.kill(quorum.leader!.nodeId)
  await quorum.commit()
  await quorum.settle()
  await quorum.world.runFor(1000)
  const described = quorum.leader!.driver.describe()
  expect(described.leaderId).toBe(quorum.leader!.nodeId)
  expect(described.highWatermark).toBe(quorum.agreed.length)
  expect(described.observers).toMatchObject([{ nodeId: 7, directoryId: 'directory-7', logEndOffset: quorum.agreed.length }])
  const wall = quorum.world.env('n7').clock.wallTime()
  for (const { lastFetchMs, lastCaughtUpMs } of described.observers) {
    expect(wall - lastFetchMs).toBeLessThan(1000)
    expect(wall - lastCaughtUpMs).toBeLessThan(1000)
  }
  expect(quorum.members[7]!.driver.describe()).toMatchObject({
    leaderId: described.leaderId,
    voters: [{ nodeId: 1 }, { nodeId: 2 }, { nodeId: 3 }],
  })
  quorum.done()
})

test.each(SEEDS)('a leader that resigns is replaced at once, without waiting for a timeout (seed %i)', async seed => {
  const quorum = await started(seed)
  const first = quorum.leader!
  first.driver.resign()
  expect(first.driver.isLeader).toBe(false)
  expect(await quorum.untilLeader()).toBeLessThan(60)
  expect(quorum.leader!.nodeId).not.toBe(first.nodeId)
  await quorum.commit()
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('an orderly stop of the leader costs hardly any time, and all nodes restart with their data (seed %i)', async seed => {
  const quorum = await started(seed)
  const leader = quorum.leader!
  leader.driver.resign()
  const closing = leader.close()
  await quorum.commit()
  await quorum.world.run(() => closing)
  for (const { close } of quorum.up) await quorum.world.run(close)
  for (const nodeId of quorum.voterIds) quorum.kill(nodeId)
  for (const nodeId of quorum.voterIds) quorum.restart(nodeId)
  await quorum.commit()
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('a process that is paused for seconds loses no entries and causes no repeated elections (seed %i)', async seed => {
  const quorum = await started(seed)
  const epoch = quorum.leader!.driver.epoch
  for (const { host, driver } of quorum.up) if (!driver.isLeader) quorum.world.host(host).pausedUntil = quorum.world.now + 700
  await quorum.world.runFor(2000)
  await quorum.commit()
  expect(quorum.leader!.driver.epoch).toBe(epoch)
  quorum.world.host(quorum.leader!.host).pausedUntil = quorum.world.now + 4000
  await quorum.world.runFor(5000)
  await quorum.commit()
  await quorum.settle()
  expect(quorum.leader!.driver.epoch).toBeLessThanOrEqual(epoch + 2)
  quorum.done()
})

test.each(SEEDS)('proposals of one turn are sent and flushed together, and are never split (seed %i)', async seed => {
  const quorum = await started(seed)
  const { driver, recorder } = quorum.leader!
  const before = recorder.calls.length
  const ends = [3, 1, 4, 1, 5].map(count => {
    quorum.propose(count)
    return driver.logEndOffset
  })
  await quorum.until(() => driver.committedOffset === ends.at(-1), 1000)
  for (const end of recorder.calls.slice(before)) expect(ends).toContain(end)
  expect(recorder.calls.length - before).toBe(1)
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('a failed append stops only that node (seed %i)', async seed => {
  const quorum = await started(seed)
  const leader = quorum.leader!.nodeId
  quorum.world.host(`n${leader}`).storage.failNext({ operation: 'batch', code: 'EIO' })
  quorum.propose()
  await quorum.until(() => quorum.world.failures.length === 1, 1000)
  expect(quorum.world.failures.map(({ host }) => host)).toEqual([`n${leader}`])
  expect(quorum.members[leader]!.driver.isLeader).toBe(false)
  quorum.world.failures.length = 0
  quorum.kill(leader)
  await quorum.commit()
  quorum.done()
})

test('the data of a quorum of one can be opened by one of three voters', async () => {
  const quorum = new QuorumWorld(3, 1)
  quorum.startAll()
  for (let i = 0; i < 5; i++) await quorum.commit(2)
  await quorum.world.run(quorum.members[1]!.close)
  const known = [...quorum.agreed]
  const grown = new QuorumWorld(3, 3)
  // Copies its disk to a node in a quorum of three.
  const from = quorum.world.host('n1').storage
  Object.assign(grown.world.host('n1'), { storage: from })
  grown.world.host('n1').crash({ power: false })
  grown.restart(1)
  for (const nodeId of [2, 3]) grown.start(nodeId)
  await grown.commit()
  await grown.settle()
  expect(grown.agreed.slice(0, known.length)).toEqual(known)
  grown.acknowledged.length = 0
  grown.done()
})

test.each(SEEDS)('a quorum of one serves observers, with older entries from disk or as a snapshot (seed %i)', async seed => {
  const quorum = new QuorumWorld(seed, 1, seed % 2 === 0 ? { snapshotEveryEntries: 40 } : {})
  quorum.startAll()
  for (let i = 0; i < 30; i++) await quorum.commit(2)
  quorum.start(7)
  await quorum.until(() => quorum.members[7]?.recorder.log.length === quorum.agreed.length, 2000)
  expect(quorum.members[7]!.recorder.snapshotsLoaded).toBe(seed % 2 === 0 ? 1 : 0)
  for (let i = 0; i < 50; i++) await quorum.commit(2)
  await quorum.settle()
  quorum.kill(1)
  quorum.restart(1)
  await quorum.commit()
  await quorum.settle()
  quorum.done()
})

test.each(SEEDS)('a change of the voters survives the deletion of its log entry, and is contained in snapshots (seed %i)', async seed => {
  const quorum = await started(seed, { snapshotEveryEntries: 30 })
  const removed = quorum.voterIds.find(id => id !== quorum.leader!.nodeId)!
  const kept = quorum.voterIds.filter(id => id !== removed)
  const made = quorum.leader!.driver.changeVoters({ type: 'remove', voter: { nodeId: removed, directoryId: `directory-${removed}` } })
  expect(made).toBeTypeOf('number')
  for (let i = 0; i < 60; i++) await quorum.commit(2)
  expect(quorum.leader!.recorder.snapshotsTaken).toBeGreaterThan(0)
  for (const nodeId of quorum.voterIds) quorum.kill(nodeId, { power: true })
  for (const nodeId of quorum.voterIds) quorum.restart(nodeId)
  quorum.start(7)
  await quorum.until(() => quorum.up.length === 4, 2000)
  await quorum.commit()
  await quorum.settle()
  for (const { driver } of quorum.up) expect(driver.voters.map(({ nodeId }) => nodeId)).toEqual(kept)
  expect(kept).toContain(quorum.leader!.nodeId)
  quorum.done()
})

test('a message that came before the start gets its response after it', async () => {
  const env = memoryEnv()
  const [voters, sent] = [[1, 2, 3].map(nodeId => ({ nodeId, directoryId: `directory-${nodeId}` })), [] as string[]]
  const driver = await RaftDriver.open(env, {
    directory: '/data',
    meta: await env.kv.open('/data/meta'),
    ...voters[2]!,
    voters,
    transport: {
      send: (to, [bytes]) => void sent.push(decodeMessage(Buffer.from(bytes!), { from: 3, directoryId: 'directory-3', to }).type),
    },
    fetchTimeoutMs: 1000,
    electionTimeoutMs: 300,
    fail: error => expect.fail(error.message),
  })
  const ends = { from: 1, directoryId: 'directory-1', to: 3 }
  const question = { type: 'preVote', ...ends, epoch: 0, lastEpoch: 0, endOffset: 0, voterDirectoryId: 'directory-3' } as const
  driver.receive(encodeMessage(question), { ...voters[0]!, notice: () => {}, onClose: () => () => {} })
  expect(sent).toEqual([])
  await driver.start(new Recorder())
  expect(sent).toEqual(['preVoteAnswer'])
  await driver.close()
})

test.each(SEEDS)('a leader whose disk hangs is replaced within 2 s, and gets the entries of its successor (seed %i)', async seed => {
  const quorum = await started(seed)
  const { host, driver, nodeId } = quorum.leader!
  quorum.world.host(host).hangs.start({})
  quorum.propose()
  await quorum.until(() => driver.leaderId !== -1 && driver.leaderId !== nodeId, 2000)
  await quorum.commit()
  await quorum.settle(100)
  quorum.world.host(host).hangs.end()
  await quorum.world.runFor(3000)
  expect(quorum.leaders.size).toBe(2)
  quorum.done()
})

test.each(SEEDS)('a leader whose links stall at a large entry is replaced within 2 s, and does not return (seed %i)', async seed => {
  const quorum = await started(seed)
  const first = quorum.leader!
  for (const { host } of quorum.up.filter(member => member !== first)) {
    quorum.world.network.dropLargePackets(first.host, host)
    quorum.world.network.dropLargePackets(host, first.host)
  }
  quorum.propose(300)
  await quorum.until(() => (quorum.leader ?? first) !== first, 2000)
  await quorum.commit(300)
  await quorum.world.runFor(10_000)
  expect(quorum.leaders.size).toBe(2)
  quorum.done()
})
