// npm run sim: runs seeds of the simulation (fuzz/main.ts) in as many processes as --jobs says.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { built } from '../../build/root.ts'
import { add, type Sum, summary } from '../../fuzz/summary.ts'

interface Share {
  readonly sum: Sum
  readonly failed: readonly number[]
}

/** @returns the exit code. The summary goes to `onShare`, and all other lines are printed */
function run(args: readonly string[], onShare: (share: Share) => void): Promise<number> {
  const child = spawn(process.execPath, [built('fuzz/main.js'), ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = new Promise<number>(resolve => child.on('close', code => resolve(code ?? -1)))
  createInterface({ input: child.stdout }).on('line', line => {
    if (line.startsWith('share {')) onShare(JSON.parse(line.slice('share '.length)) as Share)
    else process.stdout.write(`${line}\n`)
  })
  return exit
}

async function main(words: string[]): Promise<number> {
  const at = words.indexOf('--jobs')
  const jobs = at < 0 ? 1 : Number(words.splice(at, 2)[1])
  if (!Number.isInteger(jobs) || jobs < 1) throw new Error('--jobs takes a number of processes')

  const startedAt = performance.now()
  const total: Sum = {}
  const failures: number[] = []
  const codes = await Promise.all(
    Array.from({ length: jobs }, (_, index) =>
      run([...words, '--share', `${index}/${jobs}`], share => {
        add(total, share.sum)
        failures.push(...share.failed)
      }),
    ),
  )
  failures.sort((a, b) => a - b)
  process.stdout.write(`${summary(total, (performance.now() - startedAt) / 1000, failures)}\n`)
  return codes.every(code => code === 0) ? 0 : 1
}

process.exitCode = await main(process.argv.slice(2))
