// npm run prove -- platforms: each platform plays the tour, and gets its row on the page "Supported systems".
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command, Option } from 'commander'
import { reportCounts } from '../../../build/counts.ts'
import { filled, markdown } from '../../../build/generated-blocks.ts'
import { ROOT } from '../../../build/root.ts'
import { outputOf } from './downloads.ts'
import { PLATFORMS, type Platform } from './platforms.ts'
import { createProject, runOn, STEPS } from './tour.ts'

const PAGE = 'docs/reference/systems.md'
const NOT_RUN = ['', ...STEPS.map(() => 'not run')]

const { only = Object.keys(PLATFORMS) } = new Command('npm run prove -- platforms')
  .addOption(new Option('--only <platform...>', 'play these, and keep the other rows of the page').choices(Object.keys(PLATFORMS)))
  .parse()
  .opts<{ only?: string[] }>()

const work = mkdtempSync(join(tmpdir(), 'ottla-platforms-'))
try {
  const packed = join(work, await outputOf(ROOT, 'npm', 'pack', '--silent', '--ignore-scripts', '--pack-destination', work))
  for (const name of only) {
    const platform = PLATFORMS[name]!
    const cells = await play(platform, { project: join(work, `on ${name}`), packed }).catch((error: Error) => {
      console.log(`${platform.title}: not run: ${error.message}`)
      reportCounts({ skipped: 1 })
      process.exitCode = 1
      return NOT_RUN
    })
    writeRow(platform, cells)
  }
} finally {
  rmSync(work, { recursive: true, force: true, maxRetries: 5 })
}

/** @returns the version of the runtime, and the outcome of each step */
async function play(platform: Platform, { project, packed }: { project: string; packed: string }): Promise<string[]> {
  await createProject(project, { packed, platform })
  const runtime = await platform.prepare(project)
  const started = await runOn(runtime, [runtime.program, '--version'], project)
  const version = /\d+\.\d+\.\d+/.exec(started.output)?.[0]
  if (started.code !== 0 || version === undefined) throw new Error(`exit code ${started.code}: ${started.output}`)

  const cells = [version]
  for (const step of STEPS) {
    if (platform.emulator === 'qemu' && !step.isBasic) {
      cells.push('not run')
      continue
    }
    const beganMs = performance.now()
    const { code, output } = await runOn(runtime, step.command(runtime, platform), project)
    const outcome = code === 0 && step.prints.test(output) ? 'passed' : 'failed'
    console.log(`${platform.title}, ${step.title}: ${outcome} after ${Math.round((performance.now() - beganMs) / 1000)} s`)
    cells.push(outcome)
    if (outcome === 'passed') reportCounts({ steps: 1 })
    else console.log(`exit code ${code}\n${output.slice(-3000)}`.replace(/^/gm, '    '))
    if (outcome === 'failed' && (step.isBasic || !platform.emulator)) process.exitCode = 1
  }
  reportCounts({ systems: 1 })
  return cells
}

function writeRow(played: Platform, cells: readonly string[]): void {
  const lines = readFileSync(join(ROOT, PAGE), 'utf8').split('\n')
  const before = lines.map(line => line.slice(2, -2).split(' | '))
  const rows = Object.values(PLATFORMS).map(({ title }) =>
    title === played.title ? [title, ...cells] : (before.find(([first]) => first === title) ?? [title, ...NOT_RUN]),
  )
  const headings = ['system', 'version', ...STEPS.map(({ title }) => title)]
  const [, text] = filled(PAGE, 'npm run prove', { systems: markdown([headings, ...rows], headings.map(() => '---').join('|')) })
  writeFileSync(join(ROOT, PAGE), text)
}
