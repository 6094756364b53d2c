// Bugs in transactions: their coordinator, their markers, and the logs that hold them. `clusterSeeds` play a bank (sim/transactions).
import type { Mutant } from '../mutants.ts'

export const TRANSACTIONS: readonly Mutant[] = [
  {
    name: 'an open transaction does not hold back the last stable offset',
    file: 'src/log/producers/producer-state.ts',
    text: 'let [first] = this.openTransactions.keys()',
    replacement: 'let first: number | undefined',
    caughtBy: 'test/log/producer-state/scenarios.test.ts',
    clusterSeeds: [48],
  },
  {
    name: 'the markers of an aborted transaction commit it',
    file: 'src/coordinators/transaction/shard.ts',
    text: "committed: transaction.status === 'PrepareCommit'",
    replacement: 'committed: true',
    caughtBy: 'test/coordinators/transaction/scenarios.test.ts',
    clusterSeeds: [7],
  },
  {
    name: 'a producer goes on with its transaction after another one took its place',
    file: 'src/coordinators/transaction/decide.ts',
    text: 'return producerEpoch === it.producerEpoch ? NONE : PRODUCER_FENCED',
    replacement: 'return producerEpoch <= it.producerEpoch ? NONE : PRODUCER_FENCED',
    caughtBy: 'test/coordinators/transaction/scenarios.test.ts',
  },
  {
    name: 'an aborted transaction leaves no trace in the index',
    file: 'src/log/producers/producer-state.ts',
    text: 'aborted: marker.aborts,',
    replacement: 'aborted: false,',
    caughtBy: 'test/log/producer-state/scenarios.test.ts',
    clusterSeeds: [7],
  },
  {
    name: 'consumers are not told of aborted transactions that began before the records they read',
    file: 'src/log/reading/aborted-transactions.ts',
    text: 'transaction.lastOffset >= startOffset && transaction.firstOffset < endOffset',
    replacement: 'transaction.firstOffset >= startOffset && transaction.firstOffset < endOffset',
    caughtBy: 'test/log/transactions/model.test.ts',
  },
  {
    name: 'the offsets of an aborted transaction are committed',
    file: 'src/coordinators/group/committed-offsets.ts',
    text: 'record.marker.committed && !this',
    replacement: '!this',
    caughtBy: 'test/coordinators/group/shard.test.ts',
    clusterSeeds: [7],
  },
  {
    name: 'the marker of a transaction is not written again after a leader refused it',
    file: 'src/coordinators/transaction/shard.ts',
    text: 'const done = results.filter(({ errorCode }) => NOTHING_TO_MARK.has(errorCode))',
    replacement: 'const done = results',
    caughtBy: 'test/coordinators/transaction/scenarios.test.ts',
    clusterSeeds: [38],
  },
  {
    name: 'a new coordinator does not finish the transactions that were about to end',
    file: 'src/coordinators/transaction/shard.ts',
    text: 'return [...this.#ids.values()].flatMap(held => this.#writeMarkers(held, at))',
    replacement: 'return NOTHING',
    caughtBy: 'test/coordinators/transaction/scenarios.test.ts',
    clusterSeeds: [17],
  },
]
