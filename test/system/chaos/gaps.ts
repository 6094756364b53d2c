// Sums up the rounds of a run: the longest times in which a partition acknowledged nothing, by kind of fault and by writer.
import type { RoundReport } from './rounds.ts'

export function gapsTable(rounds: readonly RoundReport[]): string {
  const rows = [...new Set(rounds.map(({ kind }) => kind))].flatMap(kind => {
    const ofKind = rounds.filter(round => round.kind === kind)
    return [...ofKind[0]!.gaps.keys()].map(writer => {
      const gapsMs = ofKind.map(({ gaps }) => gaps.get(writer)!)
      return `| ${[kind, ofKind.length, writer, ...[0.5, 0.9, 0.99, 1].map(share => `${percentile(gapsMs, share)} ms`)].join(' | ')} |`
    })
  })
  return ['| fault | rounds | writer | longest gap without an ack: p50 | p90 | p99 | max |', '|---|---|---|---|---|---|---|', ...rows].join(
    '\n',
  )
}

export function percentile(list: readonly number[], share: number): number {
  const sorted = [...list].sort((a, b) => a - b)
  return Math.round(sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0)
}
