// The repository's own rules (docs/internals/ARCHITECTURE.md): who may import whom, what only the real doors may touch, how large a file
// may grow.
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, normalize, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { ADVERTISED } from '../src/broker/advertised.ts'
import { HANDLERS } from '../src/broker/api-table.ts'
import { EVENT_TEXTS } from '../src/env/event-texts.ts'
import { apiByKey } from '../src/protocol/api-table.ts'

/** Hashes, ciphers and keys, as pure functions. */
const CRYPTO_OF_TEXTS: readonly string[] = ['src/util/hmac.ts', 'src/gossip/key-pair.ts', 'src/security/sealed.ts']

/** The console's browser program. It runs in a page, so it has no `env`, and uses the page's timers and clock. */
const BROWSER = 'src/products/console/browser/'

const root = normalize(join(dirname(fileURLToPath(import.meta.url)), '..'))

function filesUnder(folder: string): string[] {
  const found: string[] = []
  for (const entry of readdirSync(join(root, folder), { withFileTypes: true })) {
    if (entry.name === 'node_modules') continue
    const path = join(folder, entry.name)
    if (entry.isDirectory()) found.push(...filesUnder(path))
    else if (/\.(ts|tsx|mts|js|mjs)$/.test(entry.name)) found.push(path)
  }
  return found
}

const sources = [...filesUnder('src'), ...filesUnder('bin'), ...filesUnder('fuzz')]
const everything = [...sources, ...filesUnder('test'), ...filesUnder('bench')]
const text = new Map(everything.map(path => [path, readFileSync(join(root, path), 'utf8')]))

