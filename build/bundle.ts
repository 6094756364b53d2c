// Last step of the build, run from dist/build. It writes:
// - dist/bundle/client.cjs: the client library (client-library.ts).
// - dist/bundle/ottla.cjs: the rest of the program and its JavaScript dependencies as one script, which bin/bundled.ts loads.
// Native modules stay outside.
// - dist/bundle/gossip.cjs: the dependencies of gossip, which a node runs in a thread (src/index/gossip-thread.ts).
// - dist/bundle/registry.cjs: the schema registry with its dependencies, loaded when the first one starts.
// - dist/bundle/console.cjs: the HTTP interface of the console, loaded by its first request.
// - dist/bundle/s3.cjs: the client for S3, loaded when the first bucket is opened.
// - dist/bundle/simulation.cjs: `ottla/simulation`, without the broker (simulation-script.ts).
// - dist/bundle/browser.cjs: the browser program of the console (browser-program.ts).
// - dist/bundle/drawing.cjs: the other pages that draw a cluster (drawing-pages.ts).
// - dist/bundle/LICENSES.txt: the licences of the packages in them.
// - an entry file and a declaration file for each public face (faces.ts).
// - packages/kafkajs/dist (kafkajs-package.ts).
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'
import { browserProgramBeside, bundleBrowserProgram } from './browser-program.ts'
import { bundleClient, type ClientLibrary, withLateLoading } from './client-library.ts'
import { codecsSource } from './codecs.ts'
import { bundleDrawingPages, drawingPagesBeside } from './drawing-pages.ts'
import { writeEntries } from './entries.ts'
import { FACES, type Face, SIMULATION } from './faces.ts'
import { writeKafkajsPackage } from './kafkajs-package.ts'
import { licencesOf } from './licences.ts'
import { bundleSimulation } from './simulation-script.ts'

const DIST = dirname(dirname(fileURLToPath(import.meta.url)))
const ROOT = dirname(DIST)
const BUNDLE = join(DIST, 'bundle')
const ENTRY = 'ottla-entry'
const GOSSIP_FILE = join(ROOT, 'src/index/gossip-thread.ts')
/** Parts that most processes never use. Each is a script of its own. */
const LATE_SCRIPTS = [
  { source: 'registry/registry.ts', file: 'registry.cjs' },
  { source: 'console/http/console-api.ts', file: 'console.cjs' },
  { source: 'env/real/objects/s3-store.ts', file: 's3.cjs' },
] as const
const ENTRY_FILE = join(ROOT, `${ENTRY}.cjs`)

/** Modules of test runners. The bundle holds an empty object for each, which the entry file of the face fills. */
const RUNNERS: ReadonlySet<string> = new Set(FACES.flatMap(({ runner }) => runner?.module ?? []))
const RUNNER_PREFIX = '\0runner:'

/** Stands for re2js in the program, and evaluates it at the first regular expression of a client. */
const LATE_RE2 = join(ROOT, 're2js-late.cjs')
const LATE_RE2_SOURCE = `
for (const name of ['RE2Set', 'RE2JSSyntaxException'])
  Object.defineProperty(exports, name, { enumerable: true, get: () => require('re2js')[name] })`

/** Modules of Node that take much time to load, and that the start of a node in memory does not use. */
const LATE = [
  'assert',
  'child_process',
  'events',
  'fs/promises',
  'http',
  'readline',
  'readline/promises',
  'timers/promises',
  'tls',
  'url',
  'worker_threads',
]

const simulation = await bundleSimulation(ROOT, refuse)

/**
 * Entry of the bundle. Each part is evaluated when it is first used. `preload` evaluates the modules of a node in memory,
 * and the modules of Node that the first listening socket and the first clock load.
 * So the first call of `startNode` or `startCluster` has nothing left to load.
 */
const ENTRY_SOURCE = `
const { PRECOMPILED } = require('./src/protocol/precompiled.ts')
const codecs = ${codecsSource('program')}
Object.assign(PRECOMPILED.decoders, codecs.decoders)
Object.assign(PRECOMPILED.encoders, codecs.encoders)
const node = () => {
  const parts = [require('./src/node/node.ts'), require('./src/env/memory/env.ts'), require('node:dns'), require('node:cluster')]
  performance.now()
  return parts
}
const faces = {
${FACES.filter(face => !face.isClient && face !== SIMULATION)
  .map(faceSource)
  .join('\n')}
}
const parts = {
${simulation.taken.map(path => `  '${path}': () => require('./${path}'),`).join('\n')}
}
exports.part = path => parts[path]()
exports.preload = node
exports.face = (path, runner) => faces[path](runner)
exports.commandLine = () => require('./bin/commands/main.ts')
exports.onFirstNode = callback => {
  const { Node } = require('./src/node/node.ts')
  const { isAlone } = require('./src/config/cluster.ts')
  const { open } = Node
  Node.open = (env, options) => {
    Node.open = open
    callback(!isAlone(options.config))
    return Node.open(env, options)
  }
}`

