// `ottla start --detach`: runs the same command in a process without a terminal, and passes on what it prints until it serves.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFileSync, closeSync, existsSync, fstatSync, openSync, readSync, rmdirSync, rmSync, statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { DEFAULT_DIRECTORY, makeDirectory, namesIn } from '../../../src/products/local-cluster/cluster-file.ts'
import { isRunning, serveControl } from '../../../src/products/local-cluster/control.ts'
import { logFile, readDetached, writeDetached } from '../../../src/products/local-cluster/detached-files.ts'
import { FAILED, UsageError } from '../terminal/failure.ts'
import { pasted, print, printJson, remark } from '../terminal/output.ts'
import { requestStop } from '../terminal/signals.ts'
import { forAllNodes } from './by-node.ts'
import { dataDirectory, givenSettings, withEnvironment } from './node-settings.ts'
import type { StartOptions } from './options.ts'

/** Ends the output of the process in the background. `print` never writes it. */
const SERVES = '\0'
const SLOW_START_MS = 10_000

export async function detach(typed: StartOptions): Promise<void> {
  if (typed.config !== undefined && isPipe(typed.config))
    throw new UsageError(`--config ${typed.config} can be read only once, and --detach reads it twice. Save the settings in a file.`)
  // The other process makes the remarks.
  const given = await givenSettings({ ...typed, set: forAllNodes(typed.set), isQuiet: true })
  const directory = resolve(dataDirectory(withEnvironment(typed, given).data, given.config))
  const stop = `ottla stop${directory === resolve(process.env['OTTLA_DATA'] ?? DEFAULT_DIRECTORY) ? '' : ` --data ${pasted(directory)}`}`
  const before = readDetached(directory)
  if (before !== undefined && (await isRunning(before)))
    throw new Error(
      `Ottla is already running in ${directory} (pid ${before.pid}).\nTo stop it: ${stop}. Or start another: --data DIR --port N`,
    )

  const log = openLog(directory)
  const words = [...process.execArgv, process.argv[1]!, 'start', '--detached', directory, ...process.argv.slice(3)]
  const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', log.descriptor], detached: true, windowsHide: true })
  const slow = setTimeout(() => remark(`ottla: not ready yet; its log is ${log.path}. Ctrl-C stops it.\n`), SLOW_START_MS)
  const output = await outputOf(child).finally(() => clearTimeout(slow))
  process.stderr.write(log.finish(output !== undefined))
  if (output === undefined) {
    if (child.signalCode !== null) throw new Error(`the process in the background ended by ${child.signalCode} before it was ready`)
    process.exitCode = child.exitCode || FAILED
    return
  }
  appendFileSync(log.path, output)
  if (typed.json) await printJson({ ...JSON.parse(output), pid: child.pid, log: log.path })
  else await print(`${output}It runs in the background (pid ${child.pid}), and its log is ${log.path}. To stop it: ${stop}\n`)
}

/** In the process in the background: it stops if the command that started it ends too early, for example by Ctrl-C. */
export function followStarter(): void {
  process.stdin.on('end', stopWithStarter).on('error', stopWithStarter).resume()
}

/** In the process in the background, after its ready line: lets `ottla stop` reach it, and lets the command that started it return. */
export async function leaveStarter(directory: string): Promise<void> {
  const token = randomBytes(16).toString('hex')
  const { port } = await serveControl(token, async () => ({ nodes: [] }), requestStop)
  writeDetached(directory, { pid: process.pid, controlPort: port, token })
  process.stdin.off('end', stopWithStarter).destroy()
  process.stdout.write(SERVES)
}

function isPipe(path: string): boolean {
  const found = existsSync(path) ? statSync(path) : undefined
  return path === '/dev/stdin' || found?.isFIFO() === true || found?.isSocket() === true
}

function stopWithStarter(): void {
  requestStop('the end of ottla start --detach')
}

/** @returns undefined if the process ended before it served */
function outputOf(child: ChildProcess): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    let output = ''
    child.stdout!.setEncoding('utf8').on('data', (text: string) => {
      output += text
      if (output.endsWith(SERVES)) resolve(output.slice(0, -1))
    })
    child.on('error', reject).on('close', () => resolve(undefined))
  })
}

function openLog(directory: string) {
  const path = logFile(directory)
  const [hadDirectory, hadLog] = [existsSync(directory), namesIn(directory).includes(basename(path))]
  makeDirectory(directory)
  const descriptor = openSync(path, 'a+', 0o600)
  const startBytes = fstatSync(descriptor).size
  /** Returns the lines of this start. One that has failed leaves nothing behind in a directory that may be the wrong one. */
  const finish = (hasStarted: boolean): Buffer => {
    const lines = Buffer.alloc(fstatSync(descriptor).size - startBytes)
    readSync(descriptor, lines, 0, lines.length, startBytes)
    closeSync(descriptor)
    if (hasStarted || hadLog) return lines
    rmSync(path)
    if (!hadDirectory && namesIn(directory).length === 0) rmdirSync(directory)
    return lines
  }
  return { path, descriptor, finish }
}
