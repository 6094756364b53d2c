// The lifecycle of one partition on broker 1 as a conversation. The last line below an event is the partition's phase, if it changed.
import type { Verdict } from '../../../src/log/log-store.ts'
import type { PartitionImage } from '../../../src/metadata/image/image.ts'
import { type Lifecycle, type LifecycleEffect, type LifecycleEvent, newLifecycle, step } from '../../../src/replication/lifecycle.ts'

/** The phases of the picture in lifecycle.ts. */
type Phase = 'opening' | 'idle' | 'following' | 'leading' | 'offline' | 'deleting' | 'deleted'

export class LifecycleConversation {
  readonly #lifecycle = newLifecycle({ nodeId: 1, brokerEpoch: -1, isClosed: false })
  #phase: Phase | undefined

  say(line: string): string[] {
    const lines = line.split('|').flatMap(part => {
      const event = eventOf(part.trim().split(/\s+/))
      return event === undefined ? [] : step(this.#lifecycle, event).map(textOf)
    })
    const phase = phaseOf(this.#lifecycle)
    if (phase !== this.#phase && !line.startsWith('broker')) lines.push(`= ${phase}`)
    this.#phase = phase
    return lines.length === 0 ? ['(nothing)'] : lines
  }
}

function eventOf([verb, ...words]: string[]): LifecycleEvent | undefined {
  const named = Object.fromEntries(words.filter(word => word.includes('=')).map(word => word.split('=') as [string, string]))
  switch (verb) {
    case 'broker':
      return undefined
    case 'wanted': {
      const isr = (named['isr'] ?? '1,2').split(',').map(Number)
      const replicas = (named['replicas'] ?? '1,2').split(',').map(Number)
      return {
        type: 'wanted',
        state: { leader: Number(named['leader']), leaderEpoch: Number(named['epoch']), isr, replicas } as unknown as PartitionImage,
      }
    }
    case 'removed':
      return { type: 'wanted', state: undefined }
    case 'registered':
      return { type: 'registered', brokerEpoch: Number(words[0]) }
    case 'opened':
      return { type: 'opened', verdict: words[0] as Verdict, loose: false }
    case 'openingRefused':
      return { type: 'openingRefused', isSound: words[0] === 'sound', loose: false }
    case 'lossReported':
      return { type: 'lossReported', isAgreed: words[0] === 'agreed' }
    case 'prepared':
    case 'deleted':
    case 'damaged':
    case 'spaceFreed':
    case 'otherIsBack':
    case 'closed':
      return { type: verb }
    default:
      throw new Error(`unknown event ${verb}`)
  }
}

function textOf(effect: LifecycleEffect): string {
  switch (effect.type) {
    case 'open':
      return effect.isAgain ? 'open again' : 'open'
    case 'prepare':
      return effect.acceptsDamage ? 'prepare, and accept the damage' : 'prepare'
    case 'lead':
      return `lead epoch=${effect.state.leaderEpoch}`
    case 'updateIsr':
      return `updateIsr ${effect.state.isr.join(',')}`
    case 'follow':
      return `follow ${effect.leaderId} epoch=${effect.leaderEpoch}`
    case 'yield':
      return `yield epoch=${effect.leaderEpoch}`
    default:
      return effect.type
  }
}

function phaseOf({ nodeId, log, role, work, loss, wanted }: Lifecycle): Phase {
  if (work?.type === 'delete') return 'deleting'
  if (work?.type === 'open') return 'opening'
  if (log === 'closed') return wanted === undefined ? 'deleted' : 'opening'
  if (log === 'unusable' || loss !== 'none') return 'offline'
  if (role === undefined) return 'idle'
  return role.leaderId === nodeId ? 'leading' : 'following'
}
