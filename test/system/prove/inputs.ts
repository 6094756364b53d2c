// The files on which the result of a check depends. These are all files of the project's code, except:
// - the products that the check names as unused
// - harnesses, examples and packages that its own harness neither imports nor names by path
// - tests, and helpers that only tests import, unless the check runs tests
// - prose, and the files that are written after the checks
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { VERSION } from '../../../build/root.ts'
import type { Check } from './checks.ts'
import { HARNESSES } from './harnesses.ts'

/** Files and folders that count only for a check that uses them. */
const OPTIONAL_ROOTS = ['fuzz', 'examples', 'packages', 'image', '.ci', 'vitest.config.ts']
export const ROOTS: readonly string[] = ['src', 'bin', 'build', 'test', 'package.json', 'package-lock.json', ...OPTIONAL_ROOTS]
/** The longest comes first, because one harness can lie in the folder of another. */
const OPTIONAL = [...OPTIONAL_ROOTS, ...Object.values(HARNESSES).map(posix.dirname)].sort((a, b) => b.length - a.length)
/** Hidden files, prose, and the output of other tools. */
const IGNORED_NAME = /^\.|\.(md|log|tgz|egg-info)$|^(node_modules|dist|target|__pycache__)$/
/** The table of checks is left out, because the commands of a check are part of its fingerprint. */
const IGNORED_PATHS = ['test/system/prove/results.json', 'test/system/prove/checks.ts', `test/golden/releases/${VERSION}`]
const CODE_FILE = /^(test|fuzz)\/.*\.ts$/
const TEST_FILE = /^test\/.*\.(test|exam)\.ts$/

/** The content of each file, by its path from the root. */
export type Source = ReadonlyMap<string, Buffer>

/** Reads the files as they are, committed or not. */
export function readSource(root: string): Source {
  const pathsIn = (path: string): string[] => {
    if (IGNORED_PATHS.includes(path) || !existsSync(join(root, path))) return []
    if (!statSync(join(root, path)).isDirectory()) return [path]
    return readdirSync(join(root, path)).flatMap(name => (IGNORED_NAME.test(name) ? [] : pathsIn(`${path}/${name}`)))
  }
  const paths = ROOTS.flatMap(pathsIn).sort()
  return new Map(paths.map(path => [path, readFileSync(join(root, path))]))
}

/** A hash of the check's commands, and of the names and contents of its inputs. */
export function fingerprintOf(check: Check, source: Source): string {
  const hash = createHash('sha256').update(check.commands.join('\n'))
  for (const path of inputsOf(check, source)) hash.update(`\0${path}\0`).update(source.get(path)!)
  return hash.digest('hex').slice(0, 16)
}

export function inputsOf(check: Check, source: Source): string[] {
  const used = usedBy(check, source)
  const usedOptional = new Set([...used].map(optionalAround))
  const unused = check.unused.flatMap(product => [`src/products/${product}`, `test/products/${product}`])
  const unusedTests = check.runsTests ? new Set() : testsAndTheirHelpers(source)
  return [...source.keys()].filter(path => {
    if (used.has(path)) return true
    if (unused.some(folder => isIn(path, folder)) || unusedTests.has(path)) return false
    const optional = optionalAround(path)
    return optional === undefined || usedOptional.has(optional)
  })
}

/** The paths that the commands name, and those that these programs import or name in turn. The search stops at the product. */
export function usedBy({ commands }: Check, source: Source): Set<string> {
  return reachedFrom(commands.flatMap(command => command.split(' ')).map(sourcePathOf), source)
}

const testsBySource = new WeakMap<Source, ReadonlySet<string>>()

/** The test files, and the code in `test` that they reach and that neither a harness nor the gate does. */
function testsAndTheirHelpers(source: Source): ReadonlySet<string> {
  if (!testsBySource.has(source)) {
    const paths = [...source.keys()]
    const tests = paths.filter(path => TEST_FILE.test(path))
    const harnesses = paths.filter(path => /^test\/(system|harness)\//.test(path) || optionalAround(path) !== undefined)
    // Planted bugs name the tests that must catch them. That does not make the helpers of those tests part of a harness.
    const ofHarnesses = reachedFrom(harnesses, new Map([...source].filter(([path]) => !TEST_FILE.test(path))))
    const helpers = [...reachedFrom(tests, source)].filter(path => CODE_FILE.test(path) && !ofHarnesses.has(path))
    testsBySource.set(source, new Set([...tests, ...helpers]))
  }
  return testsBySource.get(source)!
}

function reachedFrom(paths: readonly string[], source: Source): Set<string> {
  const used = new Set(paths)
  for (const path of used) {
    if (!CODE_FILE.test(path)) continue
    for (const [, text] of (source.get(path)?.toString() ?? '').matchAll(/['`]([\w./-]+)(?=['`$])/g))
      used.add(sourcePathOf(/^\.\.?\//.test(text!) ? posix.join(path, '..', text!) : text!))
  }
  return used
}

const sourcePathOf = (path: string): string => path.replace(/^dist\//, '').replace(/\.js$/, '.ts')
const isIn = (path: string, folder: string): boolean => path.startsWith(folder) && (path[folder.length] ?? '/') === '/'
const optionalAround = (path: string): string | undefined => OPTIONAL.find(folder => isIn(path, folder))
