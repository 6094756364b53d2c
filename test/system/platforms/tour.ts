// The tour that each platform plays: a few commands in a project that has installed the packed package.
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../build/root.ts'
import { run } from '../../harness/process.ts'
import { outputOf } from './downloads.ts'
import type { Platform, Runtime } from './platforms.ts'

export interface Step {
  /** The heading of its column on the page. */
  readonly title: string
  /** The step must also pass under an emulator. */
  readonly isBasic?: true
  command(runtime: Runtime, platform: Platform): readonly string[]
  /** The command must print this, and exit with 0. */
  readonly prints: RegExp
}

/** This limit only ends a step that hangs. */
const LIMIT_SECONDS = 240
const ROUND_TRIP = 'node_modules/ottla/examples/round-trip.mjs'
const script = ({ program, run = [] }: Runtime, line: string) => [program, ...run, ...line.trim().split(' ')]
const ottla = (runtime: Runtime, line: string) => script(runtime, `node_modules/ottla/dist/bin/ottla.js ${line}`)

export const STEPS: readonly Step[] = [
  { title: 'disk', isBasic: true, command: runtime => script(runtime, ROUND_TRIP), prints: /all 5 records came back/ },
  {
    title: 'codecs',
    isBasic: true,
    command: (runtime, { slower = '' }) => script(runtime, `codecs.mjs 2 ${slower}`),
    prints: /round 2 came back/,
  },
  { title: 'failover', command: runtime => script(runtime, 'failover.mjs'), prints: /round 2 came back/ },
  { title: 'fixture', command: ({ program, test = ['--test'] }) => [program, ...test, 'fixture.test.mjs'], prints: /the record came back/ },
  { title: 'run', command: runtime => [...ottla(runtime, 'run --'), ...script(runtime, 'in-run.mjs')], prints: /round 1 came back/ },
  {
    title: 'chaos',
    command: runtime => [
      ...ottla(runtime, 'chaos run --in orders --out invoices --only kill-while-writing --'),
      ...script(runtime, 'billing.mjs'),
    ],
    prints: /ok +killed while/,
  },
]

/** @param o.packed  the path of the package's file */
export async function createProject(project: string, o: { readonly packed: string; readonly platform: Platform }): Promise<void> {
  cpSync(join(ROOT, 'test/system/platforms/project'), project, { recursive: true })
  writeFileSync(join(project, 'package.json'), '{ "private": true }')
  const options = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund', ...(o.platform.npm ?? [])]
  await outputOf(project, 'npm', 'install', ...options, o.packed, '@types/node@26')
  cpSync(join(ROOT, 'examples/round-trip.mjs'), join(project, ROUND_TRIP))
  await outputOf(project, process.execPath, 'codecs.mjs', '1')
}

/** @returns the exit code, which is 124 after the time limit, and all output */
export async function runOn({ enter = [] }: Runtime, command: readonly string[], project: string) {
  const env = { NO_COLOR: '1', DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1', XDG_CACHE_HOME: join(project, 'cache') }
  // `timeout` also ends the command's children.
  const args = ['--kill-after=10', String(LIMIT_SECONDS), ...enter, ...command]
  const { code, stdout, stderr } = await run('timeout', args, { cwd: project, env, timeoutMs: 600_000, expect: 'any' })
  return { code, output: stdout + stderr }
}
