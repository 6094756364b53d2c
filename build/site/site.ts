// `npm run site [FOLDER]`: writes the page "See Kafka work" with its brokers as files that any web server can show. Default: site/learn.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { runInNewContext } from 'node:vm'
import { gzipSync } from 'node:zlib'
import { type OutputChunk, type Plugin, rolldown } from 'rolldown'
import { builtPages } from '../../src/products/chaos/report/built-pages.ts'
import type { Schema } from '../../src/protocol/schema.ts'
import { BROWSERS } from '../browser-program.ts'
import { codecsOfPage } from '../codecs.ts'
import { licencesOf } from '../licences.ts'

const ROOT = resolve(dirname(fileURLToPath(import.meta.url)), '../../..')
const MAX_COMPRESSED_BYTES = 700_000
const POLICY =
  "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'"

/** The modules that stand-ins.ts replaces. */
const NEEDS_NODE = /^(node:.*|re2js|node-forge|.*\/(real\/clock|own-output|native\/binaries|portable-script)\.ts|\.\/time\.ts)$/

async function bundleCluster(plugin: Plugin): Promise<OutputChunk> {
  const standIns: Plugin = {
    name: 'stand-ins',
    resolveId(id, importer) {
      if (id === 'msgpackr') return this.resolve('msgpackr/index-no-eval', importer)
      return NEEDS_NODE.test(id) ? join(ROOT, 'build/site/stand-ins.ts') : null
    },
  }
  const build = await rolldown({
    cwd: ROOT,
    input: 'build/site/cluster.ts',
    platform: 'browser',
    transform: { target: BROWSERS },
    plugins: [standIns, plugin],
    onwarn(warning) {
      // The playground has no zstd, so stand-ins.ts lacks its functions. Slow plugins mean a busy machine.
      if (warning.code !== 'IMPORT_IS_UNDEFINED' && warning.code !== 'PLUGIN_TIMINGS') throw new Error(warning.message)
    },
  })
  const [script] = (await build.generate({ format: 'iife', minify: true, comments: false, codeSplitting: false })).output
  await build.close()
  return script
}

/** Schemas are defined all over the source. To find all of them, the script is loaded once with a `schema` that lists its results. */
async function schemasOfCluster(): Promise<Schema[]> {
  const listing =
    'export function schema(...given) { const made = define(...given); globalThis.schemas.push(made); return made }\nfunction define'
  const { code } = await bundleCluster({
    name: 'list-schemas',
    transform: (source, id) => (id === join(ROOT, 'src/protocol/schema.ts') ? source.replace('export function schema', listing) : null),
  })
  const schemas: Schema[] = []
  const MessageChannel = class {
    readonly port1 = {}
  }
  runInNewContext(code, { schemas, TextEncoder, TextDecoder, MessageChannel, addEventListener: () => {} })
  return schemas
}

const codecs = codecsOfPage(await schemasOfCluster())
const cluster = await bundleCluster({
  name: 'codecs',
  load: id => (id === join(ROOT, 'src/protocol/precompiled.ts') ? `export const PRECOMPILED = ${codecs}` : null),
})
const files = new Map(Object.entries(builtPages().learn).map(([name, { body }]) => [name, body]))
const page = files
  .get('index.html')!
  .replace('<meta name="viewport"', `<meta http-equiv="content-security-policy" content="${POLICY}">\n    $&`)
  .replace('id="page"', '$& data-cluster="cluster.js"')
files.set('index.html', page).set('cluster.js', cluster.code)

const sizeBytes = [...files.values()].reduce((sum, body) => sum + gzipSync(body).length, 0)
if (sizeBytes > MAX_COMPRESSED_BYTES)
  throw new Error(`The page has ${sizeBytes} bytes compressed; at most ${MAX_COMPRESSED_BYTES} are allowed.`)
const modules = [...cluster.moduleIds, join(ROOT, 'node_modules/preact/package.json')]
files.set('LICENSES.txt', licencesOf(modules, readFileSync(join(ROOT, 'LICENSE'), 'utf8')))

const folder = resolve(process.argv[2] ?? join(ROOT, 'site/learn'))
mkdirSync(folder, { recursive: true })
for (const [name, body] of files) writeFileSync(join(folder, name), body)
console.info(`${join(folder, 'index.html')}: ${Math.round(sizeBytes / 1000)} KB compressed`)
