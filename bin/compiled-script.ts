// Runs a script of dist/bundle with V8's compiled code for it.
// Compiling takes more time than everything else that a first node does. Compiled code fits one version of Node only,
// so it is not shipped: the first process that runs a node saves it beside the script, if it may write there.
// It holds the functions that this process has called. The next few processes add theirs, such as those of a cluster.
// Processes of each kind (`USES`) count on their own: otherwise the first few servers would leave nothing for embedded nodes.
// biome-ignore-all lint/style/useNodejsImportProtocol: jest 25 and 26 do not know names with `node:`

// Each entry point loads this file before a bundle, whose syntax an older Node may not know. bin/ottla.ts has the same check.
if (Number.parseInt(process.versions.node, 10) < 26 && !process.versions['bun'] && !process.versions['deno']) {
  throw new Error(`Ottla needs Node 26 or later, and this is Node ${process.versions.node}.`)
}

type Fs = typeof import('node:fs')
type Vm = typeof import('node:vm')
type NodeModule = typeof import('node:module')

const fs: Fs = require('fs')
const path: typeof import('node:path') = require('path')
const vm: Vm = require('vm')
const zlib: typeof import('node:zlib') = require('zlib')
const { createRequire, Module }: NodeModule = require('module')

/** Fact: V8 has its own checksum of its flags at this place of all compiled code. Asking `node:v8` takes longer. */
const FLAGS_AT = 12
const CHECKSUM_BYTES = 4
/**
 * A process runs `ottla start`, embeds a node or a cluster, or only uses the client, to write or to read. A server that gets a record
 * counts again as `serving`, and any other command of the command line as `command`.
 */
const USES = ['server', 'embedded', 'cluster', 'writer', 'reader', 'serving', 'command'] as const
type Use = (typeof USES)[number]
/** The checksum, and the number of processes of each kind that have offered their code. */
const HEAD_BYTES = CHECKSUM_BYTES + USES.length
/** The number of processes of each kind that offer their code. Each of them spends some 50 ms on it. */
const AUTHORS = 5
/**
 * Code that is larger by less than this part adds no functions worth having. If it comes from a client, it only marks more of them as busy
 * (`interpretOnly`).
 */
const LEAST_GROWTH = 0.01
const KEPT_FILES = 4
/** Node's own function around a CommonJS module. */
const WRAPPER = ['(function (exports, require, module, __filename, __dirname) { ', '\n})'] as const

/** V8's flags when the first script was loaded. */
let flags: string | undefined

class CompiledScript {
  readonly #file: string
  readonly #codeFile: string
  /** Undefined unless `load` has run the script. */
  #script: import('node:vm').Script | undefined
  /** The kinds as which this process has offered its code. */
  readonly #offered = new Set<Use>()
  /** How many processes of each kind have offered their code to the file which this process uses. */
  #authorCounts: Uint8Array = new Uint8Array(USES.length)
  /** True while the file holds code that V8 did not accept. */
  #isRejected = false
  /**
   * Checksum of the script's path and text; it goes on with the compiled code. V8 checks neither the integrity of compiled code nor the
   * place of the script, whose path it shows in stack traces, and it compares only the length of the text.
   * The file is not read again when the code is saved, because an upgrade may have replaced it meanwhile.
   */
  #textChecksum = 0

  /** @param file  absolute path of a CommonJS module in ASCII */
  constructor(file: string) {
    this.#file = file
    this.#codeFile = file.replace(/cjs$/, `${process.version}-${process.platform}-${process.arch}-${(flags ??= flagsOfV8())}.code`)
  }

