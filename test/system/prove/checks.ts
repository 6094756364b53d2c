// The checks that a release must pass beside CI. Each calls harnesses that also run alone (docs/internals/testing.md).
// - The core runs on the final source, and must fit in two hours on two cores.
// - The other checks run once for a release, and again only if their subject has changed.
import { SUITES } from '../foreign/suites.ts'
import { MUTANTS } from '../mutation/mutants.ts'
import { type Harness, programOf } from './harnesses.ts'

export const PARTS = ['core', 'other'] as const

export interface Check {
  readonly name: string
  readonly part: (typeof PARTS)[number]
  /** The page that shows its result. */
  readonly page: 'reliability' | 'conformance'
  /** For that page. */
  readonly what: string
  /** Lines for `sh`, run in order in the project's root. `$SEED` is the first seed, which differs for each state of the source. */
  readonly commands: readonly string[]
  /** The commands must report a count above 0 in this unit (build/counts.ts). */
  readonly unit: string
  /** The folders and files whose change makes the result stale. A leading `!` leaves one out. */
  readonly subject: readonly string[]
  /** Time limit. Missing: 45 for a check that runs alone, and 90 for the others, which share the CPU. */
  readonly minutes?: number
  /**
   * The checks of a lane run one after another, and the lanes run beside each other. Missing: the lane of other people's clients.
   * - `first`: each check runs alone before all other lanes, and its failure stops the gate.
   * - `computing`: each check can keep two cores busy, whereas the other lanes mostly wait.
   * - `tools`: each check installs servers with `.ci/with-tools`.
   * - `alone`: the check judges times, so it runs after all other lanes.
   */
  readonly lane?: 'first' | 'computing' | 'tools' | 'alone'
}

const harness = (name: Harness, args = '') => `node ${programOf(name)} ${args}`.trim()
const INSTALL_CLIENTS = harness('compat', '--install --only "librdkafka,kafkajs,java 4.3.1"')
const scenarios = (...each: string[]) => [INSTALL_CLIENTS, ...each.map(args => harness('scenario', args))]
const CHAOS_PROGRAMS = `.ci/with-tools ${harness('mistakes:chaos')}`
const MUTANT_PARTS = 5
/** Classes at a time, by part of Kafka's tests. Those of Streams and MirrorMaker mostly wait. */
const KAFKA_JOBS = { clients: 3, broker: 3, tools: 3, streams: 6, connect: 3, mirror: 7 }

const CORE_KAFKA_PARTS = ['tools']
const CORE_SUITES = ['franz-go', 'kafka-python']

/** The whole package, but for the two products that no check of the core runs. */
const PRODUCT = ['src', '!src/products/console', '!src/products/learn', 'bin', 'build', 'package.json', 'package-lock.json']
/** The code that decides what a healthy broker responds to clients. */
const API = ['src/protocol', 'src/broker/api', 'src/coordinators']
const CHAOS_RUNS = ['src/products/chaos', 'bin/commands/chaos']
const SCENARIOS = 'test/system/scenarios'
/** The programs of other people's clients are in `compat`. */
const CORE_SCENARIOS = [SCENARIOS, ...['clients', 'leaks', 'deployments'].map(name => `!${SCENARIOS}/${name}`), 'test/system/compat']
const CATCHING_TESTS = MUTANTS.map(({ caughtBy }) => caughtBy).filter(caughtBy => caughtBy.startsWith('test/'))
/** The suites that test more than `API`. */
const SUITE_SUBJECTS: Readonly<Record<string, string[]>> = {
  schemaregistry: ['src/products/registry'],
  'librdkafka-security': ['src/security'],
}

/** The folders of `fuzz` that only some simulators run. */
const FOLDER_USERS: Readonly<Record<string, string[]>> = {
  raft: ['raft'],
  scripts: ['scripts'],
  archive: ['archive'],
  tiered: ['tiered'],
  operators: ['archive', 'tiered'],
  model: [],
  search: [],
}

