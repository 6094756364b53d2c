// Loads the modules of a program for one simulated process, so that their variables end with it. Node cannot unload a module, and each
// test runner loads in its own way, at real times. So the files are compiled to functions (sources.ts), and these are called here.
// Node itself loads its own modules, native addons, Ottla and the test runner.

import NodeModule, { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { packageOf } from '../call-site.ts'
import { printTransport } from '../output.ts'
import { currentProcess, type SandboxedProcess } from '../process.ts'
import { withAwaitedFunctions } from '../real-work.ts'
import { refuseBecause } from '../resources.ts'
import { pathOf } from '../test-file.ts'
import { reasonAgainstLoading } from '../unsupported.ts'
import { globalObjectOf, undoChangesOf } from './globals.ts'
import { addAllOf, addCommonJs, addExport, asRequired, type Namespace, newNamespace } from './namespace.ts'
import { packageFolders, parseJson, type Way } from './resolver.ts'
import type { Request } from './rewrite.ts'
import { compile, type Source } from './sources.ts'
import type { TestModules } from './test-modules.ts'

/** The test and its programs must have the same copy of these. */
const OF_THE_TEST = /^(?:ottla|ottla\/.*|vitest|@jest\/globals)$/

/** The `module` of CommonJS. */
interface CommonJs {
  exports: unknown
  loaded: boolean
  readonly children: CommonJs[]
}

interface EsModule {
  readonly source: Source
  readonly namespace: Namespace
  readonly links: Link[]
  body?: Generator | AsyncGenerator
  hasBegun: boolean
  /** Set while it, or a module that it imports, waits at its top level. */
  waiting?: Promise<void> | undefined
  failure?: { readonly error: unknown }
  required?: unknown
}

/** An import declaration with its module. */
interface Link {
  readonly request: Request
  readonly file: string
  readonly namespace: Namespace
  /** Undefined unless it is an ES module. */
  readonly module: EsModule | undefined
}

/** The functions that rewritten code calls (rewrite.ts). */
interface Loading {
  readonly meta: object
  import(specifier: unknown): Promise<Namespace>
  export(getters: [name: string, get: () => unknown][]): void
  nameDefault(declared: object): void
  throwIfEnded(): void
}

export class ProcessModules {
  readonly #test: TestModules
  readonly #process: SandboxedProcess
  readonly #entry: string
  readonly #globalObject: object
  /** Programs see it as `require.cache`. */
  readonly #commonJs: Record<string, CommonJs | undefined> = Object.create(null)
  readonly #esModules = new Map<string, EsModule>()

  constructor(test: TestModules, process: SandboxedProcess, entry: string) {
    this.#test = test
    this.#process = process
    this.#entry = entry
    this.#globalObject = globalObjectOf(process)
    for (const owner of [globalThis.process, console, Error]) undoChangesOf(owner, process)
  }

  /** Runs the entry and its imports. @returns its default export, if that is a function */
  async start(): Promise<((...args: unknown[]) => unknown) | undefined> {
    const entry = { specifier: this.#entry, names: [], isStar: false }
    const { namespace } = await this.#import(entry, { file: this.#entry, isBundled: true })
    const main = namespace['default']
    return [main, Object(main).default].find(each => typeof each === 'function')
  }

  async #import(request: Request, from: Pick<Source, 'file' | 'isBundled'>): Promise<Link> {
    await undefined
    const link = this.#linkAll(request, from.file)
    // Asynchronous generators need a turn to end their first step.
    await undefined
    await this.#evaluateLink(link, from)
    return link
  }

  #require(specifier: string, from: string, parent: CommonJs | undefined): unknown {
    const file = this.#resolve(specifier, from, 'require')
    if (!this.#isEsModule(file, specifier)) return this.#loadCommonJs(file, { specifier, from, parent }).exports
    const module = this.#linkAll({ specifier: file, names: [], isStar: false }, from).module!
    if (module.required !== undefined) return module.required
    if (waitsAtTop(module, new Set()))
      throw Object.assign(new Error(`require() cannot load ${file}, because of an await at a top level. Use import().`), {
        code: 'ERR_REQUIRE_ASYNC_MODULE',
      })
    void this.#evaluate(module)
    return (module.required = asRequired(module.namespace))
  }

  #resolve(specifier: string, from: string, way: Way): string {
    return OF_THE_TEST.test(specifier) ? specifier : this.#test.sources.resolver.resolve(specifier, from, way)
  }

  #isEsModule(file: string, specifier: string): boolean {
    if (this.#esModules.has(file)) return true
    return !(file in this.#commonJs) && !isLoadedByNode(file, specifier) && this.#source(file).compiled?.requests !== undefined
  }

  #source(file: string): Source {
    const name = packageOf(file) ?? ''
    const reason = reasonAgainstLoading(name)
    if (reason !== undefined) throw refuseBecause(currentProcess() ?? this.#process, `loads ${name}`, reason)
    return this.#test.sources.get(file)
  }

  #loadCommonJs(file: string, by: { readonly specifier: string; readonly from: string; readonly parent?: CommonJs | undefined }): CommonJs {
    if (isLoadedByNode(file, by.specifier)) return { exports: this.#loadByNode(file, by.from), loaded: true, children: [] }
    const known = this.#commonJs[file] ?? (this.#test.shared.get(file) as CommonJs | undefined)
    if (known !== undefined) return known
    const source = this.#source(file)
    const [id, parent] = file === this.#entry ? ['.', null] : [file, by.parent]
    const place = { id, parent, filename: file, path: dirname(file), constructor: NodeModule }
    const module = {
      ...place,
      exports: {},
      loaded: false,
      children: [],
      get paths() {
        return packageFolders(file)
      },
    }
    this.#commonJs[file] = module
    by.parent?.children.push(module)
    const require = this.#requireFor(file, module)
    Object.assign(module, { require })
    try {
      if (source.compiled === undefined) module.exports = parseJson(file, source.text) as object
      else {
        const body = this.#open(source, undefined)
        this.#test.evaluate(this.#process.sandbox, { source, module, exported: () => [module.exports] }, () =>
          body.call(module.exports, module.exports, require, module, file, place.path),
        )
      }
    } catch (error) {
      delete this.#commonJs[file]
      throw error
    }
    module.loaded = true
    printTransport(file, module.exports)
    return module
  }

  #loadByNode(file: string, from: string): unknown {
    if (file === 'node:process') return process
    // Vitest cannot be required.
    if (file === 'vitest') return Reflect.get(globalThis, '__vitest_index__')
    const loaded = this.#process.sandbox.leave(() =>
      file.startsWith('node:') ? process.getBuiltinModule(file) : createRequire(from)(file),
    )
    if (file.startsWith('node:')) undoChangesOf(loaded, this.#process)
    if (file.endsWith('.node')) return withAwaitedFunctions(loaded)
    if (file !== 'node:module') return loaded
    const own = (location: string | URL) => this.#requireFor(pathOf(location).replace(/[\\/]$/, '$&index.js'), undefined)
    const view: object = new Proxy(loaded, {
      get: (real, name) => (name === 'createRequire' ? own : name === 'Module' ? view : real[name]),
    })
    return view
  }

  #requireFor(file: string, module: CommonJs | undefined): unknown {
    const { resolver } = this.#test.sources
    const resolve = (specifier: string, options?: { readonly paths?: readonly string[] }): string => {
      const [first, ...others] = options?.paths ?? []
      try {
        const found = resolver.resolve(specifier, first === undefined ? file : join(first, 'index.js'), 'require')
        return found.startsWith('node:') ? specifier : found
      } catch (error) {
        if (others.length === 0) throw error
        return resolve(specifier, { paths: others })
      }
    }
    resolve.paths = () => packageFolders(file)
    const require = (specifier: string) => this.#require(specifier, file, module)
    return Object.assign(require, { resolve, cache: this.#commonJs, main: this.#commonJs[this.#entry], extensions: EXTENSIONS })
  }

  /** Links a module with all that it imports, and checks the imported names. After an error, none of them is kept. */
  #linkAll(request: Request, from: string): Link {
    const added: EsModule[] = []
    try {
      const link = this.#link(request, from, added)
      for (const module of added) checkImports(module)
      return link
    } catch (error) {
      for (const { source } of added) this.#esModules.delete(source.file)
      throw error
    }
  }

  #link(request: Request, from: string, added: EsModule[]): Link {
    const file = this.#resolve(request.specifier, from, 'import')
    if (!this.#isEsModule(file, request.specifier)) return { request, file, namespace: newNamespace(), module: undefined }
    let module = this.#esModules.get(file) ?? (this.#test.shared.get(file) as EsModule | undefined)
    if (module === undefined) {
      const source = this.#source(file)
      module = { source, namespace: newNamespace(), links: [], hasBegun: false }
      this.#esModules.set(file, module)
      added.push(module)
      for (const each of source.compiled!.requests!) module.links.push(this.#link(each, file, added))
      module.body = this.#open(source, module.namespace)(...module.links.map(({ namespace }) => namespace)) as Generator
      module.body.next()
      addStars(module)
    }
    return { request, file, namespace: module.namespace, module }
  }

  #evaluateLink({ request, file, namespace, module }: Link, from: Pick<Source, 'file' | 'isBundled'>): Promise<void> | undefined {
    if (module !== undefined) return this.#evaluate(module)
    const loaded = this.#loadCommonJs(file, { specifier: request.specifier, from: from.file })
    addCommonJs(loaded, namespace, { names: request.names, isBundled: from.isBundled })
    return undefined
  }

  /** @returns a promise if the module has to wait */
  #evaluate(module: EsModule): Promise<void> | undefined {
    if (module.failure !== undefined) throw module.failure.error
    if (module.hasBegun) return module.waiting
    module.hasBegun = true
    const fail = (error: unknown): never => {
      module.failure = { error }
      throw error
    }
    const run = () => {
      // The names of CommonJS, and of modules in a cycle, are known only now.
      addStars(module)
      const exported = () => Object.values(module.namespace)
      return this.#test.evaluate(this.#process.sandbox, { source: module.source, module, exported }, () => module.body!.next())
    }
    try {
      const waits = module.links.flatMap(link => this.#evaluateLink(link, module.source) ?? [])
      const step = waits.length === 0 ? run() : Promise.all(waits).then(run)
      if ('then' in step) module.waiting = step.then(() => (module.waiting = undefined), fail)
      return module.waiting
    } catch (error) {
      return fail(error)
    }
  }

  /** Returns the function of a module, with the variables around it. */
  #open(source: Source, namespace: Namespace | undefined): (...args: unknown[]) => unknown {
    const { file, packageName, isBundled } = source
    const compiled = source.compiled!
    const loading = new ModuleLoading(source, namespace, {
      isMain: file === this.#entry,
      import: async specifier => (await this.#import({ specifier, names: [], isStar: false }, { file, isBundled: false })).namespace,
      resolve: specifier => this.#test.sources.resolver.resolve(specifier, file, 'import'),
    })
    const globals = packageName === undefined ? globalThis : this.#globalObject
    const module = namespace !== undefined && isBundled ? { exports: {} } : undefined
    const ofCommonJs = module === undefined ? [] : [module.exports, this.#requireFor(file, undefined), module, file, dirname(file)]
    return compiled.open(loading, globals, globals, compiled.hidesImport && functionWithImport(file, loading), ...ofCommonJs)
  }
}

