// The program under test as real processes, with its input and result.

import { Launcher } from '../../../src/index/command-line/processes.ts'
import {
  idNumbers,
  KafkaTraffic,
  type OpenSubject,
  type ProgramProcess,
  quietEnv,
  startOwnRegistry,
  variablesFor,
} from '../../../src/index/command-line/program-run.ts'
import { cannotRun } from '../run/given-command.ts'
import { programOf } from '../run/program.ts'
import type { ProgramPlan } from './program-plan.ts'
import { SideCommands } from './side-commands.ts'

export interface RealSubject {
  readonly open: OpenSubject
  /** The failures of --feed and --check in the newest experiment, if they have never succeeded there. */
  sideFailures(): readonly string[]
  /** Resolves when all processes have ended. */
  close(): Promise<void>
}

export async function realSubject({ command, options, settings, sample, schema, registry: address }: ProgramPlan): Promise<RealSubject> {
  const env = quietEnv()
  const registry = address && (await startOwnRegistry(address))
  const encode = await schema?.register(registry!.ask, settings.in)
  const plan = { sample, nextNumber: idNumbers(env.random), out: settings.out, ordered: settings.ordered, encode }
  const launcher = new Launcher(process.argv[1]!)
  const variablesOf = (bootstrapServers: string) => ({
    // Python keeps the output for a pipe in a buffer, which a kill would lose.
    PYTHONUNBUFFERED: '1',
    ...process.env,
    // Inside `ottla run`, it would lead to another cluster.
    OTTLA_CONTROL: undefined,
    ...variablesFor({ bootstrapServers, schemaRegistry: registry?.url }, options.env),
  })
  let newest: SideCommands | undefined

  const open: OpenSubject = async site => {
    const { reset, feed, check } = options
    const side = new SideCommands(launcher, variablesOf(site.bootstrapServers))
    newest = side
    if (reset !== undefined) await side.reset(reset)
    /** The processes that run, and are not paused. */
    const awake = new Set<ProgramProcess>()
    const traffic = await KafkaTraffic.open(env, site.bootstrapServers, plan, {
      feed: feed === undefined ? undefined : record => side.feed(feed, record),
      check: check === undefined ? undefined : () => side.check(check, () => awake.size >= settings.copies),
    })
    return {
      traffic,
      start(copy, onLine) {
        const variables = { ...variablesOf(site.copies[copy]!), OTTLA_COPY: String(copy + 1) }
        const started = launcher.start({
          program: programOf(command, variables),
          variables,
          mayLeaveProcesses: false,
          onLine,
          whyNotStarted: error => cannotRun(command[0]!, error, 'ottla chaos run'),
        })
        const running: ProgramProcess = {
          ended: started.ended,
          kill: () => started.kill(),
          stop: () => started.stop(),
          pause: () => awake.delete(running) && started.pause(),
          resume: () => awake.add(running) && started.resume(),
        }
        awake.add(running)
        void started.ended.then(() => awake.delete(running))
        return running
      },
      close() {
        side.close()
        return traffic.close()
      },
    }
  }
  return {
    open,
    sideFailures: () => [...(newest?.failures ?? [])].flatMap(([name, failure]) => (name === 'reset' ? [] : failure)),
    close: () => launcher.close(),
  }
}
