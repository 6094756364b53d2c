// Finds the processes that a test has started, by a variable that they inherit or a word of their command. For Linux.
import { randomUUID } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { onTestFinished } from 'vitest'

export interface Survivor {
  readonly pid: number
  readonly command: string
  readonly isPaused: boolean
}

/**
 * Returns a word that no other test has, and a function that lists the processes that have it. The end of the test kills them.
 * @param atEnd  a concurrent test must give the `onTestFinished` of its context
 */
export function marked(atEnd = onTestFinished): { readonly word: string; readonly survivors: () => Survivor[] } {
  const word = randomUUID()
  const survivors = () => readdirSync('/proc').flatMap(pid => (/^\d+$/.test(pid) ? described(pid, word) : []))
  atEnd(() => {
    for (const { pid } of survivors()) process.kill(pid, 'SIGKILL')
  })
  return { word, survivors }
}

function described(pid: string, word: string): Survivor[] {
  try {
    const [command, variables, stat] = ['cmdline', 'environ', 'stat'].map(file => readFileSync(`/proc/${pid}/${file}`, 'latin1'))
    if (!`${command}${variables}`.includes(word)) return []
    return [{ pid: Number(pid), command: command!.replaceAll('\0', ' ').trim(), isPaused: /\) T /.test(stat!) }]
  } catch {
    // It has ended.
    return []
  }
}

/** A script for sh with four sleepers: a child, one in a session of its own, one without variables too, and a daemon. */
export const family = (word: string): string =>
  `sleep 600 & setsid sleep 600 & setsid env -i WORD=${word} sleep 600 & (setsid sleep 600 &); echo ready; wait`

export const sleepers = (all: readonly Survivor[]): Survivor[] => all.filter(({ command }) => command === 'sleep 600')
