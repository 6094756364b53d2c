// Describes the state of a cluster, for the error message after a wait that timed out.
import type { Logger, LogLevel } from '../../../env/env.ts'
import { RealClock } from '../../../env/real/clock.ts'
import { textLine } from '../../../env/real/logger.ts'
import type { EmbeddedNode } from './node.ts'

const MAX_PARTITIONS = 20

export function stateText(
  nodes: Iterable<EmbeddedNode>,
  o: { readonly cuts: readonly string[]; last(id: number): readonly string[] },
): string {
  const lines: string[] = []
  for (const { id, state, node } of nodes) {
    if (node === undefined) lines.push(`node ${id} is ${state}`)
    else {
      const { quorum, image } = node
      const brokers = [...image.brokers.values()].map(({ brokerId, fenced }) => `${brokerId}${fenced ? ' (fenced)' : ''}`)
      lines.push(
        `node ${id} is ${state}; controller ${quorum.leaderId} of epoch ${quorum.epoch}; metadata up to ${image.offset}; brokers ${brokers.join(', ')}`,
      )
      const partitions = [...image.topics.values()].flatMap(({ name, partitions }) =>
        partitions.map(
          p =>
            `  ${name}-${p.partition}: leader ${p.leader} of epoch ${p.leaderEpoch}, in sync ${p.isr}, eligible [${p.elr}], replicas ${p.replicas}`,
        ),
      )
      lines.push(...partitions.slice(0, MAX_PARTITIONS))
      if (partitions.length > MAX_PARTITIONS) lines.push(`  … and ${partitions.length - MAX_PARTITIONS} partitions more`)
    }
    lines.push(...o.last(id).map(line => `  ${line}`))
  }
  if (o.cuts.length > 0) lines.push(`blocked links: ${o.cuts.join(', ')}`)
  return lines.join('\n')
}

/** Number of lines that are kept for each node. */
const KEPT_LINES = 12

interface Line {
  readonly timeMs: number
  readonly level: LogLevel
  readonly event: string
  readonly fields: Readonly<Record<string, unknown>> | undefined
}

/** Keeps the last log lines of each node. */
export class LastLines {
  readonly #logger: Logger
  readonly #lines = new Map<number, Line[]>()
  readonly #clock = new RealClock()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Returns the logger of one node. */
  logger(id: number): Logger {
    const lines: Line[] = []
    this.#lines.set(id, lines)
    return {
      threshold: this.#logger.threshold,
      log: (level, event, fields) => {
        if (level !== 'debug') lines.push({ timeMs: this.#clock.wallTime(), level, event, fields })
        if (lines.length > KEPT_LINES) lines.shift()
        this.#logger.log(level, event, { node: id, ...fields })
      },
    }
  }

  last(id: number): string[] {
    return (this.#lines.get(id) ?? []).map(({ timeMs, level, event, fields }) => textLine(timeMs, level, event, fields).trimEnd())
  }
}
