// Programs and libraries that were written for kafkajs compile with our types, and values can be passed in both directions.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'

const ROOT = resolve(import.meta.dirname, '../../..')
const THEIRS = join(ROOT, 'node_modules/kafkajs/types/index.d.ts')

test('each type of kafkajs can be used in place of ours, and the other way round', () => {
  const declared = [
    ...readFileSync(THEIRS, 'utf8').matchAll(/^(?:export )?(?:type|interface|enum|class) (\w+)(<.+?>)?(?= = | \{| extends )/gm),
  ]
  expect(declared.length).toBeGreaterThan(150)
  const checks = declared.flatMap(([, name, parameters], i) => {
    const type = `${name}${parameters?.replace(/\w+/g, "'any'") ?? ''}`
    return [
      `export const toOurs${i}: ours.${type} = null! as theirs.${type}`,
      `export const toTheirs${i}: theirs.${type} = null! as ours.${type}`,
    ]
  })
  const program = [
    "import type * as theirs from 'kafkajs'",
    "import type * as ours from 'ours'",
    ...checks,
    'export const module: typeof theirs = null! as typeof ours',
    'export const values: Pick<typeof ours, keyof typeof theirs> = null! as typeof theirs',
  ].join('\n')
  expect(compile(program)).toEqual({ status: 0, output: '' })
})

function compile(program: string): { status: number | null; output: string } {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-types-'))
  try {
    const compilerOptions = {
      strict: true,
      noEmit: true,
      skipLibCheck: true,
      module: 'nodenext',
      target: 'es2025',
      allowImportingTsExtensions: true,
      types: ['node'],
      typeRoots: [join(ROOT, 'node_modules/@types')],
      paths: { kafkajs: [THEIRS], ours: [join(ROOT, 'src/products/kafkajs/index.ts')] },
    }
    writeFileSync(join(directory, 'program.ts'), program)
    writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['program.ts'] }))
    const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
    const { status, stdout, stderr } = spawnSync(process.execPath, [compiler, '-p', directory], { encoding: 'utf8' })
    return { status, output: stdout + stderr }
  } finally {
    rmSync(directory, { recursive: true })
  }
}
