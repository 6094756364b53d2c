import { defineConfig } from 'vitest/config'

/** Tests that start many processes or play many random rounds. `npm run exams` runs them, and CI does; `npm test` leaves them out. */
const EXAMS = [
  'test/archive/writing/copying.test.ts',
  'test/cli/archive/archive.test.ts',
  'test/cli/archive/place.test.ts',
  'test/cli/archive/restore.test.ts',
  'test/cli/chaos.test.ts',
  'test/cli/client.test.ts',
  'test/cli/group-types.test.ts',
  'test/cli/group.test.ts',
  'test/cli/kafka-tools/tools.test.ts',
  'test/cli/package.test.ts',
  'test/cli/records/consume-without-broker.test.ts',
  'test/cli/records/everyday.test.ts',
  'test/cli/records/pipes.test.ts',
  'test/cli/records/set-aside.test.ts',
  'test/cli/repair/repair.test.ts',
  'test/cli/schema-registry.test.ts',
  'test/cli/service/one-machine.test.ts',
  'test/cli/start/kafka-sets.test.ts',
  'test/cli/start/local-cluster.test.ts',
  'test/cli/start/own-output.test.ts',
  'test/cli/start/start.test.ts',
  'test/cli/status/cluster.test.ts',
  'test/cli/status/troubles.test.ts',
  'test/client/group/simulated/failover.test.ts',
  'test/console/browser/access.test.ts',
  'test/console/browser/pages.test.ts',
  'test/console/http/serving.test.ts',
  'test/console/state/watcher.test.ts',
  'test/coordinators/group/durability.test.ts',
  'test/crash/crash.test.ts',
  'test/crash/disk-budget.test.ts',
  'test/env/copy-on-write.test.ts',
  'test/env/objects/s3-servers.test.ts',
  'test/gossip/elsewhere.test.ts',
  'test/gossip/libp2p.test.ts',
  'test/image/image.test.ts',
  'test/kafkajs/mistakes/options.test.ts',
  'test/learn/page.test.ts',
  'test/learn/real-ports.test.ts',
  'test/log/compaction/crash.test.ts',
  'test/log/compaction/model.test.ts',
  'test/log/model.test.ts',
  'test/node/directory/small-disk.test.ts',
  'test/raft/driver-crash.test.ts',
  'test/raft/driver.test.ts',
  'test/replication/failures/troubles.test.ts',
  'test/sim/budget.test.ts',
  'test/sim/cluster.test.ts',
  'test/sim/simulation.test.ts',
  'test/sim/tiered.test.ts',
  'test/simulation/faults.test.ts',
  'test/simulation/mistakes/mistakes.test.ts',
  'test/simulation/simulation.test.ts',
  'test/testing/fixtures/standstill.test.ts',
]

const common = { testTimeout: 30_000, hookTimeout: 30_000, expect: { poll: { timeout: 20_000 } } }

export default defineConfig({
  test: {
    maxWorkers: '100%',
    projects: [
      {
        test: {
          ...common,
          name: 'tests',
          include: ['test/**/*.test.ts', 'examples/**/*.test.ts'],
          exclude: ['test/compat/**', ...EXAMS],
          // Files share their modules: loading a whole node anew for each file took a third of the time.
          isolate: false,
        },
      },
      // The tests of the codecs again, in processes that cannot load native code.
      { test: { ...common, name: 'portable', include: ['test/protocol/records/*.test.ts'], execArgv: ['--no-addons'] } },
      { test: { ...common, name: 'exams', include: EXAMS } },
    ],
  },
})
