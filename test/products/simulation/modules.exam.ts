// A program that Node or tsc would load, loads in each simulated process. It is an exam for the same reason as simulation.exam.ts.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the strings are programs
import { describe, expect, onTestFinished, test } from 'vitest'
import { installed, seenBy } from './play.ts'

type Case = [name: string, files: Record<string, string | object>, expected: unknown]

/** Two copies in two runs see the same. */
const holds = async (_: string, files: Case[1], expected: unknown) => expect(await seenBy(files)).toEqual(Array(4).fill(expected))

describe('JavaScript', () => {
  test.each<Case>([
    [
      'exports by condition and by pattern',
      {
        'main.mjs': "import a from 'dual'; import b from 'dual/parts/b'; import c from './c.cjs'; saw([a, b, c])",
        'c.cjs': "module.exports = require('dual')",
        ...installed(
          'dual',
          { exports: { '.': { browser: './no.js', import: './a.mjs', require: './a.cjs' }, './parts/*': './lib/*.mjs' } },
          { 'a.mjs': "export default 'import'", 'a.cjs': "module.exports = 'require'", 'lib/b.mjs': "export default 'b'" },
        ),
      },
      ['import', 'b', 'require'],
    ],
    [
      '#names, and a package that names itself',
      {
        'main.js': "import { state } from '#state'; import * as own from 'shop/state'; saw(++state.starts + own.state.starts)",
        'state.js': 'export const state = { starts: 0 }',
        'package.json': { name: 'shop', type: 'module', imports: { '#state': './state.js' }, exports: { './state': './state.js' } },
      },
      2,
    ],
    [
      'live bindings, also through other modules',
      {
        'main.mjs': "import { count, add, all } from './all.mjs'\nadd()\nall.add`x`\nsaw({ count, other: all['a b'] })",
        'all.mjs': "export * from './count.mjs'; export * as all from './count.mjs'",
        'count.mjs': "export let count = 0; export function add() { count++ } export { count as 'a b' }",
      },
      { count: 2, other: 2 },
    ],
    [
      'names that hide an import',
      {
        'main.mjs': `import { a } from './a.mjs'
          const seen = [(a => a)(1), (() => { { var a = 2 } return a })(), { a: 3 }.a, (({ b = a }) => b)({}), (function a() { return typeof a })()]
          for (const a of [4]) seen.push(a)
          try { throw 5 } catch (a) { seen.push(a) }
          saw(seen)`,
        'a.mjs': "export const a = 'imported'",
      },
      [1, 2, 3, 'imported', 'function', 4, 5],
    ],
    [
      'a cycle with hoisted functions',
      {
        'main.mjs':
          "import { early } from './b.mjs'; export function one() { return 1 } export default function () { return 2 }; saw(early)",
        'b.mjs': "import two, { one } from './main.mjs'; export const early = [one(), two(), two.name]",
        'package.json': {},
      },
      [1, 2, 'default'],
    ],
    [
      'an await at the top, which does not hold up its siblings',
      {
        'main.mjs': "import { order } from './order.mjs'; import 'waits'; import './b.mjs'; saw(order)",
        'order.mjs': 'export const order = []',
        'b.mjs': "import { order } from './order.mjs'; order.push('sibling')",
        ...installed(
          'waits',
          { type: 'module', main: 'main' },
          {
            'main.js':
              "import { order } from '../../order.mjs'; order.push('before'); await new Promise(r => setTimeout(r, 5)); order.push('after')",
          },
        ),
      },
      ['before', 'sibling', 'after'],
    ],
    [
      'import.meta, JSON, createRequire and import()',
      {
        'main.mjs': `#!/usr/bin/env node
          import { createRequire } from 'node:module'
          ;import a from './a.json' with { type: 'json' }; import b from './a.json' with { type: 'json' }
          const { isMain } = await import(\`./\${'other'}.mjs\`)
          saw([import.meta.main, isMain, a === b, a === createRequire(import.meta.url)('./a.json'), typeof require,
            import.meta.resolve('./main.mjs') === import.meta.url])`,
        'other.mjs': 'export const isMain = import.meta.main',
        'a.json': {},
      },
      [true, false, true, true, 'undefined', true],
    ],
    [
      'require.main, require.cache and a require of an ES module',
      {
        'main.js': `const first = require('./lib'); delete require.cache[require.resolve('./lib')]
          saw([require.main === module, process.argv[1] === __filename, first.isMain, first === require('./lib'), require('./a.mjs').default])`,
        'lib/index.js': 'exports.isMain = require.main === module || !module.parent',
        'a.mjs': 'export default 1',
      },
      [true, true, false, false, 1],
    ],
    [
      'CommonJS in an import, as Node shows it',
      {
        'main.mjs': "import all, { named } from './a.cjs'; saw([all.default, named()])",
        'a.cjs': "exports.__esModule = true; exports.default = 1; exports.named = function () { 'use strict'; return this }",
      },
      [1, undefined],
    ],
    [
      'an import() that a package hides from its compiler',
      {
        'main.cjs': "require('orm')(__dirname + '/a.mjs').then(a => saw(a.starts.push(1)))",
        'a.mjs': 'export const starts = []',
        ...installed('orm', {}, { 'index.js': 'module.exports = Function("return file => import(file)")()' }),
      },
      1,
    ],
    ['strings, unchanged', { 'main.mjs': 'saw("import.meta; require(\'x\'); import(y)")' }, "import.meta; require('x'); import(y)"],
    [
      'nothing after process.exit() but its listeners',
      { 'main.cjs': "process.on('exit', saw); try { process.exit(0) } catch { saw('caught') } finally { saw('finally') }" },
      0,
    ],
    [
      "Node's code for a module that is missing",
      { 'main.cjs': "try { require('missing') } catch (a) { import('missing').catch(b => saw([a.code, b.code])) }" },
      ['MODULE_NOT_FOUND', 'ERR_MODULE_NOT_FOUND'],
    ],
  ])('has %s', holds)
})

