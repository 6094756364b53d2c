import type { Mutant } from '../mutants.ts'

export const DEMOTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'demotion: an in-sync set is left with one copy',
    file: 'src/metadata/decide/moves.ts',
    text: 'return Math.max(2, effectiveMinIsr)',
    replacement: 'return effectiveMinIsr',
    caughtBy: 'limping seeds',
  },
  {
    name: 'demotion: an in-sync set is left below min.insync.replicas',
    file: 'src/metadata/decide/moves.ts',
    text: 'return Math.max(2, effectiveMinIsr)',
    replacement: 'return 2',
    caughtBy: 'limping seeds',
  },
  {
    name: 'demotion: a majority of the brokers is demoted',
    file: 'src/metadata/decide/demotions.ts',
    text: 'if (!isMinorityWith(image, brokerId) || isNeeded(image, brokerId)) return []',
    replacement: 'if (isNeeded(image, brokerId)) return []',
    caughtBy: 'test/metadata/scenarios.test.ts',
  },
  {
    name: 'demotion: it goes on when another replica is fenced',
    file: 'src/metadata/decide/brokers.ts',
    text: 'const lapses = fenced ? lapsesWith(image, brokerId) : []',
    replacement: 'const lapses: MetadataRecord[] = []',
    caughtBy: 'limping seeds',
  },
  {
    name: 'demotion: a broker is demoted while nodes of an earlier release may run',
    file: 'src/metadata/decide/demotions.ts',
    text: 'formatLevel(image) >= DEMOTION_LEVEL && ',
    replacement: '',
    caughtBy: 'limping seeds',
  },
  {
    name: 'stall: a replica takes over without proof that it can commit',
    file: 'src/metadata/controller/leadership/stalls.ts',
    text: ' && MARGIN * worstPartMs(proofs(context), id, replicas) <= faultMs',
    replacement: '',
    caughtBy: 'test/metadata/scenarios.test.ts',
  },
  {
    name: 'stall: a follower rejoins the in-sync set without a fetch',
    file: 'src/replication/leader/leader.ts',
    text: '!follower.hasFetched || ',
    replacement: '',
    caughtBy: 'test/replication/leader/scenarios.test.ts',
  },
]
