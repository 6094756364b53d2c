// bin/bundled.ts with small scripts in place of the program and the client library.
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { built } from '../../build/root.ts'

const LIBRARY = `
class Connection {
  static open() { return new Connection() }
  request({ name }) { return name === 'Fetch' ? [1, 2, 3].map(n => n * 2) : undefined }
}
module.exports = { name: () => 'client', modules: { 'src/net/kafka/connection.ts': { Connection } }, connect: () => Connection.open() }`
const SCRIPT = `
const library = require('./client.cjs')
let opens = () => {}
const entryPoint = { release: () => 1, startNode: () => opens(), library }
let appends = () => {}
const server = { append: () => { appends(); return [1, 2, 3].map(n => n * 2) }, tool: () => tools().run() }
let tools
module.exports = {
  preload() {},
  entryPoint: () => entryPoint,
  commandLine: () => server,
  takeToolsFrom: load => { tools = load },
  onFirstNode: callback => { opens = callback },
  onFirstRecord: callback => { appends = callback },
}`
const TOOLS = "require('./ottla.cjs'); module.exports = { run: () => 'ran' }"
const NEXT_SCRIPT = SCRIPT.replace('=> 1', '=> 2')
/** The bytes that count the processes which have saved the code: servers, embedded nodes, embedded clusters, writers and readers. */
const countsOf = (code: Buffer) => [...code.subarray(4, 9)]
/** The two bytes after them: servers that got a record, and other commands. */
const laterCountsOf = (code: Buffer) => [...code.subarray(9, 11)]
const codeOf = (code: Buffer) => code.subarray(11)

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-code-'))
  for (const name of ['bin', 'bundle']) mkdirSync(join(folder, name))
  for (const name of ['bundled.js', 'client-library.js', 'compiled-script.js']) cpSync(built(join('bin', name)), join(folder, 'bin', name))
  writeFileSync(join(folder, 'bundle/ottla.cjs'), SCRIPT)
  writeFileSync(join(folder, 'bundle/client.cjs'), LIBRARY)
  writeFileSync(join(folder, 'bundle/tools.cjs'), TOOLS)
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

/** Runs code in a new process that has loaded the program, and returns its output. */
const run = (code: string, user: { readonly uid?: number } = {}) => {
  const program = `const ottla = require('./bin/bundled.js').entryPoint('.'); ${code}`
  return execFileSync(process.execPath, ['-e', program], { cwd: folder, encoding: 'utf8', ...user })
}
const saved = () => readdirSync(join(folder, 'bundle')).filter(name => !name.endsWith('.cjs'))
/** A new process is asked, because other tests may have changed V8's flags in this one. */
const FLAGS = execFileSync(process.execPath, ['-p', "new vm.Script('0').createCachedData().toString('hex', 12, 16)"], { encoding: 'utf8' })
const THIS_NODE = `${process.version}-${process.platform}-${process.arch}-${FLAGS.trim()}.code`
/** Starts a node in a new process, and returns the saved code of the program. */
function start(): Buffer {
  run('ottla.startNode()')
  expect(saved()).toEqual([`client.${THIS_NODE}`, `ottla.${THIS_NODE}`])
  return readFileSync(join(folder, 'bundle', `ottla.${THIS_NODE}`))
}

test('the first five processes that run a node save the compiled code', () => {
  run('')
  expect(saved()).toEqual([])
  expect([1, 2, 3, 4, 5, 6].map(() => countsOf(start())[1])).toEqual([1, 2, 3, 4, 5, 5])
})

test('functions that were busy when the code was saved survive a breakpoint on a built-in function', () => {
  const functions = Array.from({ length: 3000 }, (_, i) => `function f${i}(n) { return [n].map(each => each + ${i})[0] }`)
  writeFileSync(join(folder, 'bundle/busy.cjs'), `module.exports = [${functions.join(',\n')}]`)
  const program = (code: string) => `
    const file = require('path').resolve('bundle/busy.cjs')
    const script = new (require('./bin/compiled-script.js').CompiledScript)(file)
    script.load()
    const callAll = () => require(file).reduce((sum, f) => sum + f(1), 0)
    ${code}`
  const node = (code: string) => spawnSync(process.execPath, ['-e', program(code)], { cwd: folder, encoding: 'utf8' })
  expect(node("for (let i = 0; i < 300; i++) callAll(); script.save('embedded')").status).toBe(0)
  const later = node(`
    const session = new (require('inspector').Session)()
    session.connect()
    session.post('Debugger.enable')
    // V8 makes the machine code in another thread.
    setTimeout(() => {
      session.post('Runtime.evaluate', { expression: 'Date.now' }, (_, { result: { objectId } }) =>
        session.post('Debugger.setBreakpointOnFunctionCall', { objectId, condition: 'false' }))
      console.log(callAll())
    }, 300)`)
  expect([later.signal, later.stdout]).toEqual([null, '4501500\n'])
})

