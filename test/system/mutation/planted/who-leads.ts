// Bugs in the rule for who leads after a restart (src/replication/leader/best-log.ts).
import type { Mutant } from '../mutants.ts'

const SCRIPTS = 'test/fuzz/scripts/scripts.test.ts'

export const WHO_LEADS: readonly Mutant[] = [
  {
    name: 'who leads: one fetch ends the doubt of a replica that is far behind',
    file: 'src/replication/follower/follower.ts',
    text: 'acknowledgedOffset >= Math.max(leaderHighWatermark, epochStartOffset)',
    replacement: 'acknowledgedOffset >= Math.min(0, epochStartOffset)',
    caughtBy: SCRIPTS,
  },
  {
    name: 'who leads: a leader that is fenced during its comparison forgets its doubt',
    file: 'src/replication/local-replica.ts',
    text: '    this.takeover.cancel()\n',
    replacement: '    this.takeover.cancel()\n    this.takeover.endDoubt()\n',
    caughtBy: SCRIPTS,
  },
  {
    name: 'who leads: only a log that continues that of the elected replica can win',
    file: 'src/replication/leader/best-log.ts',
    text: 'hasCommitted(report, own, reports.highWatermark)',
    replacement: 'hasCommitted(report, own, own.fetchOffset)',
    caughtBy: SCRIPTS,
  },
  {
    name: 'who leads: a replica that was out of sync counts as the second holder',
    file: 'src/replication/leader/best-log.ts',
    text: 'const heardHolders = holders.filter(id => heard.includes(id))',
    replacement: 'const heardHolders = heard',
    caughtBy: 'script seeds',
  },
  {
    name: 'who leads: the only holder that damage has left does not wait for replicas that are down',
    file: 'src/replication/leader/takeover.ts',
    text: 'unclean === undefined && minIsr > 1',
    replacement: 'unclean === undefined && minIsr > 9',
    caughtBy: 'script seeds',
  },
  {
    name: 'who leads: a follower acknowledges before it has stored the epoch',
    file: 'src/replication/follower/follower.ts',
    text: '  if (lacksEpoch(partition, ackableOffset)) return undefined\n',
    replacement: '',
    caughtBy: 'test/replication/follower/scenarios.test.ts',
  },
  {
    name: 'who leads: a truncation lowers the epoch that a log has reached',
    file: 'src/replication/follower/fetcher.ts',
    text: 'if (offset < log.logEndOffset) await log.reachEpoch(',
    replacement: 'if (offset < 0) await log.reachEpoch(',
    caughtBy: 'test/replication/failures/reached-epoch.test.ts',
  },
]
