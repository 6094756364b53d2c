// `ottla chaos run` without a command: reads its options, starts a cluster of real processes for the run, and prints the result.
import { writeFileSync } from 'node:fs'
import { holdProcess } from '../../../src/env/real/hold.ts'
import { realNetworkEnv } from '../../../src/env/real/network-env.ts'
import { picture } from '../../../src/products/chaos/cluster-run/picture.ts'
import { reportLines } from '../../../src/products/chaos/cluster-run/record.ts'
import { recordingOf } from '../../../src/products/chaos/cluster-run/recording.ts'
import { ClusterRun } from '../../../src/products/chaos/cluster-run/run.ts'
import { chaosSchedule, layoutFor } from '../../../src/products/chaos/cluster-run/schedule.ts'
import { removeTraces, type Traces } from '../../../src/products/chaos/cluster-run/traces.ts'
import { recordingPage } from '../../../src/products/chaos/report/recording-page.ts'
import { ChildCluster } from '../../../src/products/local-cluster/child-cluster.ts'
import { FAULTS, type Fault, wordIn } from '../../../src/products/testing/faults/table.ts'
import { withKafka } from '../connection/connection.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { print, printJson, remark } from '../terminal/output.ts'
import { refuseUnwritable } from './result-file.ts'

/** The exit code of a run that has tested nothing, as with a command. */
const UNDECIDED = 5

export interface ChaosOptions {
  readonly nodes: string
  readonly seed?: string
  readonly duration: string
  readonly faults: string
  readonly against?: string
  readonly report?: string
  readonly json?: true
  readonly transactions?: true
}

export async function run(options: ChaosOptions): Promise<void> {
  const nodes = whole('--nodes', options.nodes, 3, 9)
  const seed = options.seed === undefined ? Date.now() % 1_000_000 : whole('--seed', options.seed, 0, 2 ** 32 - 1)
  const durationMs = 1000 * whole('--duration', options.duration.replace(/s$/, ''), 1, 86_400)
  const faults = options.faults.split(',').map(faultOf)
  const schedule = options.against === undefined ? chaosSchedule(seed, { nodes, durationMs, faults }) : []
  if (options.report !== undefined) refuseUnwritable('--report', options.report)
  const layout = options.against === undefined ? layoutFor(faults, nodes) : undefined
  const cluster = layout && (await ChildCluster.start(nodes, layout))
  const interrupted = new Promise<never>((_, reject) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => reject(new Error('interrupted: nothing was checked')))
  })
  // Each use below handles it, but a signal may come before the first one.
  interrupted.catch(() => {})
  const env = realNetworkEnv()
  const release = holdProcess()
  const plan = { command: commandOf(options, seed), nodes, durationMs, schedule, cluster, hasTransactions: options.transactions === true }
  let played: ClusterRun | undefined
  try {
    const done = withKafka({ bootstrapServer: options.against ?? cluster!.bootstrap }, kafka => {
      played = new ClusterRun(env, kafka, {
        ...plan,
        controller: layout?.controller,
        interrupted: interrupted.catch(() => {}),
        onProgress: words => remark(`${words} …\n`),
      })
      return played.play()
    })
    // After an interruption, the clients leave another cluster in order. The nodes of an own one may be gone already.
    if (cluster === undefined) await done
    const record = await Promise.race([interrupted, done])
    if (options.json) await printJson({ seed, ...record, acks: undefined, leads: undefined, acked: record.acks.length })
    else await print(`${reportLines(record).join('\n')}\n`)
    if (record.anomalies.length > 0) process.exitCode = 1
    else if (record.undecided !== undefined) process.exitCode = UNDECIDED
    if (options.report !== undefined)
      writeFileSync(options.report, /\.html?$/i.test(options.report) ? recordingPage(recordingOf(record, played!.topic)) : picture(record))
    // Reported even if no client noticed, because the other nodes took over.
    if (cluster !== undefined && cluster.deaths.length > 0) throw new Error(cluster.deaths.join('\n'))
  } finally {
    if (played !== undefined && options.against !== undefined) await cleanUp(env, options.against, played.traces)
    release()
    await cluster?.close()
  }
}

/** A failure is only reported, because the result of the run still counts. */
async function cleanUp({ clock }: ReturnType<typeof realNetworkEnv>, bootstrapServer: string, traces: Traces): Promise<void> {
  await withKafka({ bootstrapServer }, (_, admin) => removeTraces(clock, admin, traces)).catch((error: Error) =>
    remark(`this run may have left topics (${traces.topics.join(', ')}) and groups (${traces.groups.join(', ')}): ${error.message}\n`),
  )
}

function commandOf({ nodes, duration, faults, against, transactions }: ChaosOptions, seed: number): string {
  const what = against === undefined ? `-n ${nodes} --seed ${seed} --faults ${faults}` : `--against ${against}`
  return `ottla chaos run ${what} --duration ${duration}${transactions ? ' --transactions' : ''}`
}

function faultOf(word: string): Fault {
  const fault = wordIn('chaos', word)
  if (fault === undefined) throw new UsageError(`--faults is '${word}': expected some of ${FAULTS.join(',')}`)
  return fault
}
