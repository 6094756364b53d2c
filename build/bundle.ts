// Last step of the build, run from dist/build. It writes:
// - dist/bundle/client.cjs: the client library (client-library.ts).
// - dist/bundle/ottla.cjs and tools.cjs: a node, and the rest of the program, with their JavaScript dependencies (program.ts).
// - dist/bundle/gossip.cjs: the dependencies of gossip, which a node runs in a thread (src/index/gossip-thread.ts).
// - dist/bundle/registry.cjs: the schema registry with its dependencies, loaded when the first one starts.
// - dist/bundle/console.cjs: the HTTP interface of the console, loaded by its first request.
// - dist/bundle/s3.cjs: the client for S3, loaded when the first bucket is opened.
// - dist/bundle/codecs.cjs: snappy and lz4 without native code, loaded if a binary is missing (portable-codecs.ts).
// - dist/bundle/simulation.cjs: `ottla/simulation`, without the broker (simulation-script.ts).
// - dist/bundle/typescript.cjs: the compiler with which simulations load TypeScript (simulation-script.ts).
// - dist/bundle/browser.cjs: the browser program of the console (browser-program.ts).
// - dist/bundle/drawing.cjs: the other pages that draw a cluster (drawing-pages.ts).
// - dist/bundle/LICENSES.txt: the licences of the packages in them.
// - an entry file and a declaration file for each entry point (entry-points.ts).
// - packages/kafkajs/dist (kafkajs-package.ts).
// Without --force, it leaves them as they are if their inputs have not changed.
// With --harnesses, it then compiles the programs in bench, fuzz and test.
import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'
import { browserProgramBeside, bundleBrowserProgram } from './browser-program.ts'
import { bundleClient, type ClientLibrary } from './client-library.ts'
import { bundleDrawingPages, drawingPagesBeside } from './drawing-pages.ts'
import { writeEntries } from './entry-files.ts'
import { writeKafkajsPackage } from './kafkajs-package.ts'
import { licencesOf } from './licences.ts'
import { bundlePortableCodecs } from './portable-codecs.ts'
import { bundleProgram } from './program.ts'
import { bundleSimulation } from './simulation-script.ts'
import { stampOf } from './version.ts'

const DIST = dirname(dirname(fileURLToPath(import.meta.url)))
const ROOT = dirname(DIST)
const BUNDLE = join(DIST, 'bundle')
/** Written last, so that an interrupted build is repeated. */
const STAMP_FILE = join(BUNDLE, 'stamp')
const GOSSIP_FILE = join(ROOT, 'src/index/gossip-thread.ts')
/** Parts that most processes never use. Each is a script of its own. */
const LATE_SCRIPTS = [
  { source: 'products/registry/registry.ts', file: 'registry.cjs' },
  { source: 'products/console/http/console-api.ts', file: 'console.cjs' },
  { source: 'env/real/objects/s3-store.ts', file: 's3.cjs' },
] as const
/** The bundler's name for the client library, and its line that loads it. */
const CLIENT = '__client_cjs'
const REQUIRE_CLIENT = `let ${CLIENT} = require("./client.cjs");\n`

const lateScripts: Plugin = {
  name: 'late-scripts',
  resolveId(id, importer) {
    const script = LATE_SCRIPTS.find(({ source }) => importer !== undefined && join(dirname(importer), id) === join(ROOT, 'src', source))
    return script === undefined ? null : { id: `./${script.file}`, external: true }
  },
}

