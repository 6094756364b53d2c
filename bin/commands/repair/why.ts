// `ottla why`: says why a group stands still. The first sentence names the cause.
import { type Cause, explainGroup, nearestName, type Repair, withClient } from '../../../src/index/command-line/consumers.ts'
import { visible } from '../../../src/util/quote.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { pasted, print, printJson, remark } from '../terminal/output.ts'
import { durationOption } from '../typed/quantity.ts'

export async function why(groupId: string, options: ClientOptions & { readonly watch: string }): Promise<void> {
  const watchMs = durationOption('--watch', options.watch)
  const onWatching = () => remark(`Watching ${visible(groupId)} for at most ${options.watch} …\n`)
  const found = await withKafka(options, (_kafka, _admin, connection) =>
    withClient(connection, (env, kafka) => explainGroup(env, kafka, { groupId, watchMs, onWatching })),
  )
  if (found.group === undefined) {
    if (found.problem !== null) throw new Error(`cannot inspect group ${visible(groupId)}. ${found.problem.sentence}`)
    const meant = nearestName(groupId, found.groupIds)
    const advice = meant === undefined ? 'To list the groups: ottla group list' : `Did you mean ${visible(meant)}?`
    throw new Error(`there is no group ${visible(groupId)}, or this user may not describe it. ${advice}`)
  }
  const { lags: _curve, ...group } = found.group
  if (group.problem !== null) throw new Error(`cannot inspect group ${visible(groupId)}. ${group.problem.sentence}`)
  if (options.json) await printJson({ cause: group.causes[0]?.kind ?? null, ...group })
  else if (group.causes[0]?.sentence !== group.sentence) await print(`${group.sentence}\n`)
  else await print(group.causes.map(cause => textOf(cause, options)).join('\n'))
}

function textOf({ severity, sentence, evidence, repairs }: Cause, options: ClientOptions): string {
  const steps = repairs.flatMap(repair => [
    `  ${repair.sentence}`,
    ...(repair.command === null ? [] : [`    ${commandOf(repair, options)}`]),
  ])
  return `${[sentence, ...evidence.map(line => `  ${line}`), '', severity === 'ok' ? 'If that is not expected:' : 'To fix it:', ...steps].join('\n')}\n`
}

/** A line for a shell, for the same cluster. A login is left out, because it has a secret. */
function commandOf({ command, action }: Repair, { bootstrapServer, tlsCa, commandConfig }: ClientOptions): string {
  const connection = Object.entries({ '-b': bootstrapServer, '--tls-ca': tlsCa, '--command-config': commandConfig })
  const options = connection.flatMap(([name, value]) => (value === undefined ? [] : [name, value]))
  return ['ottla', ...command!, ...options, ...(action?.type === 'move-offset' ? ['--execute'] : [])].map(pasted).join(' ')
}