/** Runs code in a new process of the command line, and returns the saved code of a script. */
function command(code: string, { isStart, script }: { readonly isStart: boolean; readonly script: string }): Buffer {
  const program = `const server = require('./bin/bundled.js').commandLine(${isStart}); ${code}`
  execFileSync(process.execPath, ['-e', program], { cwd: folder })
  return readFileSync(join(folder, 'bundle', `${script}.${THIS_NODE}`))
}
const serve = (code: string) => command(code, { isStart: true, script: 'ottla' })

test('servers that get a record add their code, however many idle ones saved theirs before', () => {
  const idle = [1, 2, 3, 4, 5, 6].map(() => serve('')).at(-1)!
  expect([countsOf(idle)[0], laterCountsOf(idle)[0]]).toEqual([5, 0])
  const serving = [1, 2, 3, 4, 5, 6].map(() => serve('server.append()'))
  expect(serving.map(code => laterCountsOf(code)[0])).toEqual([1, 2, 3, 4, 5, 5])
  expect(serving[0]!.length).toBeGreaterThan(idle.length)
})

test('a server that gets its first record after it has saved the code saves it again', () => {
  const isSaved = `require('fs').existsSync('bundle/ottla.${THIS_NODE}')`
  const code = serve(`const wait = setInterval(() => ${isSaved} && (clearInterval(wait), server.append()), 20)`)
  expect([countsOf(code)[0], laterCountsOf(code)[0]]).toEqual([1, 1])
})

test('a server that gets a record at once counts for both kinds', () => {
  const code = serve('server.append()')
  expect([countsOf(code)[0], laterCountsOf(code)[0]]).toEqual([1, 1])
})

test('other commands save the code of the tools only', () => {
  expect(laterCountsOf(command('server.tool()', { isStart: false, script: 'tools' }))).toEqual([0, 1])
  expect(saved()).toEqual([`tools.${THIS_NODE}`])
})

test('the file with the saved code does not stay in memory', () => {
  const functions = Array.from({ length: 20_000 }, (_, i) => `function f${i}() { return ${i} }; f${i}()`)
  writeFileSync(join(folder, 'bundle/ottla.cjs'), `${SCRIPT}\n${functions.join('\n')}`)
  const { length } = start()
  const exposed = "require('v8').setFlagsFromString('--expose-gc'); const gc = require('vm').runInNewContext('gc')"
  const heldBytes = Number(run(`${exposed}; gc(); gc(); console.log(process.memoryUsage().arrayBuffers)`))
  expect(length).toBeGreaterThan(1_000_000)
  expect(heldBytes).toBeLessThan(length / 2)
})

test('processes with other flags of V8 have compiled code of their own', () => {
  const ours = start()
  const program = "require('./bin/bundled.js').entryPoint('.').startNode()"
  execFileSync(process.execPath, ['--stack-trace-limit=50', '-e', program], { cwd: folder })
  expect(saved().filter(name => name.startsWith('ottla'))).toHaveLength(2)
  expect(readFileSync(join(folder, 'bundle', `ottla.${THIS_NODE}`)).equals(ours)).toBe(true)
})

test('the code of the last four sets of flags stays', () => {
  const program = "require('./bin/bundled.js').entryPoint('.').startNode()"
  for (const limit of [41, 42, 43, 44, 45]) {
    execFileSync(process.execPath, [`--stack-trace-limit=${limit}`, '-e', program], { cwd: folder })
    expect(saved()).toHaveLength(2 * Math.min(limit - 40, 4))
  }
})

