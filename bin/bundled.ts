// Loads the whole program: dist/bundle/ottla.cjs, and the client library, which it takes from dist/bundle/client.cjs (build/bundle.ts).

interface Bundle {
  /** Loads everything that the first `startNode` or `startCluster` needs. */
  preload(): void
  /**
   * A public face of the package (build/faces.ts).
   * @param path  '.' or for example './testing'
   * @param runner  the module of the test runner, if the face needs one
   */
  face(path: string, runner?: object): Record<string, unknown>
  /** A module that dist/bundle/simulation.cjs imports, by its path in the project. */
  part(path: string): object
  /** bin/commands/main.ts */
  commandLine(): { run(forked?: import('node:child_process').ChildProcess[]): Promise<void> }
  /** Calls back when the first node of this process opens. `hasOthers`: it belongs to a cluster. */
  onFirstNode(callback: (hasOthers: boolean) => void): void
}

type Use = 'server' | 'embedded' | 'cluster'
interface Script {
  wants(use: Use): boolean
  load(): void
  save(use: Use): void
}

const path: typeof import('node:path') = require('node:path')
const { CompiledScript, interpretOnly }: { CompiledScript: new (file: string) => Script; interpretOnly(): () => void } =
  require('./compiled-script.js')
const { script: client, isOwnRealm }: { script: Script; isOwnRealm(): boolean } = require('./client-library.js')

/** The client library comes first, because the program requires it. */
const SCRIPTS = [client, new CompiledScript(path.join(__dirname, '../bundle/ottla.cjs'))]
/** Time after which a node has compiled the functions of its start and of the first records. */
const FIRST_STEPS_MS = 1000

let loaded: Bundle | undefined
let isHooked = false

/** Returns a public face of the package. */
function face(name: string, runner?: object): Record<string, unknown> {
  const bundle = load()
  // In jest, each test file would pay for it, and most use the client only.
  if (isOwnRealm()) bundle.preload()
  const found = bundle.face(name, runner)
  if (!isHooked && (hasCodeToSave('embedded') || hasCodeToSave('cluster'))) {
    bundle.onFirstNode(hasOthers => {
      const use = hasOthers ? 'cluster' : 'embedded'
      if (hasCodeToSave(use)) saveSoon(use)
    })
  }
  isHooked = true
  return found
}

/** @param isStart  true if the command runs nodes */
function commandLine(isStart: boolean): ReturnType<Bundle['commandLine']> {
  const bundle = load()
  if (isStart && hasCodeToSave('server')) saveSoon('server')
  return bundle.commandLine()
}

function part(name: string): object {
  return load().part(name)
}

function load(): Bundle {
  if (loaded === undefined) {
    if (isOwnRealm()) for (const script of SCRIPTS) script.load()
    // Finds the module that was just loaded. A program that was bundled with Ottla has it inside.
    loaded = require('../bundle/ottla.cjs') as Bundle
  }
  return loaded
}

function hasCodeToSave(use: Use): boolean {
  return SCRIPTS.some(script => script.wants(use))
}

/** Saves the compiled code when the first steps of a node are done, or earlier if the process ends in order. */
function saveSoon(use: Use): void {
  const compileAgain = interpretOnly()
  const save = () => {
    compileAgain()
    for (const script of SCRIPTS) script.save(use)
  }
  setTimeout(save, FIRST_STEPS_MS).unref()
  // A start that was refused compiled little code. If that was saved, each later start would have to compile the rest.
  process.once('exit', code => code === 0 && save())
}

module.exports = { face, commandLine, part }
