// A rolling upgrade from the last release to this build, and back, under load. `npm run prove -- --only upgrade` runs it.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../build/root.ts'
import { Kafka } from '../../../src/index.ts'
import { CLI } from '../../harness/broker.ts'
import { cacheDirectory } from '../../harness/install.ts'
import { run } from '../../harness/process.ts'
import { BASE_PORT, pause, type Trial, underLoad } from '../chaos/trial.ts'
import { CLUSTER, comeAndGo, transact } from './workloads.ts'

/** The commit of 0.5.0. */
const LAST_RELEASE = '7f3b3ba1'
/** Time for which each mixture of releases works. */
const MIXED_MS = 5000

const oldCli = buildRelease()
/** It names the build too, because this build has the number of the last release until the next one is made. */
const oldVersion = execFileSync(process.execPath, [oldCli, '--version'], { encoding: 'utf8' }).trim()
const { failures, refusals, verdicts } = await underLoad({ ...CLUSTER, cli: oldCli, loopbackPort: BASE_PORT + 200 }, async trial => {
  await trial.acksSince(Date.now(), 'before the upgrade')
  let isOver = false
  const load = { kafka: new Kafka({ bootstrapServers: trial.nodes.bootstrap }), isOver: () => isOver }
  const [, ...counts] = await Promise.all([roll(trial).finally(() => (isOver = true)), transact(load), comeAndGo(load)])
  await load.kafka.close()
  console.log(counts.join(', '))
})
const acked = [...verdicts.values()].reduce((sum, verdict) => sum + verdict.acked, 0)
console.log([...failures, ...refusals, `${acked} acknowledged records`].join('\n'))
process.exit(failures.length + refusals.length === 0 ? 0 : 1)

/** There and back with controlled shutdowns, and again with kills. */
async function roll(trial: Trial): Promise<void> {
  const { nodes } = trial
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    for (const cli of [CLI, oldCli]) {
      nodes.cli = cli
      for (const id of nodes.ids) {
        await nodes.end(id, signal)
        nodes.start(id)
        await pause(MIXED_MS)
        await trial.whole()
        await trial.acksSince(Date.now(), `after the restart of node ${id}`)
        console.log(`restarted node ${id} after ${signal}, with ${cli}`)
      }
      const status = String((await run(process.execPath, [CLI, 'cluster', 'status', '-b', nodes.bootstrap])).stdout)
      assert.equal(status.includes(oldVersion), cli === oldCli, status)
    }
  }
}

/** @returns its command line */
function buildRelease(): string {
  const folder = join(cacheDirectory(), `ottla-${LAST_RELEASE}`)
  mkdirSync(folder, { recursive: true })
  const script = `git -C "$1" archive ${LAST_RELEASE} | tar -x && npm ci --no-audit --no-fund && touch built`
  if (!existsSync(join(folder, 'built'))) execFileSync('sh', ['-c', script, 'sh', ROOT], { cwd: folder, stdio: 'inherit' })
  return join(folder, 'dist/bin/ottla.js')
}
