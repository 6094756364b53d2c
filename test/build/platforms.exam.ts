// The checkout on Windows, and releases of Node that are too old.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { built, ROOT } from '../../build/root.ts'

const manifest = (folder: string) => JSON.parse(readFileSync(join(ROOT, folder, 'package.json'), 'utf8'))

test.each(['.', 'build/reference'])('the scripts of %s run in cmd.exe: programs of Node, joined by && alone', folder => {
  const steps = Object.values<string>(manifest(folder).scripts).flatMap(script => script.split(' && '))
  expect(steps.filter(step => !/^(node|npm|tsc|biome|vitest|typedoc)( [\w./:=-]+)*$/.test(step))).toEqual([])
})

test.skipIf(!existsSync(join(ROOT, '.git')))('Git for Windows checks scripts and sources out with LF (needs a repository)', () => {
  const paths = ['image/files/opt/ottla/set-up', 'image/Containerfile', 'bin/ottla.ts', 'examples/round-trip.sh']
  const { stdout } = spawnSync('git', ['check-attr', 'eol', '--', ...paths], { cwd: ROOT, encoding: 'utf8' })
  expect(stdout).toBe(paths.map(path => `${path}: eol: lf\n`).join(''))
})

test.each(['.', 'packages/kafkajs'])('`engines` of %s asks for Node 26', folder => {
  expect(manifest(folder).engines.node).toBe('>=26')
})

test('the entry of the command line has no operator that Node 12 cannot read', () => {
  expect(readFileSync(built('bin/ottla.js'), 'utf8').replace(/^\/\/.*/gm, '')).not.toMatch(/\?\?|\?\.|\|\|=|&&=/)
})

test.skipIf(process.platform === 'win32')('without /proc, the limit of open files is known all the same', () => {
  const program = `import fs from 'node:fs'; import { syncBuiltinESMExports } from 'node:module'
    const { openFileLimit } = await import(process.argv[1])
    const { openSync } = fs; fs.openSync = path => openSync('/no' + path); syncBuiltinESMExports(); console.log(String(openFileLimit()))`
  const args = [
    '-c',
    'ulimit -n 300 && exec "$@"',
    'sh',
    process.execPath,
    '--input-type=module',
    '-e',
    program,
    './src/env/real/file-limit.js',
  ]
  expect(spawnSync('sh', args, { cwd: built('.'), encoding: 'utf8' }).stdout).toBe('300\n')
})

describe('on an old Node', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-runtime-'))
  const hook = join(folder, 'hook.cjs')
  writeFileSync(hook, "Object.defineProperty(process.versions, 'node', { value: '25.9.0' })")
  afterAll(() => rmSync(folder, { recursive: true }))
  const run = (...args: string[]) => spawnSync(process.execPath, ['-r', hook, ...args], { cwd: built('.'), encoding: 'utf8' })
  const sentence = 'needs Node 26 or later, and this is Node 25.9.0.'

  test('the command line ends with a sentence', () => {
    expect(run('bin/ottla.js', 'start', '-n', '3')).toMatchObject({ status: 1, stdout: '', stderr: `ottla: this command ${sentence}\n` })
  })

  test.each(['index', 'client', 'kafkajs', 'testing', 'node-test', 'simulation', 'global-setup'])(
    '%s.cjs throws a sentence before it loads a bundle',
    name => {
      const program = `try { require('./${name}.cjs') } catch (error) { console.log(error.message) }
        console.log(Object.keys(require.cache).filter(file => /bundle.\\w+\\.cjs$/.test(file)))`
      expect(run('-e', program).stdout).toBe(`Ottla ${sentence}\n[]\n`)
    },
  )
})
