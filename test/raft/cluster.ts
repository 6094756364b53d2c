// Conversations with a whole quorum on virtual time. Messages and flushes take 1 ms.
// Random numbers are an eighth of their range times the node id.
//   cluster voters=1,2,3 [observers=4] [noticing] all blank; noticing: the nodes notice closed connections
//     [controllers]: only the observers are brokers
//   copy 2 (its disk) · restore 2 (the copy replaces its disk; it must be down)
//   start 1 2 3 · crash 1 · wipe 1 (crashes and loses its disk) · run MS · propose 1 N (one proposal of N entries) · resign 1 · snapshot 1
//   cut 1>2 1<>3 … · heal · pause 1 MS · disk 3 MS (duration of its next flushes; 0: as before)
//   hang 1 MS (its disk finishes nothing) · stall 1 MS (its links pass no entries)
//   add 1 4 · remove 1 3 [DIRECTORY] changes the voters through leader 1
//   messages on|off prints every message that arrives, except fetch requests and their answers
//   show [1 …]
// Prints when a node becomes candidate or leader, follows a leader, commits entries (leaders only),
// truncates its log or installs a snapshot.

import { Checks, type Witness } from '../../fuzz/raft/checks.ts'
import { type DiskCopy, SimulatedDisk } from '../../fuzz/raft/disk.ts'
import { EventQueue } from '../../fuzz/raft/event-queue.ts'
import { messageText } from '../../fuzz/raft/message-text.ts'
import { SimulatedNode, type Surroundings } from '../../fuzz/raft/node.ts'
import { type Plan, planOf } from '../../fuzz/raft/plan.ts'
import { isStalled } from '../../fuzz/raft/stalls.ts'
import { SeededRandom } from '../../src/env/virtual/random.ts'
import { refusalOf, type VoterChange } from '../../src/raft/core/membership.ts'
import type { RaftMessage } from '../../src/raft/messages.ts'
import type { Voter } from '../../src/raft/types.ts'

/** Node 1 always draws an eighth of the range, node 2 two eighths, and so on. */
class SteadyRandom extends SeededRandom {
  readonly #fraction: number
  constructor(nodeId: number) {
    super(0, '')
    this.#fraction = nodeId / 8
  }
  override next(): number {
    return this.#fraction * 2 ** 32
  }
  override fraction(): number {
    return this.#fraction
  }
}

const PLAN: Plan = {
  ...planOf(1),
  fetchTimeoutMs: 1000,
  electionTimeoutMs: 300,
  snapshotEveryEntries: 1_000_000,
  keptEntries: 0,
  flushMs: 1,
  slowFlushChance: 0,
  slowReads: false,
}

export class Cluster implements Surroundings {
  plan = PLAN
  readonly checks = new Checks()
  readonly isHealed = false
  readonly postponesSnapshots = false
  now = 0
  #voters: Voter[] = []
  #noticing = false
  #printed: RegExp | undefined
  #transcript: string[] = []
  readonly #queue = new EventQueue()
  readonly #disks = new Map<number, SimulatedDisk>()
  readonly #nodes = new Map<number, SimulatedNode>()
  readonly #copies = new Map<number, DiskCopy>()
  readonly #wiped = new Set<number>()
  readonly #cut = new Set<string>()
  readonly #flushMs = new Map<SimulatedNode, number>()
  readonly #seen = new Map<number, { role: string; text: string; voters: string; highWatermark: number; generation: number }>()

