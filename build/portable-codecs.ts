// dist/bundle/codecs.cjs: snappy and lz4 in WebAssembly, as one script that reads no other file.
// A process loads it only if a native binary does not load (src/protocol/compression/portable.ts).
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import type { OnWarn } from './browser-program.ts'

const ENTRY = 'codecs-entry.js'
const LZ4 = 'node_modules/lz4-wasm-nodejs/lz4_wasm_nodejs'
const LZ4_READS_ITS_FILE = /^const path = .*\n^const bytes = .*readFileSync\(path\);$/m

/** @param root  the folder of the project */
export async function bundlePortableCodecs(
  root: string,
  onwarn: OnWarn,
): Promise<{ readonly code: string; readonly modules: readonly string[] }> {
  const bytesOf = (path: string) => `Buffer.from('${readFileSync(join(root, path), 'base64')}', 'base64')`
  const plugin: Plugin = {
    name: 'portable-codecs',
    resolveId: id => (id === ENTRY ? join(root, ENTRY) : null),
    load(id) {
      if (id === join(root, ENTRY))
        return `export const snappy = () => require('hysnappy')
export const lz4 = () => require('lz4-wasm-nodejs')`
      if (id !== join(root, `${LZ4}.js`)) return null
      const source = readFileSync(id, 'utf8')
      if (!LZ4_READS_ITS_FILE.test(source)) throw new Error(`${id} does not read its WebAssembly as expected`)
      return source.replace(LZ4_READS_ITS_FILE, `const bytes = ${bytesOf(`${LZ4}_bg.wasm`)};`)
    },
  }
  const build = await rolldown({ cwd: root, input: ENTRY, platform: 'node', transform: { target: 'node26' }, plugins: [plugin], onwarn })
  const [{ code, moduleIds }] = (await build.generate({ format: 'cjs', comments: false, codeSplitting: false })).output
  await build.close()
  return { code, modules: moduleIds }
}

/**
 * Makes the client library take the script from the file beside it. The first call works in jest after the end of a test file. Bundlers
 * follow the second one, so a program that was bundled with Ottla has the codecs inside.
 */
export function portableCodecsBeside(root: string): Plugin {
  const source = `import { loadNativePackage } from '../../util/native/package.ts'
let script
export function portableScript() {
  try {
    return (script ??= loadNativePackage('./codecs.cjs'))
  } catch {
    return (script = require('./codecs.cjs'))
  }
}`
  return {
    name: 'portable-codecs-beside',
    resolveId: id => (id === './codecs.cjs' ? { id, external: true } : null),
    load: id => (id === join(root, 'src/protocol/compression/portable-script.ts') ? source : null),
  }
}
