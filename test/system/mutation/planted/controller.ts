import type { Mutant } from '../mutants.ts'

export const CONTROLLER_MUTANTS: readonly Mutant[] = [
  {
    name: 'a former controller treats entries of the next one as its own',
    file: 'src/metadata/controller/controller.ts',
    text: '      if (this.#pending !== undefined && image.epoch !== this.#epoch) this.#resign()\n',
    replacement: '',
    caughtBy: 'test/metadata/controller/many.test.ts',
  },
  {
    name: 'a pause of the controller counts as silence of the brokers',
    file: 'src/metadata/controller/sessions.ts',
    text: 'const paused = passedMs > timeoutMs / 2',
    replacement: 'const paused = passedMs < 0',
    caughtBy: 'test/metadata/controller/sessions.test.ts',
  },
  {
    name: 'a broker serves before it has applied its own registration',
    file: 'src/metadata/controller/heartbeats.ts',
    text: 'wantsFence || !isCaughtUp ?',
    replacement: 'wantsFence ?',
    caughtBy: 'test/metadata/scenarios.test.ts',
  },
  {
    name: 'a broker may stop before the others know the new leaders',
    file: 'src/metadata/controller/heartbeats.ts',
    text: 'facts.shutdownOffset <= Math.min(metadataOffset, facts.othersOffset)',
    replacement: 'facts.shutdownOffset <= metadataOffset',
    caughtBy: 'test/metadata/scenarios.test.ts',
  },
]
