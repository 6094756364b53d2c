// Writes the entry file and the declaration file of each public face into dist.
import { copyFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type InputOptions, type OutputChunk, type OutputOptions, rolldown } from 'rolldown'
import { dts } from 'rolldown-plugin-dts'
import { type ClientLibrary, withoutNodeRequires } from './client-library.ts'
import { entryFileOf, FACES, type Face, nameOf, SIMULATION } from './faces.ts'
import { withoutInternal } from './public-types.ts'

/** Matches modules of this project, and not packages. */
const MODULE = /^(?:\.|\/|[a-z]:)/i

/** A program that was bundled with the client may be an ES module, which has no `__dirname`, and then has the library inside. */
const LOAD_CLIENT = `if (typeof __dirname === 'string') require('./bin/client-library.js').load()\n`

export async function writeEntries(dist: string, client: ClientLibrary): Promise<void> {
  for (const file of readdirSync(dist)) if (/\.[cm](?:js|ts)$/.test(file)) rmSync(join(dist, file))
  const exported = await exportsOf(dist)
  for (const face of FACES) {
    const source = face.isClient ? await clientFaceSource(dist, face, client) : entrySource(face, exported.get(nameOf(face))!)
    writeFileSync(join(dist, entryFileOf(face)), source)
  }
  await writeTypes(dist)
}

/** The source names the exports one by one, because Node finds the names of a CommonJS module without running it. */
function entrySource(face: Face, names: readonly string[]): string {
  const { runner } = face
  const call = `.face('${face.path}'`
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
    face === SIMULATION ? `const face = require('./bundle/simulation.cjs')` : `const face = require('./bin/bundled.js')${call}${given})`
  return `'use strict'
${load}
${isFunction ? 'module.exports = face.default\n' : ''}${names.map(name => `${isFunction ? 'module.exports' : 'exports'}.${name} = face.${name}`).join('\n')}
`
}

/** The whole face as one script, but for the client library. */
async function clientFaceSource(dist: string, face: Face, { sharedBy }: ClientLibrary): Promise<string> {
  const input = join(dirname(dist), face.source)
  const plugins = [sharedBy('./bundle/client.cjs')]
  const [chunk] = await generate({ input, plugins }, { format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  return `${LOAD_CLIENT}${withoutNodeRequires(chunk!.code)}`
}

/** Returns the names that each face exports at run time. A face cannot be imported to find them, because test runners refuse that. */
async function exportsOf(dist: string): Promise<Map<string, readonly string[]>> {
  const chunks = await generate({ input: sources(dist, '.js') }, {})
  return new Map(chunks.filter(({ isEntry }) => isEntry).map(({ name, exports }) => [name, exports]))
}

/** Writes one declaration file for each face, and one with the types that several faces share. */
async function writeTypes(dist: string): Promise<void> {
  const hideInternal = { name: 'hide-internal', transform: (code: string, id: string) => withoutInternal(id, code) }
  const joinTypes = dts({ dtsInput: true, emitDtsOnly: true, sourcemap: false, tsconfig: false })
  const input = { input: sources(dist, '.d.ts'), plugins: [hideInternal, joinTypes] }
  const chunks = await generate(input, {
    entryFileNames: '[name].d.cts',
    chunkFileNames: '[name].d.cts',
    codeSplitting: { groups: [{ name: 'types', minShareCount: 2 }] },
  })
  for (const { fileName, code } of chunks) writeFileSync(join(dist, fileName), withLeadingComments(code.replace(/^\/\/.*\n/gm, '')))
  for (const face of FACES)
    if (face.runner?.isModuleOnly) copyFileSync(join(dist, `${nameOf(face)}.d.cts`), join(dist, `${nameOf(face)}.d.mts`))
}

/** In an object type, the plugin puts a doc comment at the end of the line before its field, where editors do not find it. */
function withLeadingComments(declarations: string): string {
  return declarations.replace(/^( *)(.*;) (\/\*\*.*)$/gm, '$1$2\n$1$3')
}

function sources(dist: string, ending: string): Record<string, string> {
  return Object.fromEntries(FACES.map(face => [nameOf(face), join(dist, face.source.replace(/\.ts$/, ending))]))
}

async function generate(input: InputOptions, output: OutputOptions): Promise<OutputChunk[]> {
  const build = await rolldown({ platform: 'node', external: id => !MODULE.test(id), checks: { pluginTimings: false }, ...input })
  const { output: files } = await build.generate({ format: 'es', ...output })
  await build.close()
  return files.filter(file => file.type === 'chunk')
}
