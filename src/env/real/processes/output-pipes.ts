// The pipes for the output of a command, and the lines in them.
// Fact: Node gives a child sockets in place of pipes. Linux cannot open a socket again, so `echo … > /dev/stderr` and a log file named
// /dev/stdout would fail. So the command gets named pipes where the system can make them.
import { spawnSync } from 'node:child_process'
import { closeSync, constants, mkdtempSync, openSync, rmSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { stripVTControlCharacters } from 'node:util'
import { visibleLines } from '../../../util/quote.ts'

/** A longer line is split. */
const MOST_CHARACTERS = 65_536

export interface Pipe {
  readonly reader: Readable
  /** The descriptor for the child. */
  readonly writer: number
}

/** Returns the pipes for standard output and standard error; none if Node's own have to do. */
export function openPipes(): Pipe[] {
  if (process.platform !== 'linux') return []
  let folder: string | undefined
  try {
    folder = mkdtempSync(join(tmpdir(), 'ottla-pipes-'))
    const paths = [join(folder, 'out'), join(folder, 'err')]
    if (spawnSync('mkfifo', paths, { stdio: 'ignore' }).status !== 0) return []
    return paths.map(path => ({
      reader: new Socket({ fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false }),
      writer: openSync(path, constants.O_WRONLY),
    }))
  } catch {
    // There is no folder for temporary files.
    return []
  } finally {
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true })
  }
}

export function closeWriters(pipes: readonly Pipe[]): void {
  for (const { writer } of pipes) closeSync(writer)
}

/** Calls back for each line that is not empty. Colours are removed, and other control characters are escaped. Never rejects. */
export async function readLines(stream: Readable, onLine: (text: string) => void): Promise<void> {
  const emit = (line: string) => {
    const text = visibleLines(stripVTControlCharacters(line)).trimEnd()
    if (text !== '') onLine(text)
  }
  let rest = ''
  try {
    for await (const chunk of stream.setEncoding('utf8')) {
      const lines = `${rest}${chunk}`.split(/[\r\n]+/)
      rest = lines.at(-1)!.length > MOST_CHARACTERS ? '' : lines.pop()!
      lines.forEach(emit)
      // The brokers run in this process. A command that prints without a pause must not keep them waiting.
      await nextTurn()
    }
  } catch {
    // The stream was closed, because a process that outlives the command holds its other end.
  }
  emit(rest)
}
