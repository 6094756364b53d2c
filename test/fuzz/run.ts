// npm run sim: runs seeds of the simulation (fuzz/main.ts) in as many processes as --jobs says.
// With --minutes M it starts where the ledger ends and stops after that time.
// --ledger adds the run to the ledger, and --table prints the ledger as a table.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { add, type Sum, summary } from '../../fuzz/summary.ts'
import { built } from '../system/compat/root.ts'
import { nextSeed, readLedger, runOf, table, writeLedger } from './ledger.ts'

interface Share {
  readonly sum: Sum
  readonly failed: readonly number[]
  /** First seed that this process did not reach. */
  readonly next: number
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
  const isKept = words.includes('--ledger')
  if (isKept) words.splice(words.indexOf('--ledger'), 1)
  if (isKept && !words.includes('--minutes'))
    throw new Error('--ledger goes with --minutes: it keeps runs that go on where the last one ended')
  const unkept = words.find(word => word === '--limping' || word === '--liveness')
  if (isKept && unkept !== undefined) throw new Error(`--ledger keeps no runs with ${unkept}`)
  const story = words.includes('--cluster') ? 'a cluster' : 'a broker'
  const only = words.includes('--transactions') ? ({ only: 'transactions' } as const) : {}
  const from = nextSeed(readLedger(), story)
  if (words.includes('--minutes')) words.push('--seeds', `${from}..${Number.MAX_SAFE_INTEGER}`)

  const startedAt = performance.now()
  const total: Sum = {}
  const failures: number[] = []
  let next = Number.POSITIVE_INFINITY
  let ended = 0
  const codes = await Promise.all(
    Array.from({ length: jobs }, (_, index) =>
      run([...words, '--share', `${index}/${jobs}`], share => {
        ended++
        add(total, share.sum)
        failures.push(...share.failed)
        next = Math.min(next, share.next)
      }),
    ),
  )
  failures.sort((a, b) => a - b)
  process.stdout.write(`${summary(total, (performance.now() - startedAt) / 1000, failures)}\n`)
  // Other runs may have changed the ledger in the meantime. If a process died, it is not known which seeds it ran, so nothing is written.
  if (isKept && ended === jobs) writeLedger([...readLedger(), runOf(total, { story, from, to: next - 1, ...only, failures })])
  return codes.every(code => code === 0) ? 0 : 1
}

const words = process.argv.slice(2)
if (words.includes('--table')) process.stdout.write(`${table(readLedger())}\n`)
else process.exitCode = await main(words)