const EXTENSIONS = { '.js': () => undefined, '.json': () => undefined, '.node': () => undefined }

interface Loader {
  readonly isMain: boolean
  import(specifier: string): Promise<Namespace>
  resolve(specifier: string): string
}

class ModuleLoading implements Loading {
  readonly #file: string
  readonly #namespace: Namespace | undefined
  readonly #loader: Loader
  #meta: object | undefined

  constructor({ file }: Source, namespace: Namespace | undefined, loader: Loader) {
    this.#file = file
    this.#namespace = namespace
    this.#loader = loader
  }

  get meta(): object {
    const url = pathToFileURL(this.#file).href
    const resolve = (specifier: string): string => {
      const found = /^\.{0,2}\//.test(specifier) ? new URL(specifier, url).href : this.#loader.resolve(specifier)
      return /^(?:node|file):/.test(found) ? found : pathToFileURL(found).href
    }
    return (this.#meta ??= { url, filename: this.#file, dirname: dirname(this.#file), main: this.#loader.isMain, resolve })
  }

  import(specifier: unknown): Promise<Namespace> {
    return this.#loader.import(String(specifier))
  }

  export(getters: [name: string, get: () => unknown][]): void {
    for (const [name, get] of getters.sort(([a], [b]) => (a < b ? -1 : 1))) addExport(this.#namespace!, name, get)
  }

  nameDefault(declared: object): void {
    Object.defineProperty(declared, 'name', { value: 'default' })
  }

  throwIfEnded(): void {
    if (currentProcess()?.isAlive === false) throw new Error('The simulated process has exited.')
  }
}

function isLoadedByNode(file: string, specifier: string): boolean {
  return file.startsWith('node:') || file.endsWith('.node') || OF_THE_TEST.test(specifier)
}

function addStars({ links, namespace }: EsModule): void {
  for (const link of links) if (link.request.isStar) addAllOf(link.namespace, namespace)
}

function waitsAtTop(module: EsModule, seen: Set<EsModule>): boolean {
  if (module.hasBegun || seen.has(module)) return module.waiting !== undefined
  seen.add(module)
  return module.source.compiled!.isAsync || module.links.some(link => link.module !== undefined && waitsAtTop(link.module, seen))
}

/** TypeScript leaves the names of types in `export { … } from` where it cannot see them, so only JavaScript is checked. */
function checkImports({ source, links }: EsModule): void {
  for (const { request, module } of /js$/.test(source.file) ? links : []) {
    const missing = request.names.find(name => module !== undefined && !mayExport(module, name, new Set()))
    if (missing !== undefined)
      throw new SyntaxError(`${source.file}: The requested module '${request.specifier}' does not provide an export named '${missing}'`)
  }
}

function mayExport(module: EsModule, name: string, seen: Set<EsModule>): boolean {
  if (name in module.namespace) return true
  if (seen.has(module)) return false
  seen.add(module)
  return module.links.some(link => link.request.isStar && (link.module === undefined || mayExport(link.module, name, seen)))
}

/** Returns a `Function` whose functions import through the loader of the process. */
function functionWithImport(file: string, loading: Loading): FunctionConstructor {
  const make = (real: FunctionConstructor, args: string[]): object => {
    const made = real(...args)
    if (!String(made).includes('import(')) return made
    return compile(file, `return ${made}`, { isModule: false, isBundled: false }).open(
      loading,
      globalThis,
      globalThis,
      Function,
    )() as object
  }
  return new Proxy(Function, { apply: (real, _, args) => make(real, args), construct: (real, args) => make(real, args) })
}
