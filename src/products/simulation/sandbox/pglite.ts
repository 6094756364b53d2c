// Loads the user's PGlite, and gives it the clock and the randomness of the simulation in place of the real ones.
// A start takes seconds, so each real process starts a database once, and each run begins with a snapshot of it.

import { runInThisContext } from 'node:vm'
import type * as Package from '@electric-sql/pglite'
import { processWide } from '../../../env/real/process-wide.ts'
import { EPOCH_MS } from '../../../env/virtual/host.ts'
import { SeededRandom } from '../../../env/virtual/random.ts'
import { decode, encode, FROM_SERVER, fieldsOf, type Message } from '../../chaos/dependencies/postgres/wire.ts'
import { type Engine, NotServed, type Oracle, runStatements, type Surroundings } from '../postgres/engine.ts'
import { ANSWER_FILE, QUESTION_CODE, replacingStatements } from '../postgres/functions.ts'
import { type EmscriptenModule, takeSnapshot } from './wasm-snapshot.ts'

const PACKAGE = '@electric-sql/pglite'
const INSTALL = `npm install --save-dev ${PACKAGE}@latest`
/** Those that CREATE EXTENSION finds, by the names of PGlite's modules. */
const EXTENSIONS: readonly string[] = [
  ...['btree_gin', 'btree_gist', 'citext', 'cube', 'earthdistance', 'fuzzystrmatch', 'hstore', 'intarray', 'isn', 'ltree'],
  ...['moddatetime', 'pg_trgm', 'pgcrypto', 'tablefunc', 'unaccent', 'uuid_ossp'],
]
const LIBRARIES = '/pglite/lib/postgresql'
/** Libraries for replication and for rare encodings. */
const UNUSED_LIBRARY = /^(libpq|pgoutput|pgrepack|cyrillic|euc|latin2|utf8_and_(?!iso8859_1))/
/** Small buffers make a small snapshot. The rest is as on a usual server. */
const SETTINGS: readonly string[] = ['shared_buffers=8MB', 'search_path="$user", public', 'allow_system_table_mods=off']
const FATAL: readonly (string | undefined)[] = ['FATAL', 'PANIC']

/** PGlite's own means to read rows and to write parameters. */
export interface Codec extends Pick<typeof Package, 'protocol' | 'parse'>, Pick<Package.PGlite, 'parsers' | 'serializers'> {}

export interface StartedPglite {
  readonly engine: Engine
  readonly codec: Codec
}

/** By the path of the package and the number of the database. */
const STARTED = processWide('pglite 1', () => new Map<string, Promise<StartedPglite>>())

/**
 * Must be called outside of all simulated processes.
 * @param number  databases of the same run have different numbers
 * @throws Error if the project of the test file has no PGlite, or one that is too old
 */
export function pgliteOf(testFile: string, number: number): Promise<StartedPglite> {
  // Jest's `require` would put the package where it cannot use `import()`.
  const require = (runInThisContext('process') as NodeJS.Process).getBuiltinModule('node:module').createRequire(testFile)
  const key = `${find(require)} ${number}`
  if (!STARTED.has(key)) STARTED.set(key, start(require))
  return STARTED.get(key)!
}

function find(require: NodeJS.Require): string {
  try {
    return require.resolve(PACKAGE)
  } catch (cause) {
    throw new Error(`postgres() needs the package ${PACKAGE}, and the project of the test does not have it. Run: ${INSTALL}`, { cause })
  }
}

async function start(require: NodeJS.Require): Promise<StartedPglite> {
  const { PGlite, protocol, parse } = require(PACKAGE) as typeof Package
  if (PGlite.defaultStartParams === undefined) throw new Error(`postgres() needs ${PACKAGE} 0.4 or later. Run: ${INSTALL}`)
  const doors = new Doors()
  const extensions = Object.fromEntries(EXTENSIONS.flatMap(name => extensionOf(require, name)))
  const { exitCode } = process
  const pglite = await PGlite.create({
    extensions: { ...extensions, doors: doors.extension },
    startParams: [...PGlite.defaultStartParams, ...SETTINGS.flatMap(setting => ['-c', setting])],
  })
  // Emscripten sets it when the main function of Postgres returns.
  process.exitCode = exitCode
  return { engine: new PgliteEngine(pglite, doors), codec: { protocol, parse, parsers: pglite.parsers, serializers: pglite.serializers } }
}

function extensionOf(require: NodeJS.Require, name: string): [string, Package.Extension][] {
  try {
    return Object.entries(require(`${PACKAGE}/contrib/${name}`))
  } catch {
    // This version of PGlite does not have it, and CREATE EXTENSION will say so.
    return []
  }
}

class PgliteEngine implements Engine {
  readonly #pglite: Package.PGlite
  readonly #module: EmscriptenModule
  readonly #doors: Doors
  readonly #restore: () => void

