// The snippets of the pages in docs/develop/client are parts of the programs in examples/client. Vitest runs these, and here the
// compiler checks them.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../build/root.ts'
import { compile } from '../system/promises/comparison.ts'

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const withoutIndent = (code: string) => code.replace(/^ +/gm, '').trim()
// The snippets for kafkajs have a test of their own.
const pages = readdirSync(join(ROOT, 'docs/develop/client'))
  .filter(name => name !== 'from-kafkajs.md')
  .map(name => `develop/client/${name}`)
const examples = Object.fromEntries(readdirSync(join(ROOT, 'examples/client')).map(name => [name, read(`examples/client/${name}`)]))

test.each(pages)('each snippet of docs/%s stands in an example', page => {
  const code = withoutIndent(Object.values(examples).join('\n'))
  const snippets = [...read(`docs/${page}`).matchAll(/^```(?:ts|js)\n(.*?)^```$/gms)].flatMap(([, snippet]) => snippet!.split('\n\n'))
  expect(snippets.length).toBeGreaterThan(0)
  expect(snippets.filter(part => !code.includes(withoutIndent(part)))).toEqual([])
})

test('the examples fit the types of the package', { timeout: 120_000 }, () => {
  expect(compile(examples)).toEqual([])
})

test('the page on observing names the channel of each event', () => {
  const declared = [...read('src/client/observing/events.ts').matchAll(/readonly '(ottla\.[a-z.]+)'/g)].map(([, name]) => name)
  const listed = [...read('docs/develop/client/observing.md').matchAll(/^\| `(ottla\.[a-z.]+)`/gm)].map(([, name]) => name)
  expect(listed).toEqual(declared)
})
