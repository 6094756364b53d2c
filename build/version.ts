// The version of a build: that of package.json, with semver build metadata that tell builds apart. The same sources give the same version.
//   0.3.0+1a2b3c4                 built from this commit
//   0.3.0+1a2b3c4.src.5d6e7f8     from this commit with changed sources; the second part is a hash of the sources
//   0.3.0+src.5d6e7f8             without git, for example from an archive
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'

const SOURCE_FOLDERS = ['bin', 'build', 'src']
const SOURCE_FILES = ['package.json', 'package-lock.json']
const HASH_LENGTH = 7

export interface BuildVersion {
  readonly release: string
  readonly version: string
}

/** @param root  the folder of the project */
export function versionOf(root: string): BuildVersion {
  const { version: release } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }
  // Without this check, git would name the commit of another project that contains this folder.
  const commit = existsSync(join(root, '.git')) ? git(root, 'rev-parse', '--verify', 'HEAD')?.slice(0, HASH_LENGTH) : undefined
  if (commit === undefined) return { release, version: `${release}+src.${hashOfSources(root)}` }
  const isUnchanged = git(root, 'status', '--porcelain', '--', ...SOURCE_FOLDERS, ...SOURCE_FILES) === ''
  return { release, version: isUnchanged ? `${release}+${commit}` : `${release}+${commit}.src.${hashOfSources(root)}` }
}

/** Changes with each input of the bundles: the version, any source file, the compiler's output, the installed packages, and Node. */
export function stampOf(root: string): string {
  const others = ['LICENSE', 'dist/product.tsbuildinfo', 'node_modules/.package-lock.json'].map(name => join(root, name))
  return `${versionOf(root).version} ${process.version} ${hashOf(root, [...sourcesIn(root), ...others])}`
}

/** The text that stands in the bundles for src/env/version.ts. */
export function versionSource({ release, version }: BuildVersion): string {
  return `export const RELEASE = ${JSON.stringify(release)}\nexport const VERSION = ${JSON.stringify(version)}\n`
}

/** Undefined if git is not installed, or fails. */
function git(root: string, ...args: string[]): string | undefined {
  const { status, stdout } = spawnSync('git', ['--no-optional-locks', ...args], { cwd: root, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}

function hashOfSources(root: string): string {
  return hashOf(root, sourcesIn(root)).slice(0, HASH_LENGTH)
}

/** Line ends and separators of paths do not count, so that the hash is the same on Windows. */
function hashOf(root: string, paths: readonly string[]): string {
  const names = paths.filter(path => existsSync(path)).map(path => relative(root, path).replaceAll('\\', '/'))
  const hash = createHash('sha256')
  for (const name of names.sort()) hash.update(`${name}\0${readFileSync(join(root, name), 'utf8').replaceAll('\r\n', '\n')}\0`)
  return hash.digest('hex')
}

function sourcesIn(root: string): string[] {
  return [...SOURCE_FILES.map(name => join(root, name)), ...SOURCE_FOLDERS.flatMap(name => filesIn(join(root, name)))]
}

/** Without hidden files, such as a Mac's `.DS_Store`. */
function filesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    if (entry.name.startsWith('.') || entry.name === 'node_modules') return []
    const path = join(folder, entry.name)
    return entry.isDirectory() ? filesIn(path) : entry.isFile() ? [path] : []
  })
}