/** Blanks comments and string contents so that a word in prose is no match; line numbers stay. */
function withoutProse(source: string): string {
  return source.replace(
    /\/\*[\s\S]*?\*\/|(?<!:)\/\/[^\n]*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|\$\{(?:[^{}]|\{[^{}]*\})*\}|[^`\\])*`/g,
    match =>
      match.startsWith('`')
        ? // interpolations are code
          (match.match(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g) ?? []).join(' ') + '\n'.repeat((match.match(/\n/g) ?? []).length)
        : match.replace(/[^\n]/g, ' '),
  )
}

const code = new Map(sources.map(path => [path, withoutProse(text.get(path)!)]))
const codeOf = (path: string) => code.get(path) ?? withoutProse(text.get(path)!)

interface Import {
  readonly target: string
  readonly typeOnly: boolean
  /** True for `import()`. */
  readonly isLazy: boolean
}

function importsOf(path: string): Import[] {
  const source = text.get(path)!
  const found: Import[] = []
  for (const match of source.matchAll(/^\s*(?:import|export)\s+(type\s+)?(?:[^'";]*?\sfrom\s+)?['"]([^'"]+)['"]/gm)) {
    found.push({ target: match[2]!, typeOnly: match[1] !== undefined, isLazy: false })
  }
  for (const match of source.matchAll(/\bimport\(\s*['"]([^'"]+)['"]/g)) found.push({ target: match[1]!, typeOnly: false, isLazy: true })
  return found.map(({ target, ...kind }) => ({
    target: target.startsWith('.') ? relative(root, join(root, dirname(path), target)) : target,
    ...kind,
  }))
}

/** The parts from top to bottom. A part may import itself and what stands below it. */
const PARTS: readonly string[] = [
  'bin',
  'fuzz',
  'src/index',
  'src/products/local-cluster',
  'src/products/learn',
  'src/products/simulation',
  'src/products/kafkajs',
  'src/products/chaos',
  'src/products/testing',
  'src/products/console',
  'src/products/operations',
  'src/products/registry',
  'src/products/http',
  'src/archive',
  'src/node',
  'src/broker',
  'src/coordinators',
  'src/replication',
  'src/metadata',
  'src/client',
  'src/config',
  'src/security',
  'src/log',
  'src/net',
  'src/raft',
  'src/gossip',
  'src/limits',
  'src/metrics',
  'src/protocol',
  'src/env',
  'src/util',
]
/** The rooms of src/log from top to bottom, by the same rule. */
const ROOMS_OF_LOG: readonly string[] = [
  'log-store.ts',
  'partition-log.ts',
  'tiers.ts',
  'retention.ts',
  'remote/',
  'recovery/',
  'compaction/',
  'append/',
  'reading/',
  'state/',
  'directory/',
  'segments/',
  'producers/',
  'batches/',
  'config.ts',
]
/** The command line imports no inner part of a node or of the client. */
const USED_BY_COMMANDS = /^src\/(index|products|config|security|limits|metrics|env|util)\b/
/** The client library serves programs, never a broker. A restore is a program: it writes to a running cluster. */
const USERS_OF_CLIENT = /^(fuzz|src\/(index|products|archive\/restore))\b/

/** The interfaces, and what every version of them shares; the versions themselves are chosen by the entry points, tests and simulators. */
const DOORS = /^src\/env\/[a-z-]+\.ts$/
const MAY_CHOOSE_DOORS = /^src\/(index|products\/(local-cluster|learn|simulation|kafkajs|chaos|testing))$/

/** Code that touches the real world: the real doors, the sandbox that stands in for Node, local clusters and the command lines. */
const TOUCHES_THE_WORLD = /^(src\/env\/real|src\/products\/(simulation\/sandbox|local-cluster)|bin)\/|^fuzz\/(main|search\/command)\.ts$/

function partOf(path: string): string | undefined {
  if (path === 'src/index.ts') return 'src/index'
  return PARTS.find(part => path.startsWith(`${part}/`))
}

/** Returns the cycles that can be reached from `starts`. */
function cyclesFrom(starts: readonly string[], next: (from: string) => readonly string[]): string[] {
  const cycles: string[] = []
  const seen = new Set<string>()
  const visit = (at: string, way: readonly string[]): void => {
    if (way.includes(at)) cycles.push([...way.slice(way.indexOf(at)), at].join(' → '))
    if (seen.has(at)) return
    seen.add(at)
    for (const target of new Set(next(at))) visit(target, [...way, at])
  }
  for (const start of starts) visit(start, [])
  return cycles
}

describe('imports', () => {
  test('a part imports only what stands below it', () => {
    const wrong: string[] = []
    for (const path of sources) {
      const from = partOf(path)
      if (from === undefined) wrong.push(`${path} belongs to no part`)
      for (const { target } of importsOf(path)) {
        if (target.startsWith('test/')) wrong.push(`${path} imports ${target}: tests stand above all parts`)
        if (!/^(src|bin|fuzz)\//.test(target)) continue
        const to = partOf(target)
        if (from === undefined || to === undefined || to === from) continue
        if (PARTS.indexOf(to) < PARTS.indexOf(from)) wrong.push(`${path} imports ${target}: ${to} stands above ${from}`)
        if (from === 'bin' && !USED_BY_COMMANDS.test(to)) wrong.push(`${path} imports ${target}: commands reach ${to} through src/index`)
        if (to === 'src/client' && !USERS_OF_CLIENT.test(path))
          wrong.push(`${path} imports ${target}: ${from} may not use the client library`)
        if (
          path.startsWith('src/') &&
          !path.startsWith('src/env/') &&
          target.startsWith('src/env/') &&
          !DOORS.test(target) &&
          !MAY_CHOOSE_DOORS.test(from)
        )
          wrong.push(`${path} imports ${target}: ${from} gets its doors from outside`)
      }
    }
    expect(wrong).toEqual([])
  })

  test('other parts reach the client library only through api.ts, kafka.ts, engine.ts and internal.ts', () => {
    const entrances = /^src\/client\/(api|kafka|engine|internal)\.ts$/
    const wrong = filesUnder('src')
      .filter(path => !path.startsWith('src/client/'))
      .flatMap(path => importsOf(path).map(({ target }) => ({ path, target })))
      .filter(({ target }) => target.startsWith('src/client/') && !entrances.test(target))
    expect(wrong).toEqual([])
  })

  test('no circle of files imports values', () => {
    const loaded = (path: string) => importsOf(path).filter(({ target, typeOnly, isLazy }) => text.has(target) && !typeOnly && !isLazy)
    expect(cyclesFrom(sources, path => loaded(path).map(({ target }) => target))).toEqual([])
  })

  test('the command line has no cycle of files through `import()`, and no cycle of folders at all', () => {
    const files = filesUnder('bin')
    const imports = (path: string) => importsOf(path).filter(({ target }) => files.includes(target))
    const loadedFiles = (path: string) => imports(path).flatMap(({ target, typeOnly }) => (typeOnly ? [] : [target]))
    const usedFolders = (folder: string) =>
      files
        .filter(path => dirname(path) === folder)
        .flatMap(imports)
        .map(({ target }) => dirname(target))
        .filter(other => other !== folder)
    expect([...cyclesFrom(files, loadedFiles), ...cyclesFrom(files.map(dirname), usedFolders)]).toEqual([])
  })

  test('a room of the log imports only what stands below it', () => {
    const rankOf = (path: string) => ROOMS_OF_LOG.findIndex(room => path.startsWith(`src/log/${room}`))
    const files = filesUnder('src/log')
    const upwards = files.flatMap(path =>
      importsOf(path)
        .filter(({ target }) => target.startsWith('src/log/') && rankOf(target) < rankOf(path))
        .map(({ target }) => `${path} imports ${target}`),
    )
    expect(files.filter(path => rankOf(path) === -1)).toEqual([])
    expect(upwards).toEqual([])
  })

  test('ottla/kafkajs uses no part of the client library but those that engine.ts names', () => {
    const targets = filesUnder('src/products/kafkajs').flatMap(path => importsOf(path).map(({ target }) => target))
    const used = new Set(targets.filter(target => target.startsWith('src/client/')))
    expect([...used].sort()).toEqual(['src/client/api.ts', 'src/client/engine.ts', 'src/client/kafka.ts'])
  })

  test("only engine.ts imports the files of the client's engine, and api.ts their public types", () => {
    const wrong = filesUnder('src')
      .filter(path => !path.startsWith('src/client/engine/') && path !== 'src/client/engine.ts')
      .flatMap(path => importsOf(path).map(found => ({ path, ...found })))
      .filter(({ path, target, typeOnly }) => target.startsWith('src/client/engine/') && !(path === 'src/client/api.ts' && typeOnly))
    expect(wrong).toEqual([])
  })

  test("the client's engine calls nothing of the classes that stand on it", () => {
    const below = /^src\/client\/(engine\/|observing\/|(record-input|sasl|signal)\.ts$)/
    const wrong = filesUnder('src/client/engine')
      .flatMap(path => importsOf(path).map(found => ({ path, ...found })))
      .filter(({ target, typeOnly }) => target.startsWith('src/client/') && !typeOnly && !below.test(target))
    expect(wrong).toEqual([])
  })

  test('the runtime of the coordinators knows none of them', () => {
    const wrong: string[] = []
    for (const path of filesUnder('src/coordinators/runtime')) {
      for (const { target } of importsOf(path))
        if (target.startsWith('src/coordinators/') && !target.startsWith('src/coordinators/runtime/'))
          wrong.push(`${path} imports ${target}`)
      if (/group|transaction/i.test(codeOf(path))) wrong.push(`${path} speaks of groups or transactions`)
    }
    expect(wrong).toEqual([])
  })

  test('the browser program takes only types and words from other folders, and none of them imports it', () => {
    const wrong = sources.flatMap(path =>
      importsOf(path)
        .filter(({ target }) => target.startsWith('src/') && path.startsWith(BROWSER) !== target.startsWith(BROWSER))
        .filter(({ target, typeOnly }) => (!typeOnly && target !== 'src/util/words.ts') || !path.startsWith(BROWSER))
        .map(({ target }) => `${path} imports ${target}`),
    )
    expect(wrong).toEqual([])
  })

  test('the browser program never makes HTML of a text', () => {
    const markup = /dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML|DOMParser|document\.write/
    expect(filesUnder(BROWSER).filter(path => markup.test(text.get(path)!))).toEqual([])
  })

  test('consumer, share and streams groups stand on their common base, which knows none of them, and not on each other', () => {
    const kinds = ['consumer', 'share-group', 'streams'].map(kind => `src/coordinators/group/${kind}`)
    const wrong: string[] = []
    for (const folder of [...kinds, 'src/coordinators/group/assigned']) {
      for (const path of filesUnder(folder)) {
        for (const { target } of importsOf(path))
          if (kinds.includes(dirname(target)) && dirname(target) !== folder) wrong.push(`${path} imports ${target}`)
      }
    }
    expect(wrong).toEqual([])
  })

  test('relative imports name a file that exists', () => {
    const wrong: string[] = []
    for (const path of everything) {
      for (const { target } of importsOf(path)) {
        if (!/^(src|bin|fuzz|test|bench)\//.test(target)) continue
        if (/\.tsx?$/.test(path) && !/\.(tsx?|json)$/.test(target)) wrong.push(`${path}: ${target} has no .ts ending`)
        else if (!statSync(join(root, target), { throwIfNoEntry: false })?.isFile()) wrong.push(`${path}: ${target} is not there`)
      }
    }
    expect(wrong).toEqual([])
  })

  test('only the real doors import sockets, files, crypto (except as pure functions), workers, the process, V8 and level', () => {
    const doors =
      /^(node:)?(fs|net|tls|dns|crypto|worker_threads|child_process|cluster|http|https|http2|dgram|timers|perf_hooks|process|os|v8|vm|inspector|readline|tty|async_hooks|diagnostics_channel|level|classic-level|abstract-level)(\/[a-z]+)?$/
    const wrong: string[] = []
    for (const path of sources) {
      if (TOUCHES_THE_WORLD.test(path) || CRYPTO_OF_TEXTS.includes(path)) continue
      // Codecs have no `env`, and must know the processor before they load a binary.
      if (path === 'src/util/native/processor.ts') continue
      for (const { target, typeOnly } of importsOf(path)) {
        if (doors.test(target) && !typeOnly) wrong.push(`${path} imports ${target}`)
      }
    }
    expect(wrong).toEqual([])
  })
})

describe('the world outside', () => {
  const bans: readonly [RegExp, string][] = [
    [/\b(setTimeout|setInterval|setImmediate|clearTimeout|queueMicrotask)\s*\(/, 'timers'],
    [/\bprocess\s*\.\s*(nextTick|hrtime|env|exit)\b/, 'process'],
    [/\bperformance\s*\./, 'performance'],
    [/\bDate\s*\.\s*now\b|\bnew\s+Date\s*\(\s*\)/, 'the wall clock'],
    [/\bMath\s*\.\s*random\b/, 'Math.random'],
    [/\bAbortSignal\s*\.\s*timeout\b/, 'AbortSignal.timeout'],
    [/\bnew\s+(Worker|MessageChannel|BroadcastChannel|FinalizationRegistry|WeakRef)\b/, 'workers'],
    [/\bAtomics\s*\.\s*wait/, 'Atomics.wait'],
    [/\bcrypto\s*\.\s*(random|getRandomValues|subtle)/, 'crypto'],
    [/\b(gzip|gunzip|deflate|inflate|brotliCompress|brotliDecompress|zstdCompress|zstdDecompress)\s*\(/, 'asynchronous zlib'],
  ]

  test.each(bans)('%s is used nowhere outside the real doors (%s)', (pattern, _what) => {
    const wrong: string[] = []
    for (const path of sources) {
      if (TOUCHES_THE_WORLD.test(path) || path.startsWith(BROWSER)) continue
      codeOf(path)
        .split('\n')
        .forEach((line, index) => {
          if (pattern.test(line)) wrong.push(`${path}:${index + 1}: ${line.trim()}`)
        })
    }
    expect(wrong).toEqual([])
  })
})

describe('state of the process', () => {
  // Two nodes in one process share it, and no seed replays it. So it belongs behind `env`.
  // The exceptions are libraries that are loaded once, and scratch memory of a single synchronous call.
  const allowed: ReadonlySet<string> = new Set([
    'src/log/compaction/key-map.ts: low',
    'src/log/compaction/key-map.ts: high',
    'src/protocol/compression/lz4.ts: loaded',
    'src/protocol/compression/lz4.ts: prefixed',
    'src/protocol/compression/snappy.ts: loaded',
    'src/protocol/reading.ts: cursor',
    'src/protocol/reading.ts: budget',
    'src/protocol/writer.ts: arena',
    'src/util/crc32c.ts: native',
    'src/util/crc32c.ts: beforeNativeBytes',
    'src/util/crc32c.ts: fold',
    'src/util/native/binaries.ts: warning',
    // Memory of native libraries belongs to the process. Environments set the collector and publish the total.
    'src/util/native/memory.ts: collector',
    'src/util/native/memory.ts: sinceBytes',
    'src/util/native/memory.ts: receivedBytes',
    'src/util/native/memory.ts: totalUnpackedBytes',
  ])

  test('no module keeps variables or counters outside the real doors', () => {
    const found: string[] = []
    for (const path of sources) {
      if (!path.startsWith('src/') || TOUCHES_THE_WORLD.test(path)) continue
      for (const [, variable, counter] of codeOf(path).matchAll(/^(?:export )?(?:let (\w+)|const (\w+) = \{ \w+: (?:0|[A-Z_]+) \}$)/gm))
        found.push(`${path}: ${variable ?? counter}`)
    }
    expect(found.filter(state => !allowed.has(state))).toEqual([])
    expect([...allowed].filter(state => !found.includes(state))).toEqual([])
  })

  test('no module replaces methods: a class does what its source says', () => {
    const replacing = /[(,]\s*[\w.]*\.prototype\s*[,)]|\.prototype(\.\w+|\[[^\]]*\])?\s*=[^=]|\bsetPrototypeOf\b|\bdefinePropert(y|ies)\b/
    // The sandbox is there to give a user's unchanged program other functions of Node. It replaces none of ours.
    const files = filesUnder('src').filter(path => !path.startsWith('src/products/simulation/sandbox/'))
    expect(files.filter(path => replacing.test(codeOf(path)))).toEqual([])
  })

  test('a `meta` that has been used is opened with its copy, which would undo any other write', () => {
    const openers = sources.filter(path => /kv\.open\(`\$\{[\w.]+\}\/meta`/.test(text.get(path)!))
    expect(openers.filter(path => !path.startsWith('src/node/directory/meta/'))).toEqual(['src/node/prepare.ts'])
  })

  test('only environments read the total of decompressed bytes', () => {
    const readers = sources.filter(path => /\bunpackedBytes\b[^;]*from '[./]*util\/native\/memory/.test(text.get(path)!))
    expect(readers.filter(path => !path.startsWith('src/env/'))).toEqual([])
  })
})

/** The files that are longer than 500 lines. A file with two jobs is split instead. */
const LONG_BECAUSE: Readonly<Record<string, string>> = {
  'src/coordinators/group/shard.ts': 'it is one core, with a decision for each request to a group',
  'src/log/log-store.ts': 'opening, deleting and closing the logs of a node wait for each other',
  'src/log/recovery/recovery.ts': 'the order of its steps is what keeps records safe, and is read from top to bottom',
  'src/net/kafka/server-connection.ts': 'it joins the socket, the handlers and the budgets; the rules are in flow.ts',
  'src/products/chaos/story/causes.ts': 'it is one table, whose order decides between causes',
  'src/products/operations/state/concerns.ts': 'one table, in the order in which its rows are shown',
  'src/products/testing/cluster.ts': 'it is the public class Cluster with its documentation; the work is in other files',
  'src/protocol/records.ts': 'reading and writing of one format must change together',
  'src/raft/driver.ts': 'it performs every effect of the core of the quorum, in their order',
  'src/replication/follower/follower.ts': 'it is one event machine, with its state, events and effects',
  'src/replication/leader/follower-session.ts': 'it is one event machine, with its state, events and effects',
  'src/replication/leader/leader.ts': 'it is one event machine, with its state, events and effects',
  'src/replication/local-replica.ts': 'log, role and waiting requests of a partition change in the same step',
  'src/replication/replicas.ts': 'it performs every effect of lifecycle.ts',
  'test/tidy.test.ts': 'it is the list of all rules that the repository keeps',
  'test/broker/authorization.test.ts': 'it has a case for each API',
  'test/system/compat/differential/requests/coordinators/rebalances.ts': 'it is a list of requests',
  'test/system/compat/ottla-client.ts': 'it is a list of checks',
  'test/metadata/conversation.ts': 'it has a word for each operation of the controller',
  'test/system/mutation/mutants.ts': 'it is a table',
  'test/products/registry/formats/protobuf.test.ts': 'it is a list of schemas with their verdicts',
}

describe('files', () => {
  test('a file is longer than 500 lines only for a reason', () => {
    // The program of a release uses its whole API.
    const ours = everything.filter(path => !path.startsWith('test/golden/releases/'))
    const long = ours.filter(path => text.get(path)!.trimEnd().split('\n').length > 500)
    expect(long.sort()).toEqual(Object.keys(LONG_BECAUSE).sort())
  })

  test('comments are as wide as the code, at most 140 characters', () => {
    const wrong = everything.flatMap(path =>
      text
        .get(path)!
        .split('\n')
        .flatMap((line, index) =>
          line.length > 140 && /^ *(\/\/|\/\*|\*) (?!biome-ignore)/.test(line) ? [`${path}:${index + 1}: ${line.length} characters`] : [],
        ),
    )
    expect(wrong).toEqual([])
  })

  test('a file that a comment names is there, as seen from the comment or from the root', () => {
    const wrong: string[] = []
    for (const path of sources) {
      const comments = [...text.get(path)!.matchAll(/(?:\/\/ |\/\*\* |^ *\* )(.*)$/gm)].map(match => match[1]!).join('\n')
      for (const [name] of comments.matchAll(/(?<![\w./-])(?:\.\.\/)*(?:[a-z\d-]+\/)*[a-z\d-]+\.tsx?\b/g))
        if (![join(dirname(path), name), name].some(place => statSync(join(root, place), { throwIfNoEntry: false })?.isFile()))
          wrong.push(`${path} names ${name}`)
    }
    expect(wrong).toEqual([])
  })

  test('a file or folder of the source that the docs name is there', () => {
    const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.md'))
    const wrong = pages.flatMap(page =>
      [...readFileSync(join(root, 'docs', page), 'utf8').matchAll(/`((?:src|bin|fuzz)\/[a-z\d/-]+(?:\.tsx?|\/))`/g)]
        .filter(([, name]) => statSync(join(root, name!), { throwIfNoEntry: false }) === undefined)
        .map(([, name]) => `${page} names ${name}`),
    )
    expect(wrong).toEqual([])
  })

  test('sentences in comments have a subject', () => {
    const clipped = /(?:\/\/|\/\*\*| \*) (?:What|Of|Who|Whoever|Whose|Whom) [a-z][^?]*$/
    const wrong = everything.flatMap(path =>
      text
        .get(path)!
        .split('\n')
        .flatMap((line, index) => (clipped.test(line) ? [`${path}:${index + 1}: ${line.trim()}`] : [])),
    )
    expect(wrong).toEqual([])
  })

  test('every event that text logs reword is logged under that name', () => {
    const others = sources.filter(path => path !== 'src/env/event-texts.ts')
    expect([...EVENT_TEXTS.keys()].filter(event => !others.some(path => text.get(path)!.includes(`'${event}'`)))).toEqual([])
  })

  test('no left-overs land', () => {
    const words = new RegExp(['TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X'].map(word => `\\b${word}\\b`).join('|'))
    const focused = /\b(it|test|describe)\.(only|todo)\b/
    const wrong = everything.filter(path => words.test(text.get(path)!) || focused.test(codeOf(path)))
    expect(wrong).toEqual([])
  })

  test('names say what is inside', () => {
    const vague = everything.filter(path => /(^|\/)(helpers?|managers?|impl|common|misc|utils)(\.|\/)/.test(path))
    expect(vague).toEqual([])
    expect(sources.filter(path => !/^[a-z0-9./-]+$/.test(path))).toEqual([])
  })

  test("files and types have the field's names: manifest, restore point, poll, maintenance, log directory, worker pool, entry point", () => {
    const file = /\/(notes?|moments?|looks?|upkeep|home|crew|faces?)[./]/
    const type = /\b(type|interface|class) (Note|Moment|Look|Upkeep|Home|Crew|Face)\b/
    expect(sources.filter(path => file.test(path) || type.test(codeOf(path)))).toEqual([])
  })

  test('no test is repeated until it passes', () => {
    expect(filesUnder('test').filter(path => /\bretry: \d/.test(codeOf(path)))).toEqual([])
  })

  test('no machine path stands in a file', () => {
    const wrong = everything.filter(path => /['"`(\s]\/(work|root)\//.test(text.get(path)!))
    expect(wrong).toEqual([])
  })

  test('every runtime dependency has its line in docs/internals/DECISIONS.md', () => {
    const dependencies = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const decisions = readFileSync(join(root, 'docs/internals/DECISIONS.md'), 'utf8')
    const names = [
      ...Object.keys(dependencies.dependencies ?? {}),
      ...Object.keys(dependencies.optionalDependencies ?? {}),
      ...Object.keys(dependencies.devDependencies ?? {}),
    ]
    expect(names.filter(name => !decisions.includes(`\`${name}\``))).toEqual([])
  })
})

describe('the API reference', () => {
  test.each([
    ['src/index.ts', 'docs/reference/api/ottla.md'],
    ['src/index/client.ts', 'docs/reference/api/ottla.md'],
    ['src/client/api.ts', 'docs/reference/api/ottla.md'],
    ['src/index/testing.ts', 'docs/reference/api/ottla.testing.md'],
  ])('has every name that %s exports (npm run reference writes it)', (entry, page) => {
    const lists = [...codeOf(entry).matchAll(/export (?:type )?\{([^}]*)\}/g)].flatMap(match => match[1]!.split(','))
    const names = lists.map(name => name.replace(/^\s*type\s/, '').trim()).filter(name => name !== '')
    const headings = new Set(
      readFileSync(join(root, page), 'utf8')
        .split('\n')
        .map(line => /^### (\w+)/.exec(line)?.[1]),
    )
    expect(names.length).toBeGreaterThan(4)
    expect(names.filter(name => !headings.has(name))).toEqual([])
  })
})

describe('the advertised protocol', () => {
  test('every advertised API has a schema that covers the range, and a handler', () => {
    const wrong: string[] = []
    for (const { apiKey, minVersion, maxVersion } of ADVERTISED) {
      const api = apiByKey(apiKey)
      if (api === undefined) wrong.push(`key ${apiKey}: no schema`)
      else {
        if (maxVersion > api.maxVersion) wrong.push(`${api.name}: advertised to ${maxVersion}, defined to ${api.maxVersion}`)
        if (minVersion > maxVersion) wrong.push(`${api.name}: empty range`)
      }
      if (!HANDLERS.has(apiKey)) wrong.push(`key ${apiKey}: no handler`)
    }
    expect(wrong).toEqual([])
    expect([...HANDLERS.keys()].filter(key => !ADVERTISED.some(({ apiKey }) => apiKey === key))).toEqual([])
  })
})
