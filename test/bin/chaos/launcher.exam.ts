// The commands of a chaos run as real processes.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SideCommands } from '../../../bin/commands/chaos/side-commands.ts'
import { cannotRun } from '../../../bin/commands/run/given-command.ts'
import { programOf } from '../../../bin/commands/run/program.ts'
import { Launcher } from '../../../src/env/real/processes/launcher.ts'
import { CLI } from '../../harness/broker.ts'
import { family, marked, sleepers } from './survivors.ts'

function launched() {
  const { word, survivors } = marked()
  const launcher = new Launcher(CLI)
  onTestFinished(() => launcher.close())
  const variables = { ...process.env, WORD: word }
  const lines: string[] = []
  const start = (...command: string[]) =>
    launcher.start({
      program: programOf(command, variables),
      variables,
      mayLeaveProcesses: false,
      onLine: line => lines.push(line),
      whyNotStarted: error => cannotRun(command[0]!, error, 'ottla chaos run'),
    })
  return { word, survivors, launcher, lines, start, side: new SideCommands(launcher, variables) }
}

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'ottla-launcher-'))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return path
}

describe.skipIf(process.platform !== 'linux')('on Linux, where /proc shows what is left', () => {
  test('pause, resume and kill reach all children, also those that have left the session', async () => {
    const { word, survivors, start } = launched()
    const running = start('sh', '-c', family(word))
    await expect.poll(() => sleepers(survivors()).length).toBe(4)
    const paused = () => sleepers(survivors()).filter(({ isPaused }) => isPaused).length
    running.pause()
    await expect.poll(paused).toBe(4)
    running.resume()
    await expect.poll(paused).toBe(0)
    running.pause()
    running.kill()
    expect(await running.ended).toEqual({ code: null, signal: 'SIGKILL' })
    expect(survivors()).toEqual([])
  })

  test('the end of one copy leaves the other alone', async () => {
    const { word, survivors, start } = launched()
    const [first] = [start('sh', '-c', family(word)), start('sh', '-c', family(word))]
    await expect.poll(() => sleepers(survivors()).length).toBe(8)
    first.kill()
    await first.ended
    expect(sleepers(survivors()).map(({ isPaused }) => isPaused)).toEqual([false, false, false, false])
  })

  test('a command that ends takes its children with it', async () => {
    const { survivors, start } = launched()
    expect(await start('sh', '-c', 'sleep 600 & exit 3').ended).toEqual({ code: 3, signal: null })
    expect(survivors()).toEqual([])
  })

  const GRACEFUL = `let count = 0
    process.on('SIGTERM', () => count++ === 0 && setTimeout(() => process.exit(console.log('signals', count)), 500))
    setInterval(() => {}, 1000)
    console.log('ready')`

  test.each([
    ['alone', (path: string) => [process.execPath, join(path, 'app.js')]],
    ['in a shell that does not pass signals on', (path: string) => ['sh', '-c', `'${process.execPath}' ${path}/app.js; echo never`]],
    ['under npm, which passes them on', (path: string) => ['npm', '--prefix', path, '--silent', 'start']],
  ])('a program %s gets SIGTERM once, and the time to finish', { timeout: 120_000 }, async (_, command) => {
    const { lines, start, survivors } = launched()
    const path = folder()
    writeFileSync(join(path, 'app.js'), GRACEFUL)
    writeFileSync(join(path, 'package.json'), '{"scripts": {"start": "exec node app.js"}}')
    const running = start(...command(path))
    await expect.poll(() => lines, { timeout: 90_000 }).toEqual(['ready'])
    running.stop()
    await running.ended
    expect({ lines, left: survivors() }).toEqual({ lines: ['ready', 'signals 1'], left: [] })
  })

  test('a program that ignores SIGTERM can still be killed', async () => {
    const { lines, start, survivors } = launched()
    const running = start('sh', '-c', "trap '' TERM; echo ready; sleep 600")
    await expect.poll(() => lines).toEqual(['ready'])
    running.stop()
    running.kill()
    expect(await running.ended).toEqual({ code: null, signal: 'SIGKILL' })
    expect(survivors()).toEqual([])
  })

  test('output comes in harmless lines, also through /dev/stdout and without a last line break', async () => {
    const { lines, start } = launched()
    await start('sh', '-c', String.raw`printf '\033[31mred\033[0m\r\n\na\bb\n' > /dev/stdout; printf 'last'`).ended
    expect(lines).toEqual(['red', String.raw`a\u0008b`, 'last'])
  })

  test('a command that cannot be started ends, and its output says why', async () => {
    const { lines, start } = launched()
    expect(await start('./no-such-program').ended).toEqual({ code: 127, signal: null })
    expect(lines).toEqual([expect.stringContaining('cannot run ./no-such-program: there is no such file')])
  })

  test('a server that --reset starts lives until the end of the run', async () => {
    const { side, launcher, survivors } = launched()
    await side.prepare('reset', 'sleep 600 &')
    await expect.poll(() => sleepers(survivors()).length).toBe(1)
    await launcher.close()
    expect(survivors()).toEqual([])
  })

  test('--feed gets the id and the JSON; an input is accepted only with exit code 0, and in time', { timeout: 120_000 }, async () => {
    const { side, survivors } = launched()
    const feed = (line: string) => side.feed(line, { id: 'A-1', json: '{"id":"A-1"}', key: null, headers: [] })
    expect(await feed('echo refused >&2; exit 22')).toBe(false)
    expect(side.failures.get('feed')).toBe('the command of --feed has exited with code 22: refused')
    expect(await feed('sleep 600; true')).toBe(false)
    expect(side.failures.get('feed')).toBe('the command of --feed has not exited within 10 s')
    expect(survivors()).toEqual([])
    expect(await feed('grep -q "$OTTLA_ID"')).toBe(true)
    expect(side.failures.size).toBe(0)
    await expect(feed('no-such-command')).rejects.toThrow(/--feed has exited with code 127: .*no-such-command/)
  })

  test('a check that fails finds nothing at first, keeps its result while the program is down, and else is repeated', async () => {
    const { side } = launched()
    const file = join(folder(), 'ids')
    const check = (isUp: boolean) => side.check(`cat ${file}`, () => isUp)
    expect(await check(true)).toEqual([])
    writeFileSync(file, '1\n')
    expect(await check(true)).toEqual(['1'])
    rmSync(file)
    expect(await check(false)).toEqual(['1'])
    expect(await side.check(`cat ${file} || { echo 2 > ${file}; false; }`, () => true)).toEqual(['2'])
  })
})
