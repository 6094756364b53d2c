// The version by which builds are told apart.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { stampOf, versionOf } from '../../build/version.ts'

const hasGit = spawnSync('git', ['--version']).status === 0
const { version: release } = JSON.parse(readFileSync('package.json', 'utf8'))

function project(source: string, parent = tmpdir()): string {
  const root = mkdtempSync(join(parent, 'ottla-version-'))
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
  for (const folder of ['bin', 'build', 'src']) mkdirSync(join(root, folder))
  writeFileSync(join(root, 'package.json'), '{ "version": "1.2.3" }')
  writeFileSync(join(root, 'src/a.ts'), source)
  return root
}

function commit(root: string): string {
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'].flatMap(setting => ['-c', setting])
  const git = (...args: string[]) => execFileSync('git', [...settings, ...args], { cwd: root, encoding: 'utf8', stdio: 'pipe' })
  git('init')
  git('add', '.')
  git('commit', '-m', 'first')
  return git('rev-parse', 'HEAD').slice(0, 7)
}

test('without git, equal sources have one version, and other sources another', () => {
  const { version } = versionOf(project('one\n'))
  expect(version).toMatch(/^1\.2\.3\+src\.[\da-f]{7}$/)
  expect(versionOf(project('one\r\n')).version).toBe(version)
  expect(versionOf(project('two\n')).version).not.toBe(version)
})

test.runIf(hasGit)('where git is installed, a build is named by its commit, unless its sources differ from it', () => {
  const root = project('one\n')
  const hash = commit(root)
  expect(versionOf(root)).toEqual({ release: '1.2.3', version: `1.2.3+${hash}` })
  expect(versionOf(project('inside another repository', root)).version).toMatch(/\+src\./)
  writeFileSync(join(root, 'src/a.ts'), 'two\n')
  expect(versionOf(root).version).toMatch(new RegExp(`\\+${hash}\\.src\\.[\\da-f]{7}$`))
})

test.each(['src/a.ts', 'src/page.css', 'LICENSE', 'package-lock.json'])('the bundles are built again after a change of %s', path => {
  const root = project('one\n')
  const stamp = stampOf(root)
  writeFileSync(join(root, 'README.md'), 'no input')
  expect(stampOf(root)).toBe(stamp)
  writeFileSync(join(root, path), 'two\n')
  expect(stampOf(root)).not.toBe(stamp)
})

test('ottla --version prints the version of package.json with the build', () => {
  const printed = execFileSync(process.execPath, ['dist/bin/ottla.js', '--version'], { encoding: 'utf8' })
  expect(printed.trim().split('+')).toEqual([release, expect.stringMatching(/^(src\.)?[\da-f]{7}/)])
})

test.each(['docs/start.md', 'docs/operate/containers.md'])('%s names the file that npm pack writes', path => {
  expect(new Set(readFileSync(path, 'utf8').match(/ottla-[\d.]+\.tgz/g))).toEqual(new Set([`ottla-${release}.tgz`]))
})
