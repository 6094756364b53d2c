// The snippets of docs/develop/client/from-kafkajs.md are parts of an example, which vitest runs. Here the compiler checks it.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { compile } from '../../system/promises/comparison.ts'

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')
const EXAMPLE = 'from-kafkajs.test.ts'
const withoutIndent = (code: string) => code.replace(/^ +/gm, '').trim()

test('each snippet of the page stands in the example', () => {
  const code = withoutIndent(read(`examples/${EXAMPLE}`))
  const snippets = [...read('docs/develop/client/from-kafkajs.md').matchAll(/^```ts\n(.*?)^```$/gms)].map(([, snippet]) =>
    withoutIndent(snippet!),
  )
  expect(snippets.length).toBeGreaterThan(1)
  expect(snippets.filter(snippet => !code.includes(snippet))).toEqual([])
})

test('the example fits the types of the package', { timeout: 120_000 }, () => {
  expect(compile({ [EXAMPLE]: read(`examples/${EXAMPLE}`) })).toEqual([])
})
