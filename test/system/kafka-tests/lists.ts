// Reads the lists of this folder. Each has headings, `[word] text`, with lines `CLASS` or `CLASS#METHODS` below them.
// METHODS is a regular expression. A class may leave out `org.apache.kafka.`.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../build/root.ts'

export const FOLDER = join(ROOT, 'test/system/kafka-tests')

/** The only reasons for which a test may fail. */
export const REASONS = {
  objects: "needs Kafka's objects or a Java plug-in",
  kafka: 'fails on Kafka here too',
  scope: 'needs what Ottla leaves out',
  difference: 'a deliberate difference',
} as const

export interface Entry {
  /** The word of the heading: a part, or a reason. */
  readonly heading: string
  /** The text after that word. */
  readonly detail: string
  readonly className: string
  readonly methods: string
  /** Settings for Ottla's nodes, from `key=value` after the name. */
  readonly config: Readonly<Record<string, string>>
}

export function readList(name: 'classes' | 'not-passing' | 'never-run'): Entry[] {
  return parseList(readFileSync(join(FOLDER, `${name}.txt`), 'utf8'))
}

export function parseList(text: string): Entry[] {
  const entries: Entry[] = []
  let section = { heading: '', detail: '' }
  for (const line of text.split(/\r?\n/).filter(each => /^[^#\s]/.test(each))) {
    const [, heading, detail = ''] = /^\[(.+?)\] *(.*)$/.exec(line) ?? []
    if (heading !== undefined) section = { heading, detail }
    else {
      const [test = '', ...settings] = line.split(' ')
      const [className = '', methods = '.*'] = test.split('#')
      entries.push({ ...section, className, methods, config: Object.fromEntries(settings.map(each => each.split('='))) })
    }
  }
  return entries
}

export function fullName(className: string): string {
  return /^(\w+\.)?kafka\./.test(className) ? className : `org.apache.kafka.${className}`
}

export function entryOf(list: readonly Entry[], test: { readonly className: string; readonly method: string }): Entry | undefined {
  return list.find(({ className, methods }) => className === test.className && new RegExp(`^(${methods})$`).test(test.method))
}
