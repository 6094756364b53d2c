// An archive for each platform that needs nothing else: the command `ottla`, Node, and the program with its native codecs.
import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import { zipSync } from 'fflate'
import { ROOT, VERSION } from '../root.ts'
import type { Job } from './job.ts'
import { nodeOf, type Platform } from './node-binaries.ts'
import { npm } from './npm.ts'
import { ENTRY, stageProgram } from './portable-program.ts'

const NATIVE_CODECS = ['snappy', 'lz4-napi', '@node-rs/crc32']

/** It may be called by a symbolic link. `readlink -f` is missing before macOS 12.3, but so is Node 26. */
const SHELL_COMMAND = `#!/bin/sh
home=$0
[ -L "$home" ] && home=$(readlink -f "$home")
case $home in */*) home=\${home%/*}/.. ;; *) home=.. ;; esac
exec "$home/lib/node" "$home/lib/${ENTRY}" "$@"
`
const WINDOWS_COMMAND = `@"%~dp0..\\lib\\node.exe" "%~dp0..\\lib\\${ENTRY.replaceAll('/', '\\')}" %*\r\n`

export function writeArchives({ release, work, platforms }: Job): void {
  for (const platform of platforms) {
    const name = `ottla-${VERSION}-${platform.replace('darwin', 'macos').replace('win32', 'windows')}`
    const [home, lib] = [join(work, name), join(work, name, 'lib')]
    const { binary, licence } = nodeOf(platform)
    stageProgram(lib)
    addNativeCodecs(lib, { platform, work: join(work, platform) })
    copyFileSync(binary, join(lib, basename(binary)))
    copyFileSync(licence, join(home, 'LICENSE-node.txt'))
    for (const file of ['LICENSE', 'LICENSES.txt']) renameSync(join(lib, file), join(home, file))
    mkdirSync(join(home, 'bin'))
    if (platform === 'win32-x64') {
      writeFileSync(join(home, 'bin/ottla.cmd'), WINDOWS_COMMAND)
      writeFileSync(join(release, `${name}.zip`), zipOf(home))
    } else {
      writeFileSync(join(home, 'bin/ottla'), SHELL_COMMAND, { mode: 0o755 })
      execFileSync('tar', ['-czf', join(release, `${name}.tar.gz`), '--owner=0', '--group=0', '--numeric-owner', name], { cwd: work })
    }
    rmSync(home, { recursive: true })
  }
}

/** An archive may serve in production, where speed counts. npm checks the packages against package-lock.json; each has its licence. */
function addNativeCodecs(lib: string, { platform, work }: { readonly platform: Platform; readonly work: string }): void {
  mkdirSync(work)
  for (const file of ['package.json', 'package-lock.json']) copyFileSync(join(ROOT, file), join(work, file))
  const [os, cpu] = platform.split('-')
  const target = [`--os=${os}`, `--cpu=${cpu}`, ...(os === 'linux' ? ['--libc=glibc'] : [])]
  npm(['ci', '--omit=dev', '--omit=peer', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline', ...target], work)
  const installed = (name: string) => join(work, 'node_modules', name)
  for (const name of NATIVE_CODECS) {
    const { optionalDependencies } = JSON.parse(readFileSync(join(installed(name), 'package.json'), 'utf8')) as Record<string, object>
    const binary = Object.keys(optionalDependencies!).find(each => each.includes(platform) && existsSync(installed(each)))
    if (binary === undefined) throw new Error(`npm installed no binary of ${name} for ${platform}`)
    for (const each of [name, binary]) cpSync(installed(each), join(lib, 'node_modules', each), { recursive: true })
  }
}

function zipOf(home: string): Uint8Array {
  const files = readdirSync(home, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(entry => join(entry.parentPath, entry.name))
  return zipSync(Object.fromEntries(files.map(path => [relative(join(home, '..'), path), readFileSync(path)])))
}
