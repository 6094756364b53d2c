// Finds how a command is started. On Windows, npm, mvn and gradlew are batch files, which only cmd.exe runs.

import { accessSync, constants, statSync } from 'node:fs'
import { resolve, win32 } from 'node:path'
import type { Program } from '../../../src/index/command-line/processes.ts'

interface System {
  readonly platform: NodeJS.Platform
  readonly isFile: (path: string) => boolean
}

const THIS_SYSTEM: System = { platform: process.platform, isFile: path => statSync(path, { throwIfNoEntry: false })?.isFile() === true }

export function programOf([name = '', ...args]: readonly string[], env: NodeJS.ProcessEnv, { platform, isFile } = THIS_SYSTEM): Program {
  if (platform !== 'win32') return { file: name, args, isVerbatim: false }
  const variable = (wanted: string) => Object.entries(env).find(([key]) => key.toUpperCase() === wanted)?.[1]
  const folders = /[\\/]/.test(name) ? [''] : ['', ...(variable('PATH')?.replaceAll('"', '').split(';') ?? [])]
  // A file without an ending, such as the `npm` beside `npm.cmd`, is a script for other systems.
  const endings = [...(win32.extname(name) === '' ? [] : ['']), ...(variable('PATHEXT') ?? '.COM;.EXE;.BAT;.CMD').split(';')]
  const file = folders.flatMap(folder => endings.map(ending => win32.join(folder, name + ending))).find(isFile) ?? name
  if (!/\.(cmd|bat)$/i.test(file) || !isFile(file)) return { file, args, isVerbatim: false }
  const line = [file, ...args].map(quoted).join(' ')
  return { file: variable('COMSPEC') ?? 'cmd.exe', args: ['/d', '/v:off', '/s', '/c', `"${line}"`], isVerbatim: true }
}

/** A line for the shell of the system. */
export function shellProgram(line: string, env: NodeJS.ProcessEnv): Program {
  if (process.platform !== 'win32') return { file: '/bin/sh', args: ['-c', line], isVerbatim: false }
  return { file: env['ComSpec'] ?? env['COMSPEC'] ?? 'cmd.exe', args: ['/d', '/s', '/c', `"${line}"`], isVerbatim: true }
}

/** Returns the error with which the start of a command would fail; undefined if its file is there. */
export function whyNotFound(name: string, env: NodeJS.ProcessEnv): 'ENOENT' | 'EACCES' | undefined {
  if (process.platform === 'win32') return THIS_SYSTEM.isFile(programOf([name], env).file) ? undefined : 'ENOENT'
  const folders = name.includes('/') ? [''] : (env['PATH'] ?? '/usr/bin:/bin').split(':')
  const paths = folders.map(folder => resolve(folder, name)).filter(path => isAllowed(path, constants.F_OK))
  if (paths.some(path => isAllowed(path, constants.X_OK) && THIS_SYSTEM.isFile(path))) return undefined
  return paths.length === 0 ? 'ENOENT' : 'EACCES'
}

function isAllowed(path: string, mode: number): boolean {
  try {
    accessSync(path, mode)
    return true
  } catch {
    return false
  }
}

/**
 * Between quotes, cmd.exe takes all characters as they are, also when the batch file passes them on, except two. A quote is doubled.
 * Behind each percent sign stands an empty part of the variable `cd`, so that no two of them enclose the name of a variable.
 */
function quoted(word: string): string {
  if (/^[\w@+:./\\-]+$/.test(word)) return word
  return `"${word.replace(/(\\*)("|$)/g, '$1$1$2$2').replaceAll('%', '%%cd:~,%')}"`
}
