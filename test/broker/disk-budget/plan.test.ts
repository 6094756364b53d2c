import { describe } from 'vitest'
import { type BudgetLog, type BudgetState, decide } from '../../../src/broker/disk-budget/plan.ts'
import { budgetSettings } from '../../../src/broker/disk-budget/settings.ts'
import { testConversations } from '../../conversations.ts'

const MB = 1_000_000

interface Log extends BudgetLog {
  readonly name: string
}

/**
 * Lines of a conversation. Sizes are megabytes, and times are seconds.
 *   `budget 160 wait|delete [base 30]`: the margin is then 20, and the headroom 10
 *   `log NAME SIZE@TIME … [compacted] [stuck] [stable OFFSET] [keep SECONDS]`: each segment has 10 records
 *   `read NAME GROUP=OFFSET[/IDLE] …`, `read NAME unknown`: the positions of groups; a new log has none
 *   `own SIZE`, `stray SIZE`: other files
 *   `decide [at TIME] [brokers COUNT] [cleaning]`
 */
class Planning {
  readonly #state: BudgetState
  readonly #logs = new Map<string, Log>()
  readonly #files = { own: 0, stray: 0 }

  constructor(line: string) {
    const [, size, policy] = line.split(' ')
    const sizes = { budgetBytes: Number(size) * MB, baseBytes: numberAfter(line, 'base', 0) * MB }
    this.#state = { settings: budgetSettings({ ...sizes, policy: policy as 'wait' }), waitingSinceMs: undefined }
  }

  say(line: string): string[] {
    const [verb, name = '', ...words] = line.split(' ')
    if (verb === 'log') this.#logs.set(name, logOf(name, line))
    if (verb === 'read')
      this.#logs.set(name, { ...this.#logs.get(name)!, positions: words[0] === 'unknown' ? undefined : words.map(positionOf) })
    if (verb === 'own' || verb === 'stray') this.#files[verb] = Number(name) * MB
    return verb === 'decide' ? this.#decide(line) : []
  }

  #decide(line: string): string[] {
    const now = numberAfter(line, 'at', 0) * 1000
    const usage = { logs: [...this.#logs.values()], ownBytes: this.#files.own, strayBytes: this.#files.stray }
    const plan = decide(this.#state, usage, {
      brokerCount: numberAfter(line, 'brokers', 1),
      isCleaning: line.includes(' cleaning'),
      now,
      wallTime: now,
    })
    const megabytes = (bytes: number) => (bytes / MB).toFixed(1)
    const writes = plan.grantBytes > 0 ? `grant ${megabytes(plan.grantBytes)}` : plan.full ? `refuse: ${plan.full.cause}` : 'writes wait'
    return [
      ...plan.deletions.map(({ log, endOffset, takesUnread }) => `delete ${log.name} before ${endOffset}${takesUnread ? ', unread' : ''}`),
      `${writes}; segments of ${megabytes(plan.segmentBytes)}`,
    ]
  }
}

function logOf(name: string, line: string): Log {
  const segments = [...line.matchAll(/(\d+)@(\d+)/g)].map(([, size, time], i) => ({
    baseOffset: 10 * i,
    endOffset: 10 * (i + 1),
    sizeBytes: Number(size) * MB,
    maxTimestamp: Number(time) * 1000,
  }))
  return {
    name,
    segments,
    logStartOffset: 0,
    lastStableOffset: numberAfter(line, 'stable', 10 * segments.length),
    keepUnreadMs: numberAfter(line, 'keep', -1 / 1000) * 1000,
    positions: [],
    isDeletable: !line.includes(' compacted'),
    isStuck: line.includes(' stuck'),
  }
}

function positionOf(word: string) {
  const [groupId, offset, idle = 0] = word.split(/[=/]/)
  return { groupId: groupId!, offset: Number(offset), idleMs: Number(idle) * 1000 }
}

function numberAfter(line: string, word: string, otherwise: number): number {
  return Number(new RegExp(` ${word} (\\d+)`).exec(line)?.[1] ?? otherwise)
}

describe('a disk budget', () => {
  testConversations(new URL('./scenarios/', import.meta.url), line => new Planning(line), { beginsAt: /^budget / })
})