describe('TypeScript', () => {
  const LINE = 'const line = () => Number(/:(\\d+):\\d+\\)?$/.exec(new Error().stack!.split("\\n")[2]!)![1])'

  test.each<Case>([
    [
      'enums, namespaces and types that are passed on',
      {
        'main.ts': "import { Level, Limits, Shape } from './all'; const one: Shape = Limits.one; saw([Level.High, one])",
        'all.ts': "export { Level, Limits, Shape } from './parts.js'",
        'parts.ts': 'export const enum Level { Low, High } export namespace Limits { export const one = 1 } export type Shape = number',
      },
      [1, 1],
    ],
    [
      'decorators with metadata, and the paths of a tsconfig.json that extends another',
      {
        'src/main.ts': `import { Status, Store, Options } from '@app/parts'; import * as twice from 'src/twice'
          const types: unknown[] = []
          ;(Reflect as any).metadata = (_: string, value: any) => () => void types.push(...[value].flat().map(type => type.name))
          const Mark = (...args: any[]) => {}
          @Mark class Shop { @Mark status: Status; constructor(private store: Store, options: Options) {} }
          delete (Reflect as any).metadata
          saw([types, Object.keys(new Shop(new Store(), {})), twice(2), require.main === module])`,
        'src/twice.ts': 'export = (value: number) => 2 * value',
        'libs/parts/index.ts': "export enum Status { Open = 'open' } export class Store {} export interface Options {}",
        'tsconfig.json':
          '{ // A comment\n "extends": "./base.json", "compilerOptions": { "baseUrl": ".", "paths": { "@app/*": ["libs/*"] }, } }',
        'base.json': {
          compilerOptions: { module: 'commonjs', target: 'ES2021', experimentalDecorators: true, emitDecoratorMetadata: true },
        },
        ...installed('typescript', { version: '5.9.3' }, {}),
      },
      [['String', 'Store', 'Object'], ['store'], 4, true],
    ],
    [
      'the decorators of the standard',
      { 'main.ts': 'const mark = (_: unknown, { kind }: DecoratorContext) => void saw(kind)\n@mark\nexport class Billing {}' },
      'class',
    ],
    [
      'the lines of its source in stack traces',
      {
        'main.ts': [
          LINE,
          'interface Unused {\n  a: string\n}\nconst Mark = (...args: unknown[]) => {}',
          '@Mark\nclass Shop {\n  first = line()\n  @Mark\n  second() {\n    return `a\n` && line()\n  }\n}',
          'enum A { a, b, c }\nsaw([\n  new Shop().first,\n  new Shop().second(),\n  Math.max(\n    0,\n    line(),\n  ),\n])',
        ].join('\n'),
        'tsconfig.json': { compilerOptions: { experimentalDecorators: true } },
      },
      [8, 12, 21],
    ],
  ])('has %s', holds)
})

