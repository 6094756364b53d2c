// Checks of packages/java that need no Java. .ci/java builds the jars, and runs their tests and the examples.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT, VERSION } from '../../build/root.ts'

const EXAMPLES = ['pom.xml', 'build.gradle', 'src/test/java/shop/BillingTest.java', 'src/test/java/shop/ShopApplicationTest.java']
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')

test('each snippet of the page for Java stands in an example', () => {
  const examples = EXAMPLES.map(path => read(`packages/java/examples/${path}`))
  const snippets = [...read('docs/develop/java.md').matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, code]) => code!)
  expect(snippets).toHaveLength(EXAMPLES.length)
  expect(snippets.filter(code => !examples.some(example => example.includes(code)))).toEqual([])
})

test('the jars and the examples have the version of the project', () => {
  const text = ['pom.xml', 'examples/pom.xml', 'examples/build.gradle'].map(path => read(`packages/java/${path}`)).join('')
  const versions = [...text.matchAll(/(?:<revision>|>ottla-\w+<\/artifactId>\s*<version>|'ottla:[\w-]+:)(\d[^<']*)/g)]
  expect(new Set(versions.map(([, version]) => version))).toEqual(new Set([VERSION]))
})
