// `ottla cluster watch`: a live screen on a terminal; otherwise one line for each event.

import { watchCluster, withClient } from '../../../src/index/command-line/consumers.ts'
import type { ClusterState } from '../../../src/products/operations/state/cluster-state.ts'
import { type ClusterStatus, concernText, hasOwnFields, statusOf } from '../../../src/products/operations/state/status.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { whole } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { eventText, frameLines, timeText } from './frame.ts'
import { RateMeter } from './rates.ts'
import { statusText } from './text.ts'

export interface WatchOptions extends ClientOptions {
  readonly intervalMs: string
}

/** Short, so that another broker can be asked within the same poll if this one is paused. */
const CONNECT_TIMEOUT_MS = 800
/** All topics are polled within this time, so that each has a rate. */
const CYCLE_MS = 2500
const TOPICS_SHOWN = 50

export async function watch(options: WatchOptions): Promise<void> {
  const pollMs = whole('--interval-ms', options.intervalMs, 100, 60_000)
  const settings = await withKafka(options, async (_kafka, _admin, connection) => connection, { answerTimeoutMs: CONNECT_TIMEOUT_MS })
  await withClient({ ...settings, connectTimeoutMs: CONNECT_TIMEOUT_MS }, async (env, kafka) => {
    const watcher = watchCluster(env, kafka, { pollMs, cycleMs: CYCLE_MS })
    let screen: Screen | undefined
    await new Promise<void>(end => {
      for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => end())
      if (!options.json && process.stdout.isTTY) screen = new Screen(end)
      const show = screen?.show ?? (options.json ? printJsonLines : printLines)
      let last: Polled | undefined
      watcher.view({ topics: [], groups: [] }, state => {
        const status = state.parts.nodes.problem === null ? statusOf(state, watcher.facts) : last?.status
        show({ state, status }, last)
        last = { state, status }
      })
    })
    screen?.close()
    await watcher.close()
  })
}

interface Polled {
  readonly state: ClusterState
  /** From the last poll that the cluster has answered. */
  readonly status: ClusterStatus | undefined
}

/** Prints the status once, then one line for each event, and each new concern that is no event. */
function printLines({ state, status }: Polled, last: Polled | undefined): void {
  if (last?.status === undefined) {
    if (status !== undefined) void print(`${statusText(status, { topicCount: TOPICS_SHOWN })}\n`)
    else if (last === undefined) void print(`${timeText(state.builtAt)}  ${state.summary.sentence}\n`)
    return
  }
  const events = state.events.filter(({ id }) => id > (last.state.events[0]?.id ?? 0)).reverse()
  for (const event of events) void print(`${eventText(event)}\n`)
  for (const concern of state.concerns) {
    const isTold = hasOwnFields(concern) || events.some(({ sentence }) => sentence === concern.sentence)
    if (!isTold && !last.status.concerns.some(({ id }) => id === concern.id))
      void print(`${timeText(state.builtAt)}  ${concernText(concern)}\n`)
  }
}

/** Prints the status once, then one line for each change. */
function printJsonLines({ state, status }: Polled, last: Polled | undefined): void {
  const time = new Date(state.builtAt).toISOString()
  const [problem, hadProblem] = [state.parts.nodes.problem, last !== undefined && last.state.parts.nodes.problem !== null]
  if (problem !== null && !hadProblem) void printJson({ time, event: 'unreachable', error: problem.sentence })
  if (problem === null && hadProblem && last?.status !== undefined) void printJson({ time, event: 'reachable' })
  if (status !== undefined && last?.status === undefined) void printJson({ time, event: 'status', ...status })
  for (const change of state.changes) if (isForScripts(change)) void printJson({ time, ...change })
}

/** Scripts know only the events of brokers, and expect `quorumLeader` to name another node. */
function isForScripts(change: ClusterState['changes'][number]): boolean {
  return change.event === 'quorumLeader' ? change.from !== change.to : !change.event.startsWith('controller')
}

const ENTER = '\x1b[?1049h\x1b[?25l'
const LEAVE = '\x1b[?25h\x1b[?1049l'
const HOME = '\x1b[H'
const TO_LINE_END = '\x1b[K'
const TO_SCREEN_END = '\x1b[J'
const CTRL_C = '\x03'

/** Draws on the terminal's second screen, so that the previous content returns at the end. */
class Screen {
  readonly #meter = new RateMeter()
  #polled: Polled | undefined
  #leave = () => {}

  constructor(end: () => void) {
    const { stdin, stdout } = process
    const redraw = () => this.#draw()
    const key = (text: Buffer) => {
      if (text.includes('q') || text.includes(CTRL_C)) end()
    }
    stdout.write(ENTER)
    stdout.on('resize', redraw)
    if (stdin.isTTY) {
      stdin.setRawMode(true)
      stdin.on('data', key)
    }
    this.#leave = () => {
      this.#leave = () => {}
      stdout.off('resize', redraw)
      stdout.write(LEAVE)
      if (stdin.isTTY) {
        stdin.off('data', key)
        stdin.setRawMode(false)
        stdin.pause()
      }
    }
    // Restores the terminal however the process ends.
    process.on('exit', () => this.#leave())
    this.#draw()
  }

  readonly show = (polled: Polled): void => {
    this.#polled = polled
    for (const { name: topic, partitions, updatedAt: atMs } of polled.state.topics)
      for (const { partition, leaderId: leader, highWatermark: offset } of partitions)
        if (atMs !== null && leader !== null && offset !== null) this.#meter.add([{ topic, partition, leader, offset, atMs }])
    this.#draw()
  }

  close(): void {
    this.#leave()
  }

  #draw(): void {
    const { state, status } = this.#polled ?? {}
    const [rates, events] = [this.#meter.rates(Date.now()), state?.events ?? []]
    const { columns: width = 80, rows: height = 24 } = process.stdout
    const note = state?.parts.nodes.problem?.sentence
    const colours = process.env['NO_COLOR'] === undefined && process.stdout.hasColors()
    const lines = status === undefined ? [note ?? 'Polling …'] : frameLines({ status, rates, events, note, width, height, colours })
    process.stdout.write(`${HOME}${lines.map(line => `${line}${TO_LINE_END}`).join('\r\n')}${TO_SCREEN_END}`)
  }
}
