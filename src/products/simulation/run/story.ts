// Tells a run in sentences with times.

import { stripVTControlCharacters } from 'node:util'
import type { SimWorld } from '../../../env/virtual/world.ts'
import { type SeenStep, STEPS } from '../../chaos/aims/steps.ts'
import { eventsOf, type LogEvent, type NotedEvent } from '../../chaos/story/events.ts'
import { RequestLog } from '../../chaos/story/request-log.ts'
import { sentenceOf } from '../../testing/faults/table.ts'
import type { Fault } from '../faults.ts'
import { fieldsOfRecord } from '../harm/fields.ts'

export interface StoryLine {
  /** Virtual milliseconds since the body of the test began. */
  readonly atMs: number
  readonly text: string
  readonly isFault: boolean
}

export class Story {
  readonly lines: StoryLine[] = []
  /** The texts that the programs and the test have printed, without colours. */
  readonly output: StoryLine[] = []
  /** Sentences about things that can never work, such as a client that is too old. They may be the cause of a failure. */
  readonly warnings = new Set<string>()
  /** Only a run that is played again to be explained has one. */
  readonly log: RequestLog | undefined
  readonly #world: SimWorld
  #beganAt = 0
  /** The ends of pauses. They are no events of the world, so they are noted ahead. */
  readonly #wakeUps: (LogEvent & { readonly process: string })[] = []

  constructor(world: SimWorld, { isLogging }: { readonly isLogging: boolean }) {
    this.#world = world
    this.log = isLogging ? new RequestLog({ nowMs: () => this.nowMs, idsIn: fieldsOfRecord }) : undefined
  }

  get isLogging(): boolean {
    return this.log !== undefined
  }

  print(process: string, printed: string): void {
    const text = printed.includes('\u001b') ? stripVTControlCharacters(printed) : printed
    this.output.push({ atMs: this.nowMs, text: `${process}: ${text}`, isFault: false })
    if (this.isLogging) for (const line of text.split('\n')) this.note({ type: 'output', process, text: line })
  }

  note(event: NotedEvent): void {
    this.log?.note(event)
  }

  noteFault({ type, target }: Fault, { text, lastsMs, isProgram }: NotedFault): void {
    const untilMs = this.nowMs + lastsMs
    if (isProgram && type === 'pause') this.#wakeUps.push({ type: 'resume', process: target, atMs: untilMs })
    // A copy of a program notes its own end.
    if (isProgram && type === 'kill') return
    if (isProgram && (type === 'pause' || type === 'stop')) this.note({ type, process: target })
    else this.note({ type: 'fault', text, untilMs, ...kindOf(type, isProgram) })
  }

  /** The events of the log so far. */
  get events(): LogEvent[] {
    const events = [...(this.log?.events ?? []), ...this.#wakeUps.filter(({ atMs }) => atMs <= this.nowMs)].sort((a, b) => a.atMs - b.atMs)
    const changes = eventsOf(events, 'start', 'end', 'pause', 'resume')
    const isPaused = (wake: LogEvent & { readonly process: string }) =>
      changes.findLast(each => each !== wake && each.process === wake.process && each.atMs <= wake.atMs)?.type === 'pause'
    return events.filter(event => event.type !== 'resume' || isPaused(event))
  }

  /** Virtual milliseconds since `begin`. */
  get nowMs(): number {
    return this.#world.now - this.#beganAt
  }

  get hasFaults(): boolean {
    return this.lines.some(({ isFault }) => isFault)
  }

  begin(): void {
    this.#beganAt = this.#world.now
  }

  tell(text: string, { isFault } = { isFault: false }): void {
    this.lines.push({ atMs: this.nowMs, text, isFault })
  }
}

interface NotedFault {
  readonly text: string
  readonly lastsMs: number
  readonly isProgram: boolean
}

function kindOf(type: Fault['type'], isProgram: boolean): { kind?: 'rebalance' | 'leader' | 'outage' } {
  if (type === 'rebalance') return { kind: 'rebalance' }
  if (type === 'cut' && isProgram) return { kind: 'outage' }
  return ['kill', 'stop', 'pause', 'cut'].includes(type) ? { kind: 'leader' } : {}
}

export function faultSentence({ type, target, ms }: Required<Fault>, at: SeenStep | undefined): string {
  const amount = type === 'clockJump' ? `${exactDuration(Math.abs(ms))} ${ms < 0 ? 'back' : 'ahead'}` : `for ${exactDuration(ms)}`
  const what = sentenceOf(type, target, amount)
  return at === undefined ? what : `${what}, ${STEPS[at.step].moment(at.sender === target ? 'it' : at.sender, at.subject)}`
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`
}

/** Unlike `duration` of src/util/words.ts it does not round: a story tells the exact times of its faults. */
export function exactDuration(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${ms / 1000} s`
}
