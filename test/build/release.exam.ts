// The archive that `npm run dist` writes, unpacked and run with no Node on the PATH. .ci/python tests the wheel.
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { built } from '../../build/root.ts'

describe.runIf(process.platform === 'linux')('the archive for Linux (needs Linux, and the npm registry for Node)', () => {
  let folder: string
  let home: string

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ottla release '))
    const parts = ['--only', 'archives', '--platform', `linux-${process.arch}`]
    execFileSync(process.execPath, [built('build/release/main.js'), ...parts, '--out', folder])
    const archive = readdirSync(folder).find(name => name.endsWith('.tar.gz'))!
    execFileSync('tar', ['-xzf', archive], { cwd: folder })
    home = join(folder, archive.replace('.tar.gz', ''))
  }, 300_000)
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  test('has its checksum and its licences', () => {
    expect(execFileSync('sha256sum', ['--check', 'SHA256SUMS'], { cwd: folder, encoding: 'utf8' })).toMatch(/\.tar\.gz: OK/)
    expect(readFileSync(join(home, 'LICENSE-node.txt'), 'utf8')).toContain('Copyright Node.js contributors')
    expect(readFileSync(join(home, 'LICENSES.txt'), 'utf8')).toMatch(/commander@.*The LevelDB Authors/s)
  })

  test('runs by a symbolic link', () => {
    mkdirSync(join(folder, 'links'))
    symlinkSync(join(home, 'bin/ottla'), join(folder, 'links/ottla'))
    expect(execFileSync(join(folder, 'links/ottla'), ['--help'], { encoding: 'utf8' })).toContain('Usage: ottla')
  })

  test('runs three nodes on disk, with native code for all codecs', { timeout: 120_000 }, async () => {
    const options = { cwd: folder, env: { PATH: join(home, 'bin') } }
    const cluster = spawn('ottla', ['start', '-n', '3', '--port', '0', '--json'], options)
    onTestFinished(() => void cluster.kill('SIGKILL'))
    const log = text(cluster.stderr)
    const [ready] = await once(createInterface(cluster.stdout), 'line')
    expect(JSON.parse(ready).nodes).toHaveLength(3)

    const line = `${'apples '.repeat(200)}\n`
    const ottla = (args: string[], input = '') => spawnSync('ottla', args, { ...options, input, encoding: 'utf8', timeout: 60_000 })
    for (const codec of ['snappy', 'lz4', 'zstd']) expect(ottla(['produce', 'orders', '--compression', codec], line).status).toBe(0)
    const read = ottla(['consume', 'orders', '--from-beginning', '--count', '3'])
    expect(read.stdout).toBe(line.repeat(3))

    cluster.kill('SIGTERM')
    expect(await once(cluster, 'exit')).toEqual([0, null])
    expect((await log) + read.stderr).not.toContain('native code')
  })
})