  constructor(pglite: Package.PGlite, doors: Doors) {
    this.#pglite = pglite
    this.#module = pglite.Module as unknown as EmscriptenModule
    this.#doors = doors
    const { FS } = this.#module
    for (const name of FS.readdir(LIBRARIES).filter(each => each.endsWith('.so'))) {
      if (UNUSED_LIBRARY.test(name)) FS.unlink(`${LIBRARIES}/${name}`)
      else runStatements(this, `LOAD '${LIBRARIES}/${name}'`)
    }
    runStatements(this, `BEGIN; SET LOCAL allow_system_table_mods = on; ${replacingStatements().join(';')}; COMMIT`)
    this.#restore = takeSnapshot(this.#module)
  }

  reset(surroundings: Surroundings): void {
    this.#restore()
    this.#doors.leadTo(surroundings)
    runStatements(this, `SELECT setseed(${Buffer.from(surroundings.randomBytes(4)).readInt32BE() / 2 ** 31})`)
  }

  exchange(messages: readonly Message[], oracle: Oracle): Message[] {
    const answer: Message[] = []
    let unread: Buffer = Buffer.alloc(0)
    const onRawData = (bytes: Uint8Array): void => {
      const { messages: whole, rest } = decode(Buffer.concat([unread, bytes]))
      unread = rest
      for (const each of whole) {
        const fields = each.type === FROM_SERVER.notice ? fieldsOf(each) : {}
        if (fields['C'] === QUESTION_CODE) this.#module.FS.writeFile(ANSWER_FILE, String(oracle(JSON.parse(fields['M']!))))
        else answer.push(each)
      }
    }
    const { stack } = this.#doors
    const pointer = stack.emscripten_stack_get_current()
    // Without `syncToFs`, all its work is done within the call.
    void this.#pglite.execProtocolRawStream(encode(messages), { syncToFs: false, onRawData })
    // Older versions of PGlite lose a piece of the stack at each error, and hang when none is left.
    stack._emscripten_stack_restore(pointer)
    const fatal = answer.find(each => each.type === FROM_SERVER.error && FATAL.includes(fieldsOf(each)['V']))
    if (fatal !== undefined) throw new NotServed(`has ended PGlite's only session: ${fieldsOf(fatal)['M']}`)
    return answer
  }
}

/** The pointer of the C stack. */
interface Stack {
  emscripten_stack_get_current(): number
  _emscripten_stack_restore(pointer: number): void
}

type Imports = Record<string, Record<string, unknown>>

/** The functions through which WebAssembly reads clocks and randomness, and sets timers. */
class Doors {
  stack!: Stack
  #surroundings!: Surroundings
  /** The last time that Postgres has read, in microseconds. Each reading is later, also within one event. */
  #micros = 0
  #module!: EmscriptenModule

  constructor() {
    const random = new SeededRandom(0, 'pglite')
    this.leadTo({ wallTime: () => EPOCH_MS, randomBytes: count => random.bytes(count) })
  }

  leadTo(surroundings: Surroundings): void {
    this.#surroundings = surroundings
    this.#micros = 0
  }

  /** Only an extension may change the options with which PGlite starts Emscripten. */
  get extension(): Package.Extension {
    return {
      name: 'ottla',
      setup: async (_, options) => ({
        emscriptenOpts: {
          ...options,
          instantiateWasm: (imports: Imports, done: (instance: unknown, module: unknown) => void) =>
            options.instantiateWasm(this.#replaceIn(imports), (instance: { readonly exports: Stack }, module: unknown) => {
              this.stack = instance.exports
              done(instance, module)
            }),
          preRun: [...options.preRun, (module: EmscriptenModule) => (this.#module = module)],
          postRun: [(module: EmscriptenModule) => this.#replaceDevices(module)],
        },
      }),
    }
  }

  #replaceIn(imports: Imports): Imports {
    const milliseconds = () => this.#tick() / 1000
    const functions = {
      emscripten_date_now: milliseconds,
      emscripten_get_now: milliseconds,
      clock_time_get: (_clock: number, _precision: bigint, address: number) => {
        new DataView(this.#module.HEAPU8.buffer).setBigInt64(address, BigInt(this.#tick()) * 1000n, true)
        return 0
      },
      random_get: (address: number, count: number) => {
        this.#module.HEAPU8.set(this.#surroundings.randomBytes(count), address)
        return 0
      },
      // A statement takes no time, so no timeout of Postgres is ever due.
      _setitimer_js: () => 0,
    }
    const environment = imports['env']!
    // Libraries are linked by the signature that each function carries.
    for (const [name, replacement] of Object.entries(functions)) environment[name] = Object.assign(replacement, environment[name])
    return imports
  }

  #replaceDevices({ FS }: EmscriptenModule): void {
    const read = (_stream: unknown, target: Uint8Array, offset: number, count: number): number => {
      target.set(this.#surroundings.randomBytes(count), offset)
      return count
    }
    for (const name of ['random', 'urandom']) {
      const { rdev } = FS.lookupPath(`/dev/${name}`).node
      FS.registerDevice(rdev, { read })
    }
  }

  #tick(): number {
    this.#micros = Math.max(this.#micros + 1, Math.floor(this.#surroundings.wallTime() * 1000))
    return this.#micros
  }
}
