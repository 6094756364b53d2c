import { readFileSync } from 'node:fs'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

const common = { testTimeout: 30_000, hookTimeout: 30_000, expect: { poll: { timeout: 20_000 } } }

const direct = {
  // Files share their modules: loading a whole node anew for each file took a third of the time.
  isolate: false,
  // Node imports the modules itself, so `vi.mock` does not work. Vite loads them slowly, and makes each use of an import a call.
  experimental: { viteModuleRunner: false, nodeLoader: false },
}

/** The time limits of slow tests only end a test that hangs, so they leave room for a busy machine. */
const slow = { testTimeout: 300_000, hookTimeout: 300_000, expect: { poll: { timeout: 60_000 } } }
/** These slow tests run Ottla's own parts on virtual time. */
const SIMULATED =
  'test/{archive,broker,client,coordinators,fuzz,log,node/cluster,node/recovery,products/chaos/program-run,raft,replication}/**/*.exam.ts'

/** `queryObjects` walks the whole heap, so the files that call it run while the heap of a worker is still small. */
class HeapWalksFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const first = new Set(files.filter(({ moduleId }) => readFileSync(moduleId, 'utf8').includes('queryObjects(')))
    // A worker is reused only for a file of the same project.
    return (await super.sort(files)).sort((a, b) => a.project.name.localeCompare(b.project.name) || +first.has(b) - +first.has(a))
  }
}

// `npm test` has the mode `sample`, which shortens long series (test/series.ts). SERIES=whole overrides that.
export default defineConfig(({ mode }) => ({
  test: {
    env: { SERIES: process.env['SERIES'] ?? (mode === 'sample' ? 'sample' : 'whole') },
    ...(mode === 'sample' && { reporters: ['./test/short-reporter.ts'], silent: 'passed-only' }),
    maxWorkers: '100%',
    sequence: { sequencer: HeapWalksFirst },
    projects: [
      {
        test: {
          ...common,
          ...direct,
          name: 'tests',
          include: ['test/**/*.test.ts', 'examples/**/*.test.ts'],
          exclude: ['**/node_modules/**', 'test/system/compat/**'],
          // The tests run much code, each part briefly. With inlining, V8's optimising compiler takes a third of the CPU time.
          execArgv: ['--no-turbo-inlining'],
        },
      },
      // The tests of the codecs again, in processes that cannot load native code.
      { test: { ...common, name: 'portable', include: ['test/protocol/records/*.test.ts'], isolate: false, execArgv: ['--no-addons'] } },
      // Exams start processes, wait on real time or play many rounds. `npm run exams` runs them, and CI does; `npm test` leaves them out.
      { test: { ...slow, name: 'exams', include: ['test/**/*.exam.ts', `!${SIMULATED}`] } },
      { test: { ...slow, ...direct, name: 'simulated', include: [SIMULATED] } },
    ],
  },
}))
