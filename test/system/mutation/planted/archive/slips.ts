// Mistakes with which a slip of an operator costs records in the archive.
import type { Mutant } from '../../mutants.ts'

export const ARCHIVE_MUTANTS: readonly Mutant[] = [
  {
    name: 'archive: every address is taken for that of the cluster',
    file: 'src/archive/ownership/standing.ts',
    text: 'if (known === undefined && keptManifest === undefined) return',
    replacement: 'if (highestEpoch >= 0) return',
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: segments leave the disk for an archive that is not confirmed',
    file: 'src/archive/tiered/remote-segments.ts',
    text: 'keptOffset: isConfirmed ? (firstDamaged?.baseOffset ?? listedOffset) : 0,',
    replacement: 'keptOffset: listedOffset,',
    also: [
      {
        file: 'src/archive/broker-archive.ts',
        text: 'this.#isManifestKept ? this.partitionOf(id) : undefined',
        replacement: 'this.partitionOf(id)',
      },
    ],
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: only the manifests link a log to its segments',
    file: 'src/archive/tiered/search.ts',
    text: 'const waiting = await listSegments(store, search)',
    replacement: 'const waiting: Listed[] = []',
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: a twin takes the archive without a question',
    file: 'src/archive/ownership/take-over.ts',
    text: 'const hasStopped = brokers.get(broker.nodeId)?.stoppedBrokerEpoch === broker.brokerEpoch',
    replacement: 'const hasStopped = broker.brokerEpoch >= 0',
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: after a recovery a log does not ask the archive for its range',
    file: 'src/node/recovery/recover.ts',
    text: 'if (isSalvaged || hadTiering(image)) await',
    replacement: 'if (isSalvaged && !hadTiering(image)) await',
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: a lost remote.storage.enable deletes the remote records',
    file: 'src/log/tiers.ts',
    text: 'if (log.config.dropsRemote !== true || !this.hasRemote) return',
    replacement: 'if (log.config.tiering !== undefined || !this.hasRemote) return',
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: objects are never read again',
    file: 'src/archive/writing/writer.ts',
    text: '      this.#check.poll()\n',
    replacement: '',
    caughtBy: 'archive seeds',
  },
  {
    name: 'archive: a damaged manifest or metadata object has no copy',
    file: 'src/archive/format/envelope.ts',
    text: '  await store.put(copyName(name), bytes)\n',
    replacement: '',
    also: [
      { file: 'src/archive/format/envelope.ts', text: 'isLost(error) && STORED_TWICE.has(kind)', replacement: 'STORED_TWICE.size === 0' },
    ],
    caughtBy: 'archive seeds',
  },
  {
    name: 'archive: a leader that cannot read its remote records goes on leading',
    file: 'src/broker/tiering/unreadable.ts',
    text: 'if (successors.length === 0 || this.#timer === undefined) continue',
    replacement: 'if (successors.length >= 0) continue',
    caughtBy: 'tiered seeds',
  },
  {
    name: 'archive: the status is silent about a wrong address',
    file: 'src/archive/report.ts',
    text: 'addressText(place, address.standing))',
    replacement: 'undefined)',
    caughtBy: 'archive seeds',
  },
  {
    name: 'archive: the clean-up runs while a log lacks its remote part',
    file: 'src/archive/writing/writer-core.ts',
    text: ' || writer.epochState!.lackingCount > 0',
    replacement: '',
    also: [
      { file: 'src/archive/keeping/clean-up.ts', text: '  if (lastWholeOf(newest.manifest) === null) return NOTHING\n', replacement: '' },
    ],
    caughtBy: 'test/archive/tiered/finding.test.ts',
  },
  {
    name: 'archive: segments of another history are taken for those of the log',
    file: 'src/archive/tiered/search.ts',
    text: 'segment }, search.epochs, search.endOffset)',
    replacement: 'segment }, [], search.endOffset)',
    caughtBy: 'test/archive/tiered/finding.test.ts',
  },
]
