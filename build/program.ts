// The program as two scripts, which bin/bundled.ts loads. Native modules stay outside of both.
// - dist/bundle/ottla.cjs has what a node needs to start and to serve: `startNode`, and `ottla start` with one node.
// - dist/bundle/tools.cjs has the rest: the other commands, the test kit, the archive, monitoring, and making certificates.
// Each process reads and checks the whole of a script, and V8 makes an object for each function in it. So a node leaves the tools alone.
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { type InputOptions, type OutputChunk, type Plugin, rolldown } from 'rolldown'
import { withLateLoading } from './client-library.ts'
import { codecsSource } from './codecs.ts'
import { ENTRY_POINTS, type EntryPoint, SIMULATION } from './entry-points.ts'

export interface Program {
  /** Code of ottla.cjs. */
  readonly node: string
  /** Code of tools.cjs. */
  readonly tools: string
  /** Paths of the bundled modules. */
  readonly modules: readonly string[]
}

interface Options {
  /** The modules that the script of the simulation takes, as seen from the root. */
  readonly parts: readonly string[]
  readonly plugins: readonly Plugin[]
  readonly onwarn: (warning: { readonly message: string }) => void
}

const NODE_ENTRY = 'ottla-entry.js'
const TOOLS_ENTRY = 'tools-entry.js'

/**
 * Modules that are imported by `import()` on the way to a node that serves. ottla.cjs has these, the modules that its entry requires, and
 * all that they import statically. test/build/program.exam.ts shows if one is missing.
 */
const IMPORTED_BY_A_NODE: readonly RegExp[] = [
  /\/bin\/commands\/start\/start\.ts$/,
  /\/src\/index\/(?:settings|libp2p-in-thread)\.ts$/,
  /\/src\/env\/real\/(?:env|logger|process)\.ts$/,
  /\/node_modules\/level\/index\.js$/,
]

/** Modules of Node that the start of a node in memory does not use. Most of them take much time to load. */
const LATE = [
  'assert',
  'child_process',
  'events',
  'fs/promises',
  'http',
  'https',
  'process',
  'readline',
  'readline/promises',
  'stream',
  'timers/promises',
  'tls',
  'url',
  'worker_threads',
  'zlib',
]

/** Modules of test runners. The script holds an empty object for each, which the entry file fills. */
const RUNNERS: ReadonlySet<string> = new Set(ENTRY_POINTS.flatMap(({ runner }) => runner?.module ?? []))
const RUNNER_PREFIX = '\0runner:'

/** The bundler's call for the tools, and the function in its place, which bin/bundled.ts sets. */
const REQUIRE_TOOLS = 'require("./tools.cjs")'
const LOAD_TOOLS = 'loadTools'
/** The bundler's call for ottla.cjs in the tools, and its name for the result. */
const REQUIRE_NODE = 'require("./ottla.cjs")'
const NODE_SCRIPT = 'require_ottla'

/** The scripts call each other by names that the bundler chooses. In another build, the same name may be another function. */
const REPLACED = 'the files of Ottla were replaced while this process was running: start it again'

/** Stands for re2js in the program, and evaluates it at the first regular expression of a client. */
const LATE_RE2 = 're2js-late.cjs'
const LATE_RE2_SOURCE = `
for (const name of ['RE2Set', 'RE2JSSyntaxException'])
  Object.defineProperty(exports, name, { enumerable: true, get: () => require('re2js')[name] })`

/** @param root  the folder of the project */
export async function bundleProgram(root: string, { parts, plugins, onwarn }: Options): Promise<Program> {
  const ofNode = new Set<string>()
  const input: InputOptions = {
    cwd: root,
    input: { ottla: join(root, NODE_ENTRY), tools: join(root, TOOLS_ENTRY) },
    platform: 'node',
    transform: { target: 'node26' },
    preserveEntrySignatures: 'allow-extension',
    // Inside one script, `import()` still delays the evaluation of a module.
    checks: { ineffectiveDynamicImport: false },
    plugins: [entries(root, parts), ...plugins, collectModulesOfNode(root, ofNode)],
    onwarn,
  }
  const build = await rolldown(input)
  const { output } = await build.generate({
    format: 'cjs',
    comments: false,
    dynamicImportInCjs: false,
    entryFileNames: '[name].cjs',
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ name: 'ottla', test: id => ofNode.has(id) || id.startsWith('\0') }, { name: 'tools' }],
    },
  })
  await build.close()
  const chunks = output.filter((file): file is OutputChunk => file.type === 'chunk')
  const [node, tools] = ['ottla.cjs', 'tools.cjs'].map(name => chunks.find(({ fileName }) => fileName === name))
  if (node === undefined || tools === undefined || chunks.length !== 2) throw new Error(`the program has ${chunks.length} scripts, not 2`)
  if (node.imports.includes(tools.fileName)) throw new Error('a node would load the tools at its start')
  const id = createHash('sha256').update(node.code).digest('hex').slice(0, 16)
  return {
    node: `let ${LOAD_TOOLS};\nexports.buildId = "${id}";\n${finished(node.code).replaceAll(REQUIRE_TOOLS, `${LOAD_TOOLS}()`)}`,
    tools: withOneNodeScript(finished(tools.code), id),
    modules: [...node.moduleIds, ...tools.moduleIds],
  }
}

/**
 * Makes the tools require ottla.cjs only at their start, where they check its build. Later, the `require` of jest fails or returns a second
 * copy.
 */