/** Bundles the code of the gossip thread, so that the package does not need libp2p's 107 packages. */
async function bundleGossip(): Promise<string[]> {
  const build = await rolldown({ cwd: ROOT, input: GOSSIP_FILE, platform: 'node', transform: { target: 'node26' }, onwarn: refuse })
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
    transform: { target: 'node26' },
    plugins: [lateScripts, sharedBy('./client.cjs')],
    onwarn: refuse,
  })
  const { output } = await build.generate({ format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  writeFileSync(join(BUNDLE, file), ascii(withClassesOfNode(takingClient(passingClient(output[0].code)))))
  return output[0].moduleIds
}

/**
 * Makes a late script a function of the client library. After `jest.resetModules()`, its own `require` would return a second copy of the
 * library, and the script would not know the errors of the first.
 */
function takingClient(code: string): string {
  const [before, after] = code.split(REQUIRE_CLIENT)
  if (after === undefined) throw new Error('a late script does not load client.cjs as expected')
  return `const loaded = new WeakMap();
module.exports = client => loaded.get(client) ?? loaded.set(client, (function (${CLIENT}, exports) {
${before}${after}
return exports;
})(client, {})).get(client);
`
}

function passingClient(code: string): string {
  if (!code.includes(REQUIRE_CLIENT)) throw new Error('a script does not load client.cjs as expected')
  return LATE_SCRIPTS.reduce((text, { file }) => text.replaceAll(`require("./${file}")`, `$&(${CLIENT})`), code)
}

async function bundleBrowser(): Promise<readonly string[]> {
  const { code, modules } = await bundleBrowserProgram(ROOT, refuse)
  writeFileSync(join(BUNDLE, 'browser.cjs'), ascii(code))
  const pages = await bundleDrawingPages(ROOT, refuse)
  writeFileSync(join(BUNDLE, 'drawing.cjs'), ascii(pages.code))
  return [...modules, ...pages.modules]
}

function refuse(warning: { readonly message: string; readonly code?: string | undefined }): void {
  // This one says only that the machine is busy.
  if (warning.code !== 'PLUGIN_TIMINGS') throw new Error(warning.message)
}

/**
 * Under jsdom, the global Uint8Array is not the class of a Buffer, and Jest has no TextDecoder. Libraries rely on both: msgpackr would
 * write a Buffer as an object. So a script declares these names itself.
 */
function withClassesOfNode(code: string): string {
  const head =
    'const Uint8Array = Object.getPrototypeOf(Buffer.prototype).constructor, { TextDecoder, TextEncoder } = require("node:util");'
  // @bufbuild/protobuf looks at the global object.
  return `${head}\n${code.replace(/const globals = globalThis;(?=\s+if \(!globals\.TextEncoder)/, 'const globals = { TextDecoder, TextEncoder };')}`
}

/**
 * Escapes characters that are not ASCII.
 * They occur only in string and regular expression literals, where the escape has the same meaning, and in comments.
 */
function ascii(code: string): string {
  return code.replace(/[^\0-\x7f]/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

async function bundleAll(): Promise<void> {
  // These files tell Node which of the compiled files are CommonJS.
  for (const file of ['bin/package.json', 'bin/commands/package.json']) copyFileSync(join(ROOT, file), join(DIST, file))
  rmSync(BUNDLE, { recursive: true, force: true })
  mkdirSync(BUNDLE, { recursive: true })
  const client = await bundleClient(ROOT, refuse)
  const simulation = await bundleSimulation(ROOT, refuse)
  const plugins = [lateScripts, browserProgramBeside(ROOT), drawingPagesBeside(ROOT), client.sharedBy('./client.cjs')]
  const program = await bundleProgram(ROOT, { parts: simulation.taken, plugins, onwarn: refuse })
  const codecs = await bundlePortableCodecs(ROOT, refuse)
  // Names and line breaks stay in all scripts, so that stack traces can be read without a source map.
  writeFileSync(join(BUNDLE, 'client.cjs'), ascii(client.code))
  writeFileSync(join(BUNDLE, 'ottla.cjs'), ascii(withClassesOfNode(passingClient(program.node))))
  writeFileSync(join(BUNDLE, 'tools.cjs'), ascii(withClassesOfNode(passingClient(program.tools))))
  writeFileSync(join(BUNDLE, 'simulation.cjs'), ascii(simulation.code))
  writeFileSync(join(BUNDLE, 'typescript.cjs'), ascii(simulation.compiler))
  writeFileSync(join(BUNDLE, 'codecs.cjs'), ascii(codecs.code))
  const modules = [
    ...codecs.modules,
    ...client.modules,
    ...program.modules,
    ...(await Promise.all(LATE_SCRIPTS.map(script => bundleLateScript(script, client)))).flat(),
    ...simulation.modules,
    ...(await bundleGossip()),
    ...(await bundleBrowser()),
  ]
  writeFileSync(join(BUNDLE, 'LICENSES.txt'), licencesOf(modules, readFileSync(join(ROOT, 'LICENSE'), 'utf8')))
  await writeEntries(DIST, client)
  writeKafkajsPackage(DIST)
}

const stamp = stampOf(ROOT)
const isCurrent = existsSync(STAMP_FILE) && readFileSync(STAMP_FILE, 'utf8') === stamp && existsSync(join(ROOT, 'packages/kafkajs/dist'))
if (!isCurrent || process.argv.includes('--force')) {
  await bundleAll()
  // A file may have been saved meanwhile.
  if (stampOf(ROOT) === stamp) writeFileSync(STAMP_FILE, stamp)
}
if (process.argv.includes('--harnesses'))
  execFileSync(process.execPath, ['node_modules/typescript/bin/tsc', '-p', 'build/tsconfig.harnesses.json'], {
    cwd: ROOT,
    stdio: 'inherit',
  })
