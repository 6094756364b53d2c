import { defineConfig } from 'vitest/config'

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
          exclude: ['**/node_modules/**', 'test/system/compat/**'],
          // Files share their modules: loading a whole node anew for each file took a third of the time.
          isolate: false,
        },
      },
      // The tests of the codecs again, in processes that cannot load native code.
      { test: { ...common, name: 'portable', include: ['test/protocol/records/*.test.ts'], execArgv: ['--no-addons'] } },
      // Exams start processes, wait on real time or play many rounds. `npm run exams` runs them, and CI does; `npm test` leaves them out.
      // Their time limits only end a test that hangs, so they leave room for a busy machine.
      {
        test: {
          name: 'exams',
          include: ['test/**/*.exam.ts'],
          testTimeout: 300_000,
          hookTimeout: 300_000,
          expect: { poll: { timeout: 60_000 } },
        },
      },
    ],
  },
})
