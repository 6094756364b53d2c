// Bugs in opening data: on a full disk, and after damage.
import type { Mutant } from '../mutants.ts'

export const OPENING: readonly Mutant[] = [
  {
    name: 'a log that could not be opened because of a full disk counts as lost',
    file: 'src/replication/replicas.ts',
    text: 'const isSound = error instanceof NoSpaceToOpenError && !error.isDamaged',
    replacement: 'const isSound = error instanceof NoSpaceToOpenError && error.loose',
    caughtBy: 'test/node/directory/corrupt.test.ts',
  },
  {
    name: 'the controller does not learn of damage that is found after the disk has space again',
    file: 'src/replication/lifecycle.ts',
    text: "lifecycle.loss === 'none')\n    lifecycle.loss = 'unreported'\n  lifecycle.work",
    replacement: "lifecycle.loss === 'none')\n    lifecycle.loss = 'none'\n  lifecycle.work",
    caughtBy: 'test/replication/lifecycle/scenarios.test.ts',
  },
  {
    name: 'the second attempt to open a log does not know which data was flushed',
    file: 'src/log/log-store.ts',
    text: '      this.#catalogs.set(id, contents)\n',
    replacement: '',
    caughtBy: 'test/log/recovery/recovery.test.ts',
  },
  {
    name: 'damage is forgotten if a full disk prevents storing its mark',
    file: 'src/log/recovery/recovery.ts',
    text: "    this.#state.marks.add('damaged')\n",
    replacement: '',
    caughtBy: 'test/log/recovery/recovery.test.ts',
  },
  {
    name: 'damage: nothing shows that the end of meta is missing',
    file: 'src/node/directory/meta/open-meta.ts',
    text: 'if (number !== undefined) return number <= copy.number',
    replacement: 'if (number !== undefined) return number === 0 || number === copy.number',
    caughtBy: 'seeds',
  },
  {
    name: 'damage: a copy that an older release left stale replaces meta',
    file: 'src/node/directory/meta/open-meta.ts',
    text: 'if (isLost && (await fitsVote(env.disk, directory, copy.entries))) return true',
    replacement: 'if (isLost || copy.number > 0) return true',
    caughtBy: 'test/node/directory/meta/open-meta.test.ts',
  },
  {
    name: 'damage: intact batches behind a flipped bit are deleted as a torn end',
    file: 'src/log/recovery/recovery.ts',
    text: "keepsRest: verdict === 'corrupt' || isDoubtful",
    replacement: "keepsRest: verdict === 'corrupt'",
    caughtBy: 'seeds',
  },
  {
    name: 'damage: a replica that may have lost acknowledged records leads before the others',
    file: 'src/log/recovery/recovery.ts',
    text: "      await this.#mark('loose')\n",
    replacement: '',
    caughtBy: 'test/log/recovery/other-damage.test.ts',
  },
  {
    name: 'damage: a last known leader serves without asking for the longest log',
    file: 'src/log/log-store.ts',
    text: 'isDoubted: opened.loose && !clean',
    replacement: 'isDoubted: false',
    caughtBy: 'test/node/recovery/longest-log.test.ts',
  },
  {
    name: 'damage: a follower that lost its first segment keeps the later start',
    file: 'src/log/partition-log.ts',
    text: 'if (log.hasLostStart && o.follows === true) {',
    replacement: 'if (log.hasLostStart && o.follows === undefined) {',
    caughtBy: 'test/log/recovery/other-damage.test.ts',
  },
  {
    name: 'damage: batches of an epoch that the metadata have lost count as a torn end',
    file: 'src/log/recovery/recovery.ts',
    text: 'const MAX_LOST_EPOCHS = 2 ** 16',
    replacement: 'const MAX_LOST_EPOCHS = 0',
    caughtBy: 'test/log/recovery/other-damage.test.ts',
  },
  {
    name: 'damage: the tables of LevelDB are believed',
    file: 'src/env/real/storage/level-files.ts',
    text: 'blocksIn(bytes, list).find(block => !isBlock(bytes, block))',
    replacement: 'blocksIn(bytes, list).find(block => block.at < 0)',
    caughtBy: 'test/env/real/storage/level-files.test.ts',
  },
]
