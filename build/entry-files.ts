// Writes the entry file and the declaration file of each entry point into dist.
import { copyFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type InputOptions, type OutputChunk, type OutputOptions, rolldown } from 'rolldown'
import { dts } from 'rolldown-plugin-dts'
import { type ClientLibrary, withoutNodeRequires } from './client-library.ts'
import { ENTRY_POINTS, type EntryPoint, entryFileOf, nameOf, SIMULATION } from './entry-points.ts'
import { withoutInternal } from './public-types.ts'

/** Matches modules of this project, and not packages. */
const MODULE = /^(?:\.|\/|[a-z]:)/i

/** A program that was bundled with the client may be an ES module, which has no `__dirname`, and then has the library inside. */
const LOAD_CLIENT = `if (typeof __dirname === 'string') require('./bin/client-library.js').load()\n`

export async function writeEntries(dist: string, client: ClientLibrary): Promise<void> {
  for (const file of readdirSync(dist)) if (/\.[cm](?:js|ts)$/.test(file)) rmSync(join(dist, file))
  const exported = await exportsOf(dist)
  for (const entryPoint of ENTRY_POINTS) {
    const source = entryPoint.isClient
      ? await clientEntrySource(dist, entryPoint, client)
      : entrySource(entryPoint, exported.get(nameOf(entryPoint))!)
    writeFileSync(join(dist, entryFileOf(entryPoint)), source)
  }
  await writeTypes(dist)
}

/** The source names the exports one by one, because Node finds the names of a CommonJS module without running it. */
function entrySource(entryPoint: EntryPoint, names: readonly string[]): string {
  const { runner } = entryPoint
  const call = `.entryPoint('${entryPoint.path}'`
  if (runner?.isModuleOnly)
    return `import * as runner from '${runner.module}'
import bundled from './bin/bundled.js'

export const { ${names.join(', ')} } = bundled${call}, runner)
`
  // Jest gives each test file a global object and a `process` of its own, which the bundle does not see.
  const given = runner === undefined ? '' : `, { ...require('${runner.module}'), testGlobals: globalThis }`
  // Runners call the module itself if it is a global set-up.
  const isFunction = names.includes('default')
  const load =
    entryPoint === SIMULATION
      ? `const entryPoint = require('./bundle/simulation.cjs')`
      : `const entryPoint = require('./bin/bundled.js')${call}${given})`
  return `'use strict'
${load}
${isFunction ? 'module.exports = entryPoint.default\n' : ''}${names.map(name => `${isFunction ? 'module.exports' : 'exports'}.${name} = entryPoint.${name}`).join('\n')}
`
}

/** The whole entry point as one script, but for the client library. */
async function clientEntrySource(dist: string, entryPoint: EntryPoint, { sharedBy }: ClientLibrary): Promise<string> {
  const input = join(dirname(dist), entryPoint.source)
  const plugins = [sharedBy('./bundle/client.cjs')]
  const [chunk] = await generate({ input, plugins }, { format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  return `${LOAD_CLIENT}${withoutNodeRequires(chunk!.code)}`
}

/** Returns the names that each entry point exports at run time. Importing it would not do, because test runners refuse that. */
async function exportsOf(dist: string): Promise<Map<string, readonly string[]>> {
  const chunks = await generate({ input: sources(dist, '.js') }, {})
  return new Map(chunks.filter(({ isEntry }) => isEntry).map(({ name, exports }) => [name, exports]))
}

/** Writes one declaration file for each entry point, and one with the types that several entry points share. */
async function writeTypes(dist: string): Promise<void> {
  const hideInternal = { name: 'hide-internal', transform: (code: string, id: string) => withoutInternal(id, code) }
  // The input is declaration files, so no generator runs. The default generator would still demand a tsconfig.json.
  const joinTypes = dts({ dtsOnly: true, generator: 'oxc', sourcemap: false, tsconfig: false })
  const input = { input: sources(dist, '.d.ts'), plugins: [hideInternal, joinTypes] }
  const chunks = await generate(input, {
    entryFileNames: '[name].d.cts',
    chunkFileNames: '[name].d.cts',
    codeSplitting: { groups: [{ name: 'types', minShareCount: 2 }] },
  })
  for (const { fileName, code } of chunks) writeFileSync(join(dist, fileName), code.replace(/^\/\/.*\n/gm, ''))
  for (const entryPoint of ENTRY_POINTS)
    if (entryPoint.runner?.isModuleOnly) copyFileSync(join(dist, `${nameOf(entryPoint)}.d.cts`), join(dist, `${nameOf(entryPoint)}.d.mts`))
}

function sources(dist: string, ending: string): Record<string, string> {
  return Object.fromEntries(ENTRY_POINTS.map(entryPoint => [nameOf(entryPoint), join(dist, entryPoint.source.replace(/\.ts$/, ending))]))
}

async function generate(input: InputOptions, output: OutputOptions): Promise<OutputChunk[]> {
  const build = await rolldown({ platform: 'node', external: id => !MODULE.test(id), checks: { pluginTimings: false }, ...input })
  const { output: files } = await build.generate({ format: 'es', ...output })
  await build.close()
  return files.filter(file => file.type === 'chunk')
}