const core = (...harnesses: string[]) => ({ part: 'core', subject: [...PRODUCT, 'test/harness', ...harnesses] }) as const
const other = (...subject: string[]) => ({ part: 'other', subject }) as const

function simulator(name: string, seedCount: number, what: string): Check {
  return {
    name: `sim-${name}`,
    page: 'reliability',
    lane: 'first',
    what,
    commands: [`node dist/fuzz/main.js ${name} --seeds $SEED..$((SEED + ${seedCount - 1})) --jobs 2 --twice 20 --all-branches`],
    unit: 'seeds',
    ...core('fuzz', ...Object.entries(FOLDER_USERS).flatMap(([folder, users]) => (users.includes(name) ? [] : [`!fuzz/${folder}`]))),
  }
}

function audit(name: string, flag: string, what: string): Check {
  const commands = [`.ci/with-tools ${harness('audit:chaos', `--jobs 3 ${flag}`)}`]
  return {
    name,
    lane: 'tools',
    page: 'reliability',
    what,
    commands,
    unit: 'verdicts',
    ...other(...CHAOS_RUNS, 'test/products/chaos/audit'),
  }
}

const LISTED: readonly Check[] = [
  {
    name: 'past-failures',
    page: 'reliability',
    lane: 'first',
    what: 'the shrunk scripts and the seeds that once failed, and the tests of the simulators',
    commands: ['env -u SEED npx vitest run test/fuzz/ --reporter=default --reporter=./test/system/prove/count-reporter.ts'],
    unit: 'tests',
    ...core('fuzz', 'test/fuzz'),
  },
  simulator('raft', 2000, 'the metadata quorum: lost, duplicated and late messages, crashes, lost disks'),
  simulator('node', 200, 'one simulated node: power cuts, I/O errors, flipped bits'),
  simulator('cluster', 400, 'simulated clusters: the same, with network faults, moves and upgrades'),
  simulator('scripts', 5000, 'short scripts: nodes stop and start in any order around old copies and damaged disks'),
  {
    name: 'model',
    page: 'reliability',
    lane: 'computing',
    what: 'a Spin model of the rule for who leads after a restart, and bugs that must break it',
    commands: [harness('model')],
    unit: 'states',
    ...other('fuzz/model', 'test/system/model'),
  },
  simulator('limping', 50, 'simulated slow disks and lossy links'),
  simulator('overload', 50, 'simulated nodes that are short of CPU time'),
  simulator('liveness', 300, 'simulated faults that never end, and a slow majority'),
  simulator('budget', 60, 'simulated disk budgets'),
  simulator('archive', 60, 'simulated restores from a faulty store'),
  simulator('tiered', 60, 'simulated tiered storage'),
  {
    name: 'crash',
    page: 'reliability',
    what: 'SIGKILL of real processes under load, also with groups and full disks',
    commands: scenarios('crash', 'crash-groups --rounds 5', 'full-disk --rounds 2 --seed $SEED'),
    unit: 'rounds',
    ...core(...CORE_SCENARIOS),
  },
  {
    name: 'chaos',
    lane: 'alone',
    page: 'reliability',
    what: 'real clusters: nodes are killed, paused, cut off, added and removed',
    commands: scenarios('chaos', 'chaos --controllers 3', 'operations', 'storm --seed $SEED'),
    unit: 'records',
    ...core(...CORE_SCENARIOS),
  },
  {
    name: 'clients',
    lane: 'alone',
    page: 'reliability',
    what: '13 client libraries under each kind of fault, with default and short timeouts; three of them also with TLS and logins. Cells with [known causes](../reference/clients-under-faults.md#known-causes) are left out',
    commands: [harness('scenario', 'clients'), harness('scenario', 'clients --secure --faults kill-3 rolling-restart')],
    unit: 'cells',
    ...core(`${SCENARIOS}/clients`, `${SCENARIOS}/run.ts`, 'test/system/compat'),
  },
  {
    name: 'endurance',
    lane: 'alone',
    page: 'reliability',
    what: 'consumer groups keep up while brokers are killed and members are replaced',
    commands: [harness('scenario', 'endurance --rounds 30')],
    unit: 'rounds',
    ...other('src/coordinators/group', 'src/replication', `${SCENARIOS}/endurance.ts`),
  },
  {
    name: 'stress',
    lane: 'alone',
    page: 'reliability',
    what: 'ten minutes at 2,000 records a second, with hung and slow disks, broken links and kills',
    commands: scenarios('stress --seed $SEED'),
    unit: 'records',
    ...core(...CORE_SCENARIOS),
  },
  {
    name: 'leaks',
    lane: 'alone',
    page: 'reliability',
    what: 'an hour under a light load with a fault every minute; memory, files, timers and latency must not grow',
    commands: scenarios('leaks'),
    unit: 'records',
    ...other('src/env/real', 'src/net', 'src/log', 'src/limits', 'src/metrics', `${SCENARIOS}/leaks`),
    minutes: 75,
  },
  {
    name: 'upgrade',
    page: 'reliability',
    what: 'a rolling upgrade from the last release and back, under load',
    commands: scenarios('upgrade'),
    unit: 'records',
    ...core(...CORE_SCENARIOS),
  },
  {
    name: 'deployments',
    lane: 'alone',
    page: 'reliability',
    what: 'rolling restarts by the probes of the files for Kubernetes and Compose, with a node 500 MB behind',
    commands: scenarios('deployments'),
    unit: 'restarts',
    ...other('image', 'src/node', 'src/replication', `${SCENARIOS}/deployments`),
  },
  {
    name: 'disasters',
    lane: 'tools',
    page: 'reliability',
    what: 'all disks are lost, and the cluster is restored from a folder, moto and gofakes3',
    commands: [`.ci/with-tools ${harness('scenario', 'disasters')}`],
    unit: 'restores',
    ...core(...CORE_SCENARIOS),
  },
  {
    name: 'platforms',
    lane: 'alone',
    page: 'reliability',
    what: 'the packed package on other runtimes, and on emulated systems',
    commands: [harness('platforms')],
    unit: 'systems',
    ...other('build', 'package-lock.json', 'src/env/real', 'src/util/native', 'test/system/platforms'),
    minutes: 20,
  },
  {
    name: 'attack',
    lane: 'alone',
    page: 'reliability',
    what: 'hostile requests beside a normal client',
    commands: [harness('attack')],
    unit: 'attacks',
    ...other('src/net', 'src/protocol', 'src/security', 'src/limits', 'src/broker/limits', 'test/system/attack'),
  },
  ...Array.from(
    { length: MUTANT_PARTS },
    (_, i): Check => ({
      name: `mutants-${i + 1}`,
      lane: 'computing',
      page: 'reliability',
      what: 'bugs planted in Ottla, which its tests must catch',
      commands: [harness('mutate', `--part ${i + 1}/${MUTANT_PARTS}`)],
      unit: 'bugs',
      ...other('test/system/mutation', 'fuzz', ...CATCHING_TESTS),
    }),
  ),
  {
    name: 'bugs-simulation',
    lane: 'computing',
    page: 'reliability',
    what: '`ottla/simulation` finds the bugs of example programs, and passes their fixed versions',
    commands: [harness('mistakes', '--pass 50')],
    unit: 'bugs',
    ...other('src/products/simulation', 'src/env/virtual', 'examples/mistakes', 'test/products/simulation/mistakes'),
  },
  ...['Python', 'Node', 'Go', 'Java'].map(
    (language): Check => ({
      name: `bugs-${language.toLowerCase()}`,
      lane: 'tools',
      page: 'reliability',
      what: `\`ottla chaos run\` does the same with programs in ${language}`,
      commands: [`env CI_ALL_SERVERS=1 ${CHAOS_PROGRAMS} --only ${language.toLowerCase()}/ --jobs 4`],
      unit: 'verdicts',
      ...other(...CHAOS_RUNS, `examples/chaos/${language.toLowerCase()}`, 'test/products/chaos/mistakes'),
    }),
  ),
  {
    name: 'advice',
    lane: 'tools',
    page: 'reliability',
    what: 'programs that follow the advice of a chaos run pass it',
    commands: [`${CHAOS_PROGRAMS} --advice --jobs 4`],
    unit: 'verdicts',
    ...other(...CHAOS_RUNS, 'examples/chaos', 'test/products/chaos/mistakes'),
  },
  audit('audit', '', 'the verdicts of `ottla chaos run` agree with an independent audit'),
  audit('audit-renamed', '--renamed', 'the same with misleading names of tables and columns'),
  {
    name: 'differential',
    page: 'conformance',
    what: 'the same requests go to Apache Kafka and to Ottla',
    commands: [harness('differential')],
    unit: 'responses',
    ...core('test/system/compat'),
  },
  {
    name: 'why',
    page: 'conformance',
    what: '`ottla why` names each cause of a stalled group on Apache Kafka',
    commands: [harness('scenario', 'why')],
    unit: 'diagnoses',
    ...other('src/products/operations/why', `${SCENARIOS}/why.ts`),
  },
  {
    name: 'compat',
    page: 'conformance',
    what: "our checks with other people's clients, and with Kafka's tools",
    commands: [harness('compat', '--nodes 1')],
    unit: 'checks',
    ...other(...API, 'src/security', 'src/client', 'test/system/compat'),
  },
  {
    name: 'compat-cluster',
    page: 'conformance',
    what: "Kafka's tools and Kafka Streams with three nodes",
    commands: [harness('compat', '--nodes 3 --only "java 4.4.0"')],
    unit: 'checks',
    ...other(...API, 'src/metadata', 'test/system/compat'),
  },
  {
    name: 'libraries',
    page: 'conformance',
    what: 'libraries that import kafkajs, and clients of the schema registry',
    commands: [harness('migration'), harness('registry')],
    unit: 'checks',
    ...other('src/products/kafkajs', 'src/products/registry', 'src/client', 'packages/kafkajs', 'test/system/compat'),
  },
  {
    name: 'runners',
    page: 'conformance',
    what: 'the packed package in Jest, Vitest and node:test',
    commands: [harness('runners')],
    unit: 'tests',
    ...other('src/index/runners', 'src/products/testing', 'src/products/simulation', 'build', 'test/system/runners'),
  },
  ...Object.entries(KAFKA_JOBS).map(
    ([name, jobs]): Check => ({
      name: `kafka-${name}`,
      // Two parts limit the time for writes in a row. Beside other checks, Kafka itself takes longer (docs/internals/kafka-tests.md).
      lane: name === 'clients' || name === 'mirror' ? 'alone' : 'computing',
      page: 'conformance',
      what: `Apache Kafka's own tests, part \`${name}\``,
      commands: [harness('kafka-tests', `--part ${name} --jobs ${jobs}`)],
      unit: 'tests',
      ...(CORE_KAFKA_PARTS.includes(name) ? core('test/system/kafka-tests') : other(...API, 'test/system/kafka-tests')),
    }),
  ),
  ...SUITES.map(
    ({ name, partOf, version }): Check => ({
      name: `suite-${name}`,
      page: 'conformance',
      what: `the tests of ${partOf ?? name} ${version}`,
      commands: [harness('foreign', name)],
      unit: 'tests',
      ...(CORE_SUITES.includes(name) ? core('test/system/foreign') : other(...API, ...(SUITE_SUBJECTS[name] ?? []), 'test/system/foreign')),
    }),
  ),
]

export const CHECKS: readonly Check[] = LISTED.map(check => (check.lane === 'alone' ? check : { minutes: 90, ...check }))