  say(line: string): string[] {
    const [verb = '', ...words] = line.split(/\s+/)
    this.#transcript = []
    const id = Number(words[0])
    switch (verb) {
      case 'cluster':
        this.#open(words)
        break
      case 'start':
        for (const word of words) this.#start(Number(word))
        break
      case 'crash':
        this.#crash(id)
        break
      case 'wipe':
        if (this.#nodes.has(id)) this.#crash(id)
        this.#wiped.add(id)
        this.#disks.set(id, new SimulatedDisk(new SteadyRandom(id)))
        break
      case 'copy':
        this.#copies.set(id, this.#disks.get(id)!.copy())
        break
      case 'restore':
        this.#disks.get(id)!.restore(this.#copies.get(id)!)
        this.checks.hasOldCopies = true
        break
      case 'run':
        this.#run(Number(words[0]))
        break
      case 'propose':
        this.#node(id).run({ type: 'proposed', proposals: [Array.from({ length: Number(words[1]) }, () => Buffer.from(`${this.now}`))] })
        break
      case 'add':
      case 'remove':
        this.#changeVoters(this.#node(id), {
          type: verb,
          voter: { nodeId: Number(words[1]), directoryId: words[2] ?? this.#directoryOf(Number(words[1])) },
        })
        break
      case 'resign':
        this.#node(id).run({ type: 'resign' })
        break
      case 'snapshot':
        this.#node(id).takeSnapshot()
        break
      case 'cut':
        for (const word of words) {
          const [from, to] = word.split(/<?>/)
          this.#cut.add(`${from}>${to}`)
          if (word.includes('<>')) this.#cut.add(`${to}>${from}`)
        }
        break
      case 'heal':
        this.#cut.clear()
        break
      case 'pause':
        this.#node(id).pausedUntil = this.now + Number(words[1])
        break
      case 'hang':
        this.#node(id).hungUntil = this.now + Number(words[1])
        break
      case 'stall':
        this.#node(id).stalledUntil = this.now + Number(words[1])
        break
      case 'disk':
        this.#flushMs.set(this.#node(id), Number(words[1]))
        break
      case 'messages':
        this.#printed = words[0] === 'on' ? /vote|quorum|snapshot/i : undefined
        break
      case 'show':
        for (const nodeId of words.length > 0 ? words.map(Number) : [...this.#nodes.keys()].sort())
          this.#transcript.push(this.#show(nodeId))
        break
      default:
        throw new Error(`no such event: ${line}`)
    }
    this.#observe()
    return this.#transcript
  }

  // ------------------------------------------------------------------------------------------------------- what nodes ask for

  witnessOf({ nodeId, directoryId }: Voter): Witness | undefined {
    if (this.#directoryOf(nodeId) !== directoryId) return undefined
    const onDisk = this.#disks.get(nodeId)!
    return this.#nodes.get(nodeId) ?? { nodeId, directoryId, isVoter: true, log: onDisk.log, onDisk }
  }

  #directoryOf(nodeId: number): string {
    return this.#wiped.has(nodeId) ? 'blank' : `d${nodeId}`
  }

  send(message: RaftMessage): void {
    if (isStalled(message, this.#nodes, this.now)) return
    this.#queue.add(this.now + 1, () => {
      const node = this.#nodes.get(message.to)
      if (node === undefined || this.#cut.has(`${message.from}>${message.to}`)) return
      this.#whenAwake(node, () => {
        if (this.#printed?.test(message.type)) this.#transcript.push(`${Math.round(this.now)}: ${messageText(message)}`)
        node.run({ type: 'received', message })
      })
    })
  }

  wakeAt(node: SimulatedNode, at: number): void {
    this.#queue.add(at, () => this.#whenAwake(node, () => node.wake(at)))
  }

  /** Used only for work of the disk here. */
  later(node: SimulatedNode, _delayMs: number, what: () => void): void {
    this.#queue.add(this.now + (this.#flushMs.get(node) || 1), () => this.#whenAwake(node, what))
  }

  #whenAwake(node: SimulatedNode, what: () => void): void {
    if (!node.isAlive) return
    if (node.pausedUntil > this.now) this.#queue.add(node.pausedUntil, () => this.#whenAwake(node, what))
    else what()
  }

  // -------------------------------------------------------------------------------------------------------------------- events

  #open(words: readonly string[]): void {
    const ids = (name: string) =>
      words
        .find(word => word.startsWith(`${name}=`))
        ?.slice(name.length + 1)
        .split(',')
        .map(Number) ?? []
    this.#voters = ids('voters').map(nodeId => ({ nodeId, directoryId: `d${nodeId}` }))
    this.plan = { ...PLAN, areVotersBrokers: !words.includes('controllers') }
    this.#noticing = words.includes('noticing')
    for (const id of [...ids('voters'), ...ids('observers')]) this.#disks.set(id, new SimulatedDisk(new SteadyRandom(id)))
  }

  #start(nodeId: number): void {
    const voter = { nodeId, directoryId: this.#directoryOf(nodeId) }
    const node = new SimulatedNode({ voter, voters: this.#voters, disk: this.#disks.get(nodeId)!, random: new SteadyRandom(nodeId) }, this)
    this.#nodes.set(nodeId, node)
    node.run({ type: 'start' })
    if (this.#noticing) for (const other of this.#nodes.values()) if (other !== node) other.run({ type: 'peerConnected', nodeId })
  }

  #crash(nodeId: number): void {
    this.#node(nodeId).crash()
    this.#nodes.delete(nodeId)
    this.#seen.delete(nodeId)
    if (this.#noticing) for (const other of this.#nodes.values()) other.run({ type: 'peerLost', nodeId, why: 'refused' })
  }

  #run(ms: number): void {
    const until = this.now + ms
    let event = this.#queue.take()
    for (; event !== undefined && event.at <= until; event = this.#queue.take()) {
      this.now = Math.max(this.now, event.at)
      event.what()
      this.#observe()
    }
    if (event !== undefined) this.#queue.add(event.at, event.what)
    this.now = until
  }

  #observe(): void {
    for (const [id, { state }] of this.#nodes) {
      const { role, epoch, leaderId, highWatermark } = state
      const { generation, endOffset } = state.log
      const text =
        role === 'leader' ? `leads epoch ${epoch}` : leaderId !== -1 ? `follows ${leaderId} in epoch ${epoch}` : `${role} in epoch ${epoch}`
      const seen = this.#seen.get(id)
      const voters = state.voters.map(({ nodeId }) => nodeId).join(',')
      this.#seen.set(id, { role, text, voters, highWatermark, generation })
      const at = `${Math.round(this.now)}: ${id}`
      if (seen?.text !== text) this.#transcript.push(`${at} ${text}`)
      if (seen !== undefined && seen.voters !== voters) this.#transcript.push(`${at} knows the voters ${voters}`)
      if (seen !== undefined && seen.generation !== generation) {
        this.#transcript.push(
          state.log.startOffset === endOffset && endOffset > 0
            ? `${at} takes a snapshot over, up to ${endOffset}`
            : `${at} cuts its log at ${endOffset}`,
        )
      }
      if (role === 'leader' && highWatermark > (seen?.highWatermark ?? 0)) this.#transcript.push(`${at} commits ${highWatermark}`)
    }
  }

  #changeVoters(leader: SimulatedNode, change: VoterChange): void {
    const refusal = refusalOf(leader.state, change, this.now)
    if (refusal === undefined) leader.run({ type: 'votersChanged', change })
    else this.#transcript.push(`refused: ${JSON.stringify(refusal)}`)
  }

  #node(id: number): SimulatedNode {
    const node = this.#nodes.get(id)
    if (node === undefined) throw new Error(`${id} is not running`)
    return node
  }

  #show(id: number): string {
    const { role, epoch, leaderId, log, highWatermark } = this.#node(id).state
    return `${id} ${role} epoch=${epoch} leader=${leaderId} log=${log.startOffset}..${log.endOffset} flushed=${log.flushedOffset} hw=${highWatermark}`
  }
}