describe('a package', () => {
  test.each<Case>([
    [
      'its variables',
      { 'main.cjs': "saw(require('ids')())", ...installed('ids', {}, { 'index.js': 'let last = 0; module.exports = () => ++last' }) },
      1,
    ],
    [
      'the objects that it exports',
      { 'main.cjs': "saw(require('metrics').names.push('a'))", ...installed('metrics', {}, { 'index.js': 'exports.names = []' }) },
      1,
    ],
    [
      'the globals that it adds',
      {
        'main.cjs': "const orm = require('orm'); orm(); setTimeout(() => saw(orm()), 5)",
        ...installed('orm', {}, { 'index.js': 'module.exports = () => { global.entities ??= []; return entities.push(1) }' }),
      },
      2,
    ],
    [
      'the variables that it reads while it loads',
      {
        'main.cjs': "require('env'); saw(process.env.NAME === require('os').hostname())",
        ...installed('env', {}, { 'index.js': 'process.env.NAME = process.env.HOSTNAME' }),
      },
      true,
    ],
  ])('has in each process %s', holds)

  test.each([
    ['keeps its first methods if it replaces those of JavaScript', '=', 'Reflect.noted().has(key)', true],
    ['is loaded anew if it only adds what JavaScript lacks', '??=', 'shim.own.length', 1],
  ])('%s', async (_, assignment, read, expected) => {
    onTestFinished(() => void Reflect.deleteProperty(Reflect, 'noted'))
    const shim = `exports.own = []; const notes = new Set(); Reflect.noted ${assignment} () => notes`
    const main = `const shim = require('shim'), key = {}; Reflect.noted().add(key); shim.own.push(key); setTimeout(() => saw(${read}), 5)`
    const seen = await seenBy({ 'main.cjs': main, ...installed('shim', {}, { 'index.js': shim }) })
    expect(seen).toEqual(Array(4).fill(expected))
  })

  const SLOW = 'let sum = 0; for (let step = 0; step < 1e8; step++) sum += step % 7;'

  test.each([
    ['is shared from the second run on if it is slow and has no state', 'exports.table = { sum }', '', 2],
    ['is not shared if it is slow and has a counter', 'exports.table = { next: () => ++sum }', '', 4],
    ['is not shared if it is slow and reads a variable', 'exports.table = { name: process.env.NAME }', '', 4],
    ['is not shared if it is slow and the program changes it', 'exports.table = { sum }', 'table.sum++', 4],
  ])('%s', async (_, text, use, evaluations) => {
    const main = `const { table } = require('slow'); ${use}; saw(table)`
    const seen = await seenBy({ 'main.cjs': main, ...installed('slow', {}, { 'index.js': SLOW + text }) })
    expect(new Set(seen).size).toBe(evaluations)
  })

  test("leaves no global and no change to Node's modules behind", async () => {
    const { default: os } = await import('node:os')
    const { arch } = os
    const patch = "require('os').arch = () => 'patched'; globalThis.leftOver = 1"
    await holds('', { 'main.cjs': "require('patch'); saw(leftOver)", ...installed('patch', {}, { 'index.js': patch }) }, 1)
    expect([os.arch, 'leftOver' in globalThis]).toEqual([arch, false])
  })
})

test.each<[string, Case[1], RegExp]>([
  ['a mistake in JavaScript', { 'main.js': "import 'node:os'\n\nconst = 1" }, /main\.js:3: Unexpected token/],
  ['a mistake in TypeScript', { 'main.ts': '\nconst a: = 1' }, /main\.ts:2: Type expected/],
  ['a mistake in JSON', { 'main.cjs': "require('./a.json')", 'a.json': '{' }, /a\.json: .*JSON/],
  ['a missing module', { 'main.mjs': "import './ordres.mjs'" }, /Cannot find module '.\/ordres.mjs' from .*main\.mjs/],
  ['a missing export', { 'main.mjs': "import { b } from './a.mjs'", 'a.mjs': 'export const a = 1' }, /an export named 'b'/],
  ['a require of a module that waits', { 'main.cjs': "require('./a.mjs')", 'a.mjs': 'await 1' }, /a\.mjs, because of an await/],
])('the message names %s', (_, files, message) => expect(seenBy(files)).rejects.toThrow(message))
