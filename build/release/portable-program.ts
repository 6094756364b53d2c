// The command line as a folder that runs on every platform with nothing but Node. The wheel, the jars and the archives hold it.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ROOT, VERSION } from '../root.ts'

/** The file that Node runs, as seen from the staged folder. */
export const ENTRY = 'dist/bin/ottla.js'

/** LevelDB's binaries for servers and workstations, the code that chooses among them, and the licences of both. */
const LEVELDB = [
  'classic-level/binding.js',
  'classic-level/package.json',
  'classic-level/LICENSE',
  'classic-level/deps/leveldb/leveldb-1.20/LICENSE',
  'classic-level/deps/snappy/snappy/COPYING',
  'classic-level/prebuilds/darwin-x64+arm64',
  'classic-level/prebuilds/linux-arm64',
  'classic-level/prebuilds/linux-x64',
  'classic-level/prebuilds/win32-x64',
  'node-gyp-build/index.js',
  'node-gyp-build/node-gyp-build.js',
  'node-gyp-build/package.json',
  'node-gyp-build/LICENSE',
].map(path => `node_modules/${path}`)

/**
 * Stands for each package with native codecs. The program then uses its portable codecs without a warning (`loadBinary`), and Node does
 * not search the folders above, where a user's project may have another version.
 */
const LEFT_OUT = '// This package is left out. Ottla uses its own portable code instead.\nmodule.exports = undefined\n'

/**
 * Copies the built program into a folder. `LICENSE` is Ottla's licence, and `LICENSES.txt` has those of all other code in the folder.
 * @param folder  is created if it is missing
 */
export function stageProgram(folder: string): void {
  const scripts = (path: string, name: RegExp) => readdirSync(join(ROOT, path)).flatMap(file => (name.test(file) ? `${path}/${file}` : []))
  const licences = LEVELDB.filter(path => /(LICENSE|COPYING)$/.test(path))
  const files = [...scripts('dist/bin', /\.js$|^package\.json$/), ...scripts('dist/bundle', /\.cjs$/), ...LEVELDB, 'LICENSE']
  for (const path of files.filter(file => !licences.includes(file))) cpSync(join(ROOT, path), join(folder, path), { recursive: true })

  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
  const { dependencies } = JSON.parse(read('package.json')) as { readonly dependencies: object }
  for (const name of Object.keys(dependencies)) write(`node_modules/${name}/index.js`, LEFT_OUT)
  write('package.json', `${JSON.stringify({ name: 'ottla', version: VERSION, private: true }, undefined, 2)}\n`)
  const others = licences.map(path => `${dirname(path).replace('node_modules/', '')}\n\n${read(path)}`)
  write('LICENSES.txt', [read('dist/bundle/LICENSES.txt'), ...others].join(`\n${'-'.repeat(80)}\n\n`))
}