test('a program that only uses the client saves the code when it ends in order, if it has connected', () => {
  const use = (code: string) => {
    const program = `require('./bin/client-library.js').load(); const library = require('./bundle/client.cjs'); ${code}`
    spawnSync(process.execPath, ['-e', program], { cwd: folder })
    return saved()
  }
  expect(use('')).toEqual([])
  expect(use("library.connect(); process.kill(process.pid, 'SIGKILL')")).toEqual([])
  expect(use('library.connect()')).toEqual([`client.${THIS_NODE}`])
})

test('programs that read records save their code, however many that only write did so before', () => {
  const use = (api: string) => {
    const program = `require('./bin/client-library.js').load(); require('./bundle/client.cjs').connect().request({ name: '${api}' })`
    execFileSync(process.execPath, ['-e', program], { cwd: folder })
    const code = readFileSync(join(folder, 'bundle', `client.${THIS_NODE}`))
    return { counts: countsOf(code), sizeBytes: code.length }
  }
  const writers = [1, 2, 3, 4, 5, 6].map(() => use('Produce'))
  expect(writers.map(({ counts }) => counts[3])).toEqual([1, 2, 3, 4, 5, 5])
  const readers = [1, 2, 3, 4, 5, 6].map(() => use('Fetch'))
  expect(readers.map(({ counts }) => counts[4])).toEqual([1, 2, 3, 4, 5, 5])
  expect(readers[5]!.counts).toEqual([0, 0, 0, 5, 5])
  expect(readers[0]!.sizeBytes).toBeGreaterThan(writers[5]!.sizeBytes)
})

test('compiled code is replaced only if it holds more functions than before', () => {
  const withCalls = (calls: string) => run(`${calls}; ottla.startNode()`)
  const program = () => codeOf(readFileSync(join(folder, 'bundle', `ottla.${THIS_NODE}`)))
  withCalls('')
  const first = program()
  withCalls('for (let i = 0; i < 1e5; i++) ottla.startNode.name')
  expect(program().equals(first)).toBe(true)
  withCalls('ottla.release()')
  expect(program().length).toBeGreaterThan(first.length)
})

test('the compiled code of another release, or a damaged one, is replaced', () => {
  start()
  const first = start()
  writeFileSync(join(folder, 'bundle/ottla.cjs'), `${SCRIPT}\n// The next release.`)
  const next = start()
  expect(countsOf(next)).toEqual([0, 1, 0, 0, 0])
  expect(next.equals(first)).toBe(false)
  writeFileSync(join(folder, 'bundle', `ottla.${THIS_NODE}`), next.subarray(0, -1))
  expect(countsOf(start())).toEqual([0, 1, 0, 0, 0])
})

test('the program and a script that requires the client library share one copy of it, whichever comes first', () => {
  const required = "require('./bundle/client.cjs')"
  expect(run(`console.log(ottla.library === ${required})`)).toBe('true\n')
  const program = `const library = ${required}; console.log(require('./bin/bundled.js').entryPoint('.').library === library)`
  expect(execFileSync(process.execPath, ['-e', program], { cwd: folder, encoding: 'utf8' })).toBe('true\n')
})

test('a process that saves the code after an upgrade does not pass its own code off as that of the new release', () => {
  const upgrade = `require('fs').writeFileSync('bundle/ottla.cjs', ${JSON.stringify(NEXT_SCRIPT)})`
  run(`ottla.release(); ${upgrade}; ottla.startNode()`)
  expect(run('console.log(ottla.release())')).toBe('2\n')
})

test.skipIf(process.platform === 'win32')('no code is made where it cannot be saved (Windows has no read-only folders)', () => {
  for (const name of ['', 'bundle']) chmodSync(join(folder, name), 0o555)
  // Root may write everywhere.
  const user = process.getuid!() === 0 ? { uid: 65_534 } : {}
  // The script '0', which tells V8's flags, takes some 300 bytes.
  const tellIfMade = `
    const { prototype } = require('vm').Script, make = prototype.createCachedData
    prototype.createCachedData = function () {
      const code = make.call(this)
      if (code.length > 500) console.log('made')
      return code
    }`
  expect(run(`${tellIfMade}; ottla.startNode()`, user)).toBe('')
  chmodSync(join(folder, 'bundle'), 0o777)
  expect(run(`${tellIfMade}; ottla.startNode()`, user)).toBe('made\nmade\n')
  chmodSync(folder, 0o777)
})