function faceSource({ path, source, runner }: Face): string {
  const fill = runner === undefined ? '' : `Object.assign(require('${runner.module}'), runner); `
  return `  '${path}': runner => { ${fill}return require('./${source}') },`
}

const lateScripts: Plugin = {
  name: 'late-scripts',
  resolveId(id, importer) {
    const script = LATE_SCRIPTS.find(({ source }) => importer !== undefined && join(dirname(importer), id) === join(ROOT, 'src', source))
    return script === undefined ? null : { id: `./${script.file}`, external: true }
  },
}

const entry: Plugin = {
  name: 'entry',
  resolveId(id, importer) {
    if (id === ENTRY) return ENTRY_FILE
    if (RUNNERS.has(id)) return RUNNER_PREFIX + id
    if (id === 're2js' && importer !== LATE_RE2) return LATE_RE2
    // Uses the ES module version, which does not look for the native part of the package.
    if (id === 'msgpackr') return this.resolve('msgpackr/unpack', importer, { skipSelf: true })
    if (id === './libp2p.ts' && importer?.includes('gossip')) return join(ROOT, 'src/index/libp2p-in-thread.ts')
    // This module finds its native binary relative to its own directory, so it stays outside the bundle.
    if (id === './binding' && importer?.includes('classic-level')) return { id: 'classic-level/binding.js', external: true }
    return null
  },
  load(id) {
    if (id === ENTRY_FILE) return ENTRY_SOURCE
    if (id === LATE_RE2) return LATE_RE2_SOURCE
    if (id.startsWith(RUNNER_PREFIX)) return 'module.exports = {}'
    return null
  },
}

/** @returns the paths of the bundled modules */
async function bundleProgram({ sharedBy }: ClientLibrary): Promise<string[]> {
  const build = await rolldown({
    cwd: ROOT,
    input: ENTRY,
    platform: 'node',
    transform: { target: 'node20.19' },
    plugins: [entry, lateScripts, browserProgramBeside(ROOT), drawingPagesBeside(ROOT), sharedBy('./client.cjs')],
    onwarn: refuse,
  })
  const { output } = await build.generate({ format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  const [chunk] = output
  writeFileSync(join(BUNDLE, 'ottla.cjs'), ascii(withLateLoading(chunk.code, LATE)))
  return chunk.moduleIds
}

/** Bundles the code of the gossip thread, so that the package does not need libp2p's 107 packages. */
async function bundleGossip(): Promise<string[]> {
  const build = await rolldown({ cwd: ROOT, input: GOSSIP_FILE, platform: 'node', transform: { target: 'node20.19' }, onwarn: refuse })
  const file = join(BUNDLE, 'gossip.cjs')
  const { output } = await build.write({ file, format: 'cjs', minify: true, codeSplitting: false, dynamicImportInCjs: false })
  return output[0].moduleIds
}

async function bundleLateScript(
  { source, file }: { readonly source: string; readonly file: string },
  { sharedBy }: ClientLibrary,
): Promise<string[]> {
  const build = await rolldown({
    cwd: ROOT,
    input: join(ROOT, 'src', source),
    platform: 'node',
    transform: { target: 'node20.19' },
    plugins: [lateScripts, sharedBy('./client.cjs')],
    onwarn: refuse,
  })
  const { output } = await build.generate({ format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  writeFileSync(join(BUNDLE, file), ascii(output[0].code))
  return output[0].moduleIds
}

async function bundleBrowser(): Promise<readonly string[]> {
  const { code, modules } = await bundleBrowserProgram(ROOT, refuse)
  writeFileSync(join(BUNDLE, 'browser.cjs'), ascii(code))
  const pages = await bundleDrawingPages(ROOT, refuse)
  writeFileSync(join(BUNDLE, 'drawing.cjs'), ascii(pages.code))
  return [...modules, ...pages.modules]
}

function refuse(warning: { readonly message: string }): never {
  throw new Error(warning.message)
}

/**
 * Escapes characters that are not ASCII.
 * They occur only in string and regular expression literals, where the escape has the same meaning, and in comments.
 */
function ascii(code: string): string {
  return code.replace(/[^\0-\x7f]/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

rmSync(BUNDLE, { recursive: true, force: true })
mkdirSync(BUNDLE, { recursive: true })
const client = await bundleClient(ROOT, refuse)
// Names and line breaks stay in all scripts, so that stack traces can be read without a source map.
writeFileSync(join(BUNDLE, 'client.cjs'), ascii(client.code))
writeFileSync(join(BUNDLE, 'simulation.cjs'), ascii(simulation.code))
const modules = [
  ...client.modules,
  ...(await bundleProgram(client)),
  ...(await Promise.all(LATE_SCRIPTS.map(script => bundleLateScript(script, client)))).flat(),
  ...simulation.modules,
  ...(await bundleGossip()),
  ...(await bundleBrowser()),
]
writeFileSync(join(BUNDLE, 'LICENSES.txt'), licencesOf(modules, readFileSync(join(ROOT, 'LICENSE'), 'utf8')))
await writeEntries(DIST, client)
writeKafkajsPackage(DIST)