function withOneNodeScript(tools: string, buildId: string): string {
  const [before, after] = tools.split(`const ${NODE_SCRIPT} = ${REQUIRE_NODE};\n`)
  if (after === undefined) throw new Error('the tools do not load ottla.cjs as expected')
  const check = `if (${NODE_SCRIPT}.buildId !== "${buildId}") throw new Error("${REPLACED}");`
  return `${before}const ${NODE_SCRIPT} = ${REQUIRE_NODE};\n${check}\n${after.replaceAll(REQUIRE_NODE, () => NODE_SCRIPT)}`
}

function finished(code: string): string {
  const late = LATE.filter(name => new RegExp(`^let \\w+ = require\\("node:${name}"\\)`, 'm').test(code))
  return withLateLoading(withLiveExports(code), late)
}

/**
 * The bundler copies a module's constants to `exports` at the end of the script. They are still undefined then, because each module is
 * evaluated at its first use. Only declared functions have their value from the start.
 */
function withLiveExports(code: string): string {
  const functions = new Set([...code.matchAll(/^(?:async )?function\*? ([\w$]+)\(/gm)].map(([, name]) => name))
  return code.replace(/^exports\.([\w$]+) = (.*);$/gm, (line, name, value) =>
    functions.has(value) ? line : `Object.defineProperty(exports, "${name}", { enumerable: true, get: () => ${value} });`,
  )
}

/**
 * Each part is evaluated when it is first used. `preload` evaluates the modules of a node in memory, and the modules of Node that the first
 * listening socket and the first clock load. So the first call of `startNode` or `startCluster` has nothing left to load.
 */
function nodeEntrySource(): string {
  return `
const { PRECOMPILED } = require('./src/protocol/precompiled.ts')
const codecs = ${codecsSource('program')}
Object.assign(PRECOMPILED.decoders, codecs.decoders)
Object.assign(PRECOMPILED.encoders, codecs.encoders)
export function preload() {
  const parts = [require('./src/node/node.ts'), require('./src/env/memory/env.ts'), require('node:dns'), require('node:cluster')]
  performance.now()
  return parts
}
export const entryPoint = () => require('./${ENTRY_POINTS[0]!.source}')
export const commandLine = () => require('./bin/commands/main.ts')
export function onFirstNode(callback) {
  const { Node } = require('./src/node/node.ts')
  const { isAlone } = require('./src/config/cluster.ts')
  const { open } = Node
  Node.open = (env, options) => {
    Node.open = open
    callback(!isAlone(options.config))
    return Node.open(env, options)
  }
}
export function onFirstRecord(callback) {
  const { prototype } = require('./src/log/partition-log.ts').PartitionLog
  const { appendAsLeader } = prototype
  prototype.appendAsLeader = function (...given) {
    prototype.appendAsLeader = appendAsLeader
    callback()
    return this.appendAsLeader(...given)
  }
}
export function takeToolsFrom(load) {
  ${LOAD_TOOLS} = load
}`
}

function toolsEntrySource(parts: readonly string[]): string {
  const entryPoints = ENTRY_POINTS.slice(1).filter(entryPoint => !entryPoint.isClient && entryPoint !== SIMULATION)
  return `
const entryPoints = {
${entryPoints.map(loaderSource).join('\n')}
}
const parts = {
${parts.map(path => `  '${path}': () => require('./${path}'),`).join('\n')}
}
export const entryPoint = (path, runner) => entryPoints[path](runner)
export const part = path => parts[path]()`
}

function loaderSource({ path, source, runner }: EntryPoint): string {
  const fill = runner === undefined ? '' : `Object.assign(require('${runner.module}'), runner); `
  return `  '${path}': runner => { ${fill}return require('./${source}') },`
}

/** The modules that are generated, or that stand for others. */
function entries(root: string, parts: readonly string[]): Plugin {
  const generated = new Map([
    [join(root, NODE_ENTRY), nodeEntrySource()],
    [join(root, TOOLS_ENTRY), toolsEntrySource(parts)],
    [join(root, LATE_RE2), LATE_RE2_SOURCE],
  ])
  return {
    name: 'entries',
    resolveId(id, importer) {
      if (generated.has(id)) return id
      if (RUNNERS.has(id)) return RUNNER_PREFIX + id
      if (id === 're2js' && importer !== join(root, LATE_RE2)) return join(root, LATE_RE2)
      // Uses the ES module version, which does not look for the native part of the package.
      if (id === 'msgpackr') return this.resolve('msgpackr/unpack', importer, { skipSelf: true })
      if (id === './libp2p.ts' && importer?.includes('gossip')) return join(root, 'src/index/libp2p-in-thread.ts')
      // This module finds its native binary relative to its own directory, so it stays outside the bundle.
      if (id === './binding' && importer?.includes('classic-level')) return { id: 'classic-level/binding.js', external: true }
      return null
    },
    load: id => generated.get(id) ?? (id.startsWith(RUNNER_PREFIX) ? 'module.exports = {}' : null),
  }
}

/** Fills `found` with the modules of ottla.cjs when all modules are parsed. */
function collectModulesOfNode(root: string, found: Set<string>): Plugin {
  return {
    name: 'modules-of-a-node',
    buildEnd() {
      found.add(join(root, NODE_ENTRY))
      for (const id of this.getModuleIds()) if (IMPORTED_BY_A_NODE.some(path => path.test(id.replaceAll('\\', '/')))) found.add(id)
      // The loop also visits the modules that it adds.
      for (const id of found) for (const imported of this.getModuleInfo(id)?.importedIds ?? []) found.add(imported)
    },
  }
}
