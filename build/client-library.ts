// dist/bundle/client.cjs: the client library as a script of its own. A program that only uses the client loads nothing else.
// All other scripts take the modules of the client from it. So each class, such as `KafkaError`, exists once in a process.
import { isBuiltin } from 'node:module'
import { join, relative } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { codecsSource } from './codecs.ts'
import { CLIENT } from './entry-points.ts'
import { portableCodecsBeside } from './portable-codecs.ts'
import { versionOf, versionSource } from './version.ts'

/** The names that each shared module exports, by its path. */
type Exports = ReadonlyMap<string, readonly string[]>

export interface ClientLibrary {
  readonly code: string
  /** Paths of the bundled modules. */
  readonly modules: readonly string[]
  /**
   * Makes another script take the client's modules from the library.
   * @param path  the library as this script requires it
   */
  sharedBy(path: string): Plugin
}

const ENTRY = 'client-entry'
/** Other parts import no other file of src/client (test/tidy.test.ts), so the library exports only these. */
const ENTRANCES: readonly string[] = ['api', 'engine', 'internal', 'kafka'].map(name => `src/client/${name}.ts`)
const OPTIONS = { platform: 'node', transform: { target: 'node26' } } as const

/** @param root  the folder of the project */
export async function bundleClient(root: string, onwarn: (warning: { readonly message: string }) => void): Promise<ClientLibrary> {
  const shared = await sharedModules(root)
  const generated = new Map([
    [join(root, `${ENTRY}.js`), entrySource(root, shared)],
    [join(root, 'src/protocol/precompiled.ts'), `export const PRECOMPILED = ${codecsSource('client')}`],
    [join(root, 'src/env/version.ts'), versionSource(versionOf(root))],
  ])
  const plugin: Plugin = {
    name: 'client-entry',
    resolveId: id => (id === ENTRY ? join(root, `${ENTRY}.js`) : null),
    load: id => generated.get(id) ?? null,
  }
  const build = await rolldown({ ...OPTIONS, cwd: root, input: ENTRY, plugins: [plugin, portableCodecsBeside(root)], onwarn })
  const { output } = await build.generate({ format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  await build.close()
  const [{ code, moduleIds }] = output
  const sharedBy = (path: string): Plugin => ({
    name: 'client-library',
    resolveId: id => (id === path ? { id, external: true } : null),
    load: id => {
      const names = shared.get(id)
      return names === undefined ? null : takenSource(path, nameOf(root, id), names)
    },
  })
  return { code: withoutNodeRequires(withLateLoading(code, LATE)), modules: moduleIds, sharedBy }
}

/** Finds the modules that the client loads at once. The others, such as those for TLS, are small and keep no state. */
async function sharedModules(root: string): Promise<Exports> {
  const parsed = new Map<string, { readonly imported: readonly string[]; readonly exports: readonly string[] }>()
  const collect: Plugin = {
    name: 'collect',
    buildEnd() {
      for (const id of this.getModuleIds()) {
        const info = this.getModuleInfo(id)
        if (info !== null) parsed.set(id, { imported: info.importedIds, exports: info.exports })
      }
    },
  }
  const build = await rolldown({
    ...OPTIONS,
    cwd: root,
    input: join(root, CLIENT.source),
    plugins: [collect],
    checks: { pluginTimings: false },
  })
  await build.generate({ format: 'es' })
  await build.close()
  const shared = new Map<string, readonly string[]>()
  const visit = (id: string): void => {
    const found = parsed.get(id)
    if (found === undefined || shared.has(id) || !id.startsWith(join(root, 'src'))) return
    shared.set(id, found.exports)
    found.imported.forEach(visit)
  }
  visit(join(root, CLIENT.source))
  const missing = ENTRANCES.find(path => !shared.has(join(root, path)))
  if (missing !== undefined) throw new Error(`${CLIENT.source} does not load ${missing}, so other scripts would hold copies of its modules`)
  const isInner = (path: string) => path.startsWith('src/client/') && !ENTRANCES.includes(path)
  return new Map([...shared].filter(([id]) => !isInner(nameOf(root, id))))
}

/** The library exports an object for each module. */
function entrySource(root: string, shared: Exports): string {
  const modules = [...shared].map(([id, names], i) => ({ id, names, local: `m${i}` }))
  const imports = modules.map(({ id, local }) => `import * as ${local} from ${JSON.stringify(id)}`)
  const objects = modules.map(
    ({ id, names, local }) => `${JSON.stringify(nameOf(root, id))}: { ${names.map(name => `${name}: ${local}.${name}`).join(', ')} },`,
  )
  return `${imports.join('\n')}\nexport const modules = {\n${objects.join('\n')}\n}\n`
}

/** The names are constants, because a look-up in an object at each use would make the hot paths of a node slower. */
function takenSource(library: string, module: string, names: readonly string[]): string {
  const taken = `import { modules } from ${JSON.stringify(library)}\nconst taken = modules[${JSON.stringify(module)}]\n`
  return `${taken}${names.map(name => `export const ${name} = taken.${name}`).join('\n')}\n`
}

/**
 * Modules of Node that take much time to load. A program that only imports the client needs none of them yet, and few programs need all.
 */
const LATE = ['crypto', 'fs', 'net', 'os', 'stream', 'tls', 'zlib']

/**
 * Makes the script load these modules of Node where it uses them, and not at its start.
 * After the start, the script takes all modules of Node without `require`: that of jest fails as soon as the test file is over which has
 * loaded the script, and the cluster of that file goes on to serve the next ones.
 */
export function withLateLoading(code: string, modules: readonly string[]): string {
  const late = modules.reduce((text, name) => {
    const local = `node_${name.replace('/', '_')}`
    const atStart = new RegExp(`^(?:let ${local} = require\\("node:${name}"\\);|${local} = [\\w.]*__toESM\\(.*)\\n`, 'gm')
    if (!atStart.test(text)) throw new Error(`the script does not load node:${name} as expected`)
    // The default export of a module of Node is the module itself.
    return text.replace(atStart, '').replaceAll(new RegExp(`\\b${local}(?:\\.default)?\\b`, 'g'), `(${LATE_REQUIRE}("node:${name}"))`)
  }, code)
  // Only the code of functions is indented.
  const inFunctions = late.replace(/^\s.*\brequire\(".*$/gm, line =>
    line.replaceAll(/\brequire\("([^"]+)"\)/g, (call, name) => (isBuiltin(name) ? `${LATE_REQUIRE}("${name}")` : call)),
  )
  return `${DECLARATION}${inFunctions.replaceAll('process.getBuiltinModule(', `${LATE_REQUIRE}(`)}`
}

/** Makes the script take the modules of Node at its start without `require` too: that of jest 25 and 26 does not know `node:` names. */
export function withoutNodeRequires(code: string): string {
  const replaced = code.replaceAll(/^(let \w+ = )require(\("node:)/gm, `$1${LATE_REQUIRE}$2`)
  return replaced === code || code.includes(DECLARATION) ? replaced : `${DECLARATION}${replaced}`
}

const LATE_REQUIRE = 'requireOfNode'
const DECLARATION = `const ${LATE_REQUIRE} = process.getBuiltinModule;\n`

/** Windows has other separators. */
function nameOf(root: string, id: string): string {
  return relative(root, id).replaceAll('\\', '/')
}
