// Asks the compiler whether today's public types can replace those of a release: everything that the release accepted must still be
// accepted, and results must have the types that the release returned. New names, new optional options and wider parameters are allowed.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../../build/root.ts'
import { GROWING, withoutAddedMembers } from './declarations.ts'

/** Jest is not installed here. The source has the part of its types that `ottla/jest` needs. */
const JEST_TYPES = join(ROOT, 'src/index/runners/jest-globals.d.ts')

/** Two texts that `collectDeclarations` returned. */
export interface Pair {
  readonly released: string
  readonly today: string
}

/** @returns for each pair the changes that break programs written for the release, as compiler errors */
export function compareDeclarations(pairs: Readonly<Record<string, Pair>>): Record<string, string[]> {
  const files = Object.entries(pairs).flatMap(([name, { released, today }]) => [
    [`${name}.released.d.ts`, released],
    [`${name}.today.d.ts`, withoutAddedMembers(today, released)],
    [`${name}.ts`, assertions(name, released)],
  ])
  const output = compile({ ...Object.fromEntries(files), 'jest-globals.d.ts': readFileSync(JEST_TYPES, 'utf8') })
  return Object.fromEntries(Object.keys(pairs).map(name => [name, output.filter(line => line.startsWith(`${name}.`))]))
}

/**
 * Compiles files as users of the package do: in strict mode, with the project's compiler and the declarations of the build.
 * @param files  source text by file name
 * @param o.into  directory for the compiled programs. Default: nothing is written
 * @returns the errors, one line each
 */
export function compile(files: Readonly<Record<string, string>>, o: { readonly into?: string } = {}): string[] {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-promises-'))
  try {
    const emit = o.into === undefined ? { noEmit: true } : { outDir: o.into }
    const compilerOptions = { ...STRICT, typeRoots: [join(ROOT, 'node_modules/@types')], ...emit }
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: Object.keys(files) }))
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
    mkdirSync(join(folder, 'node_modules'))
    symlinkSync(ROOT, join(folder, 'node_modules/ottla'), 'junction')
    symlinkSync(join(ROOT, 'node_modules/vitest'), join(folder, 'node_modules/vitest'), 'junction')
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
    const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
    const { status, stdout, stderr } = spawnSync(process.execPath, [compiler, '-p', folder, '--pretty', 'false'], {
      encoding: 'utf8',
      cwd: folder,
    })
    // The reasons of an error follow it in indented lines.
    const errors = `${stdout}${stderr}`
      .trimEnd()
      .split(/\n(?! )/)
      .filter(error => error !== '')
    if (status !== 0 && errors.length === 0) throw new Error(`the compiler ended with ${status}`)
    return errors
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const STRICT = {
  target: 'ES2025',
  lib: ['ES2025', 'ESNext.Disposable'],
  module: 'NodeNext',
  moduleResolution: 'NodeNext',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
}

function assertions(name: string, released: string): string {
  const exported = [...released.matchAll(/^export (type )?\{ (?:\w+ as )?(\w+) \}$/gm)]
  const lines = exported.flatMap(([, typeOnly, symbol]) => {
    const filled = typeOnly === undefined ? '' : typeArguments(released, symbol!)
    const old = `released.${symbol}${filled}`
    const now = `today.${symbol}${filled}`
    if (GROWING.includes(symbol!)) return [`export const ${symbol}: ${now} = null! as ${old}`]
    if (typeOnly === undefined) {
      return [
        `export const ${symbol}: typeof ${old} = null! as typeof ${now}`,
        `export const ${symbol}_lost: never = null! as Lost<typeof ${old}, typeof ${now}>`,
      ]
    }
    return [`export const ${symbol}: Related<${old}, ${now}> = true`, `export const ${symbol}_lost: never = null! as Lost<${old}, ${now}>`]
  })
  return `import type * as released from './${name}.released.d.ts'\nimport type * as today from './${name}.today.d.ts'\n${TOOLS}${lines.join('\n')}\n`
}

/** Returns `any` for each parameter of a generic type, such as `<any, any>`, and nothing for other types. */
function typeArguments(declarations: string, name: string): string {
  const [, parameters] = new RegExp(`^(?:interface|type) ${name}<(.*?)> (?:extends|[={])`, 'm').exec(declarations) ?? []
  if (parameters === undefined) return ''
  const outermost = parameters.replace(/<[^<>]*>|\{[^{}]*\}/g, '')
  return `<${outermost.split(',').fill('any').join(', ')}>`
}

/**
 * A type may be a parameter, a result, or both. The functions that use it show which, so checking one direction is enough here.
 * The compiler does not report a removed option if the whole type is optional, so field names are compared one by one.
 */
const TOOLS = `
type Related<Old, Now> = [Old] extends [Now] ? true : [Now] extends [Old] ? true : false
type Plain = string | number | boolean | bigint | symbol | null | undefined | Uint8Array | RegExp | Error | AbortSignal | ReadonlyMap<any, any>
type Keys<T> = T extends unknown ? keyof T : never
type At<T, K extends PropertyKey> = T extends { readonly [k in K]?: infer V } ? V : never
type Function = (...parameters: any) => any
type Lost<Old, Now, Depth extends 0[] = []> = 0 extends 1 & Old ? never : Depth['length'] extends 5 ? never : Old extends Plain ? never
  : Old extends Promise<infer O> ? Lost<O, Awaited<Now>, Depth>
  : Old extends readonly (infer O)[] ? Lost<O, Extract<Now, readonly any[]>[number], [...Depth, 0]>
  : Old extends Function ? LostOfFunction<Old, Extract<Now, Function>, [...Depth, 0]>
  : { [K in keyof Old]-?: K extends Keys<Now> ? (K extends symbol ? never : Lost<Old[K], At<Now, K>, [...Depth, 0]>) : K }[keyof Old]
type LostOfFunction<Old extends Function, Now extends Function, Depth extends 0[]> =
  Lost<Parameters<Old>[0], Parameters<Now>[0], Depth> | Lost<Parameters<Old>[1], Parameters<Now>[1], Depth>
  | Lost<Parameters<Old>[2], Parameters<Now>[2], Depth> | Lost<ReturnType<Old>, ReturnType<Now>, Depth>
`
