// The package `ottla-kafkajs`, as `npm run build` makes it.
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'

const FOLDER = join(ROOT, 'packages/kafkajs')
const manifest = JSON.parse(readFileSync(join(FOLDER, 'package.json'), 'utf8'))

test('import and require give the names of kafkajs', () => {
  const program = `
    import * as imported from ${JSON.stringify(pathToFileURL(join(FOLDER, manifest.main)))}
    import { createRequire } from 'node:module'
    const required = createRequire(import.meta.url)(${JSON.stringify(join(FOLDER, manifest.main))})
    // Node adds the whole module under this name.
    const names = Object.keys(imported).filter(name => name !== 'default' && name !== 'module.exports')
    console.log(JSON.stringify({ names, areSame: names.every(name => imported[name] === required[name]) }))`
  const printed = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' })
  // Kafkajs itself gives an ES module only some of its names.
  const names = Object.keys(createRequire(import.meta.url)('kafkajs')).sort()
  expect(JSON.parse(printed)).toEqual({ names, areSame: true })
})

test('its files need nothing but Node, its dependencies and each other, and hold no broker', () => {
  const files = readdirSync(join(FOLDER, 'dist'), { recursive: true, encoding: 'utf8' }).filter(name => /\.cjs$|\.cts$/.test(name))
  const missing: string[] = []
  for (const file of files) {
    const text = readFileSync(join(FOLDER, 'dist', file), 'utf8')
    for (const [, name] of text.matchAll(/(?:\brequire\(|^import .* from |^export .* from )["']([^"']+)["']/gm)) {
      const isThere = name!.startsWith('.') ? existsSync(join(FOLDER, 'dist', dirname(file), name!)) : isBuiltin(name!)
      if (!isThere) missing.push(`${file} needs ${name}`)
    }
    expect(text).not.toContain('region src/broker/')
  }
  expect(missing).toEqual([])
  const program = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  expect(program.dependencies).toMatchObject(manifest.dependencies)
})

test('npm takes it in place of kafkajs, also for libraries', () => {
  const [major, minor, patch] = manifest.version.split('.').map(Number)
  expect([major, minor]).toEqual([2, 2])
  expect(patch).toBeGreaterThan(4)
})

test('it loads with a require that knows no names with node:, as that of jest 25 and 26', () => {
  const program = `
    const Module = require('node:module')
    const original = Module.prototype.require
    Module.prototype.require = function (name) {
      if (name.startsWith('node:')) throw new Error('ENOENT: ' + name)
      return original.call(this, name)
    }
    const { Kafka } = require(${JSON.stringify(join(FOLDER, manifest.main))})
    console.log(typeof new Kafka({ brokers: ['localhost:9092'] }).producer().send)`
  expect(execFileSync(process.execPath, ['--eval', program], { encoding: 'utf8' }).trim()).toBe('function')
})
