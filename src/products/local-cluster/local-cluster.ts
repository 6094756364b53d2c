// The nodes of a local cluster, as their parent controls them. cluster.json always has the current state of each node.
import type { ChildProcess } from 'node:child_process'
import { counted } from '../../util/words.ts'
import { type ClusterFile, type Running, writeClusterFile } from './cluster-file.ts'
import { type ControlAnswer, type ControlNode, type ControlRequest, DOOR_ACTIONS, type DoorAction } from './control.ts'
import { forkMember, MemberProcess } from './member-process.ts'
import type { MemberSettings } from './messages.ts'
import type { NodePorts } from './ports.ts'

export interface LocalClusterOptions {
  readonly directory: string
  readonly nodeCount: number
  /** Processes that can become nodes. */
  readonly forked: readonly ChildProcess[]
  readonly json: boolean
  /** True for clusters of `ottla chaos run`, which support network and disk faults. */
  readonly breakable: boolean
  /** Prints a message for the user about a node. */
  readonly say: (text: string) => void
}

interface Plan {
  readonly clusterId: string
  readonly ports: readonly NodePorts[]
  readonly running: Running
  readonly settingsOf: (id: number) => MemberSettings
}

/** Time for which `ottla node start` waits. A node that lacks a majority does not become ready. */
const READY_TIMEOUT_MS = 15_000

export class LocalCluster {
  readonly #options: LocalClusterOptions
  readonly #members = new Map<number, MemberProcess>()
  #plan: Plan | undefined
  #formed = false
  #started = false
  #stopping = false
  #allGone: (() => void) | undefined
  /** Resolves when the last node has ended although nobody stopped the cluster. */
  readonly abandoned: Promise<void>

  /** Forks the processes that are missing, so that they load the program while the data is prepared. */
  constructor(options: LocalClusterOptions) {
    this.#options = options
    this.abandoned = new Promise(resolve => {
      this.#allGone = resolve
    })
    for (let id = 1; id <= options.nodeCount; id++) this.#take(id, options.forked[id - 1] ?? forkMember(id))
  }

  get members(): readonly MemberProcess[] {
    return [...this.#members.values()]
  }

  /** Sets the plan. From now on, each change is written to cluster.json. */
  plan(plan: Plan, formed: boolean): void {
    this.#plan = plan
    this.#formed = formed
    this.#write()
  }

  /** Sends every process its settings. Resolves when each node serves or has ended. */
  async start(): Promise<void> {
    this.#formed = true
    this.#write()
    for (const member of this.members) member.start(this.#plan!.settingsOf(member.id))
    await Promise.all(this.members.map(({ ready }) => ready))
    this.#started = true
  }

  nodes(): ControlNode[] {
    return this.members.map(({ id, state, pid }) => ({ id, state, pid: pid ?? null, port: this.#plan!.ports[id - 1]!.port }))
  }

  /**
   * Stops all nodes. Resolves when they have ended.
   * @returns the nodes that were running before
   */
  async stop(): Promise<readonly MemberProcess[]> {
    this.#stopping = true
    const there = this.members.filter(({ ended }) => ended === undefined)
    for (const member of there) member.stop()
    await Promise.all(there.map(({ gone }) => gone))
    if (this.#plan !== undefined) this.#write()
    return there
  }

  killAll(): void {
    this.#stopping = true
    for (const member of this.members) member.kill()
  }

  /** Carries out a request of `ottla node …`. */
  async control({ action, nodes: ids }: ControlRequest): Promise<ControlAnswer> {
    if (this.#stopping) return { error: 'The cluster is being stopped. Start it again: ottla start -n …' }
    const known = this.nodes().map(({ id }) => id)
    const unknown = ids.find(id => !known.includes(id))
    if (unknown !== undefined) return { error: `There is no node ${unknown}. The nodes are ${known.join(', ')}.` }
    const refusal = ids.map(id => this.#whyNot(action, this.#members.get(id)!)).find(why => why !== undefined)
    if (refusal !== undefined) return { error: refusal }
    await Promise.all(ids.map(id => this.#act(action, id)))
    return { nodes: this.nodes().filter(({ id }) => ids.includes(id) || action === 'list') }
  }

  #whyNot(action: ControlRequest['action'], { id, state, pid, ended }: MemberProcess): string | undefined {
    const there = ended === undefined
    if (isDoorAction(action))
      return this.#options.breakable ? undefined : 'Only clusters of `ottla chaos run` support network and disk faults.'
    if (action === 'start') {
      if (state === 'paused') return `Node ${id} is paused. Resume it: ottla node resume ${id}`
      return there ? `Node ${id} is already running (pid ${pid}).` : undefined
    }
    if (action === 'list') return undefined
    if (!there) return `Node ${id} is not running (${state}). Start it: ottla node start ${id}`
    if (action === 'pause' && state === 'paused') return `Node ${id} is already paused. Resume it: ottla node resume ${id}`
    if (action === 'resume' && state !== 'paused') return `Node ${id} is not paused.`
    return undefined
  }

  async #act(action: ControlRequest['action'], id: number): Promise<void> {
    const member = this.#members.get(id)!
    if (isDoorAction(action)) for (const each of this.members) each.tell(action, id)
    switch (action) {
      case 'kill':
        member.kill()
        return member.gone
      case 'stop':
        member.stop()
        return member.gone
      case 'pause':
        return member.pause()
      case 'resume':
        return member.resume()
      case 'start': {
        const again = this.#take(id, forkMember(id))
        again.start(this.#plan!.settingsOf(id))
        let timer: NodeJS.Timeout | undefined
        const late = new Promise<void>(resolve => {
          timer = setTimeout(resolve, READY_TIMEOUT_MS)
        })
        await Promise.race([again.ready, late])
        clearTimeout(timer)
      }
    }
  }

  #take(id: number, child: ChildProcess): MemberProcess {
    const member = new MemberProcess(child, { id, json: this.#options.json, onChange: changed => this.#changed(changed) })
    this.#members.set(id, member)
    return member
  }

  #changed({ id, state, ended }: MemberProcess): void {
    if (this.#plan === undefined || !this.#formed) return
    this.#write()
    if (this.#stopping || ended === undefined) return
    const left = this.members.filter(member => member.ended === undefined).length
    if (state === 'failed') {
      const others = `${counted(left, 'node')} ${left === 1 ? 'is' : 'are'} still running. Start it again: ottla node start ${id}`
      this.#options.say(`Node ${id} ended ${ended}.${this.#started && left > 0 ? ` ${others}` : ''}`)
    }
    if (left === 0 && this.members.some(member => member.state === 'failed')) this.#allGone!()
  }

  #write(): void {
    const { clusterId, ports, running } = this.#plan!
    const alive = this.members.some(({ ended }) => ended === undefined)
    const file: ClusterFile = {
      format: 1,
      clusterId,
      formed: this.#formed,
      nodes: this.members.map(({ id, state, pid }) => ({ id, ...ports[id - 1]!, state, ...(pid === undefined ? {} : { pid }) })),
      ...(this.#stopping && !alive ? {} : { running }),
    }
    writeClusterFile(this.#options.directory, file)
  }
}

function isDoorAction(action: ControlRequest['action']): action is DoorAction {
  return (DOOR_ACTIONS as readonly string[]).includes(action)
}

/** Returns the smallest number of nodes that is a majority. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}