  /** True if a process of this kind should save the compiled code. */
  wants(use: Use): boolean {
    if (this.#script === undefined || this.#offered.has(use)) return false
    return this.#authorCounts[USES.indexOf(use)]! < AUTHORS && isWritable(path.dirname(this.#file))
  }

  /** Makes the script a loaded module, as `require` does. Does nothing if it is loaded already, or if there is no such file. */
  load(): void {
    // Bun has no V8, and takes seconds to make its own kind of compiled code.
    if (process.versions['bun'] !== undefined) return
    // A program that was bundled with Ottla may have no `require` of Node's own.
    const requireHere = createRequire(this.#file)
    if (requireHere.cache[this.#file] !== undefined) return
    const text = readIfThere(this.#file, WRAPPER)
    if (text === undefined) return
    this.#textChecksum = checksum(text, checksum(this.#file))
    // The script is pure ASCII. As latin1 it takes one byte per character, and V8 uses this very string.
    const compiled = compile(text.toString('latin1'), this.#file, this.#savedCode())
    if (compiled.cachedDataRejected === true) {
      this.#authorCounts = new Uint8Array(USES.length)
      this.#isRejected = true
    }
    this.#script = compiled
    const module = new Module(this.#file)
    module.filename = this.#file
    compiled.runInThisContext()(module.exports, requireHere, module, this.#file, path.dirname(this.#file))
    module.loaded = true
    requireHere.cache[this.#file] = module
  }

  #savedCode(): Buffer | undefined {
    const bytes = readIfThere(this.#codeFile)
    if (bytes === undefined || bytes.length <= HEAD_BYTES) return undefined
    const code = bytes.subarray(HEAD_BYTES)
    if (checksum(code, this.#textChecksum) !== bytes.readUInt32BE(0)) return undefined
    // A copy, because a view would keep the whole file in memory.
    this.#authorCounts = Uint8Array.from(bytes.subarray(CHECKSUM_BYTES, HEAD_BYTES))
    return code
  }

  /** Saves the compiled code. Errors are ignored, because without it the next start is merely as slow as this one. */
  save(...uses: readonly Use[]): void {
    const wanted = uses.filter(use => this.wants(use))
    const compiled = this.#script
    if (compiled === undefined || wanted.length === 0) return
    for (const use of wanted) this.#offered.add(use)
    const temporary = `${this.#codeFile}.${process.pid}`
    try {
      // Fails where permissions do not tell that this process cannot write, as on Windows. So the code is not made in vain at each start.
      fs.writeFileSync(temporary, '')
      const made = compiled.createCachedData()
      // A node has changed how V8 uses memory (`stayLean`). The code is the same with the flags of the next process.
      made.write(flags!, FLAGS_AT, 'hex')
      // Other processes may have saved their code since this one started.
      const saved = this.#isRejected ? undefined : this.#savedCode()
      const code = saved !== undefined && made.length < saved.length * (1 + LEAST_GROWTH) ? saved : made
      const head = Buffer.alloc(HEAD_BYTES)
      head.writeUInt32BE(checksum(code, this.#textChecksum))
      head.set(this.#authorCounts, CHECKSUM_BYTES)
      for (const use of wanted) head[CHECKSUM_BYTES + USES.indexOf(use)]!++
      fs.writeFileSync(temporary, Buffer.concat([head, code]))
      fs.renameSync(temporary, this.#codeFile)
      this.#isRejected = false
      this.#removeOldest()
    } catch {
      try {
        fs.rmSync(temporary, { force: true })
      } catch {
        // The directory is read-only.
      }
    }
  }

  /** Each version of Node and each set of V8's flags has its own file, of up to 3 MB. */
  #removeOldest(): void {
    const folder = path.dirname(this.#file)
    const ours = path.basename(this.#file, 'cjs')
    const files = fs.readdirSync(folder).filter(name => name.startsWith(ours) && name.endsWith('.code'))
    if (files.length <= KEPT_FILES) return
    const savedAtMs = new Map(files.map(name => [name, fs.statSync(path.join(folder, name)).mtimeMs]))
    files.sort((a, b) => savedAtMs.get(b)! - savedAtMs.get(a)!)
    for (const name of files.slice(KEPT_FILES)) fs.rmSync(path.join(folder, name), { force: true })
  }
}

/**
 * Fact: V8 makes simple machine code for the busy functions of saved code while it reads it, before their first call. A breakpoint
 * on a built-in function, as simulations set it, discards that machine code wrongly, and the first call then crashes the process.
 * So V8 only interprets while it reads saved code. A worker thread cannot ask for that, and compiles the text.
 */
function compile(text: string, filename: string, cachedData: Buffer | undefined): import('node:vm').Script {
  if (cachedData === undefined) return new vm.Script(text, { filename })
  // If the flags have changed since the first script, V8 refuses the code.
  if (flagsOfV8() !== flags) return new vm.Script(text, { filename, cachedData })
  if (!isMainThread()) return new vm.Script(text, { filename })
  const compileAgain = interpretOnly()
  try {
    cachedData.write(flagsOfV8(), FLAGS_AT, 'hex')
    return new vm.Script(text, { filename, cachedData })
  } finally {
    compileAgain()
  }
}

function isMainThread(): boolean {
  const threads: typeof import('node:worker_threads') = require('worker_threads')
  return threads.isMainThread
}

/**
 * Lets V8 interpret the functions that it would compile to simple machine code, until the returned function is called. Compiled code says
 * which functions it did this to, and each later process would do it at their first call, which takes longer than the call.
 */
function interpretOnly(): () => void {
  // The flag applies to all threads of the process.
  if (!isMainThread()) return () => undefined
  const { setFlagsFromString }: typeof import('node:v8') = require('v8')
  const before = flagsOfV8()
  setFlagsFromString('--no-sparkplug')
  // The program may run without it anyway.
  return flagsOfV8() === before ? () => undefined : () => setFlagsFromString('--sparkplug')
}

/**
 * Identifies V8's flags, because compiled code is valid only for those with which it was made. Tests often run with
 * `--max-old-space-size`, and other programs of the project without. Each would replace the code of the other.
 */
function flagsOfV8(): string {
  return new vm.Script('0').createCachedData().toString('hex', FLAGS_AT, FLAGS_AT + 4)
}

function isWritable(folder: string): boolean {
  try {
    fs.accessSync(folder, fs.constants.W_OK)
    return true
  } catch {
    return false
  }
}

/** CRC-32, because a cryptographic digest of script and code would take a third of the time that loading them takes. */
function checksum(data: string | Uint8Array, before = 0): number {
  return zlib.crc32(data, before)
}

/**
 * Returns the content of a file; undefined if it cannot be read.
 * @param around  texts that stand before and after the content
 */
function readIfThere(file: string, [before, after]: readonly [string, string] = ['', '']): Buffer | undefined {
  let descriptor: number | undefined
  try {
    descriptor = fs.openSync(file, 'r')
    const { size } = fs.fstatSync(descriptor)
    const bytes = Buffer.allocUnsafeSlow(before.length + size + after.length)
    bytes.write(before, 'latin1')
    for (let at = 0, read = 0; at < size; at += read) {
      read = fs.readSync(descriptor, bytes, before.length + at, size - at, at)
      if (read === 0) return undefined
    }
    bytes.write(after, before.length + size, 'latin1')
    return bytes
  } catch {
    return undefined
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor)
  }
}

module.exports = { CompiledScript, interpretOnly }
