// `ottla node …`: controls single nodes of a cluster that `ottla start -n` runs on this machine, or of one with a control API.

import { resolve } from 'node:path'
import type { Command } from 'commander'
import { readClusterFile } from '../../src/products/local-cluster/cluster-file.ts'
import { type Action, askParent, type ControlNode } from '../../src/products/local-cluster/control.ts'
import { FAILED, UsageError, whole } from './terminal/failure.ts'
import { print, printJson } from './terminal/output.ts'
import { table } from './terminal/table.ts'

interface NodeOptions {
  readonly data: string
  /** Address of a control API. */
  readonly control?: string | undefined
  readonly json?: true
}

export async function act(action: Exclude<Action, 'list'>, texts: readonly string[], command: Command): Promise<void> {
  const options = optionsOf(command)
  const ids = [...new Set(texts.map(text => whole('ID', text, 0)))]
  for (const node of await ask(action, ids, options)) {
    if (options.json) await printJson({ event: action, ...node })
    else await print(`${outcomeText(action, node)}\n`)
    const hasFailed = action === 'stop' ? node.state !== 'stopped' : action === 'start' && !isUp(node)
    if (hasFailed) process.exitCode = FAILED
  }
}

export async function list(command: Command): Promise<void> {
  const options = optionsOf(command)
  const nodes = await ask('list', [], options)
  if (options.json) for (const node of nodes) await printJson(node)
  else
    await print(
      table(
        ['NODE', 'STATE', 'PID', 'PORT'],
        nodes.map(({ id, state, pid, port }) => [String(id), state, String(pid ?? ''), String(port)]),
      ),
    )
}

/** A typed --data counts more than OTTLA_CONTROL. */
function optionsOf(command: Command): NodeOptions {
  const options = command.opts<NodeOptions>()
  const isLocal = command.getOptionValueSource('data') === 'cli' && command.getOptionValueSource('control') !== 'cli'
  return isLocal || options.control?.trim() === '' ? { ...options, control: undefined } : options
}

async function ask(action: Action, nodes: readonly number[], options: NodeOptions): Promise<readonly ControlNode[]> {
  if (options.control !== undefined) return (await import('./connection/control-api.ts')).askControl(options.control, { action, nodes })
  const directory = resolve(options.data)
  const file = readClusterFile(directory)
  if (file === undefined)
    throw new UsageError(`there is no cluster in ${directory}. To start one: ottla start -n 3. To use another directory: --data DIR`)
  const answer = file.running === undefined ? undefined : await askParent(file.running, { action, nodes })
  if (answer === undefined)
    throw new Error(`the cluster in ${directory} is not running. To start it: ottla start -n ${file.nodes.length} --data ${options.data}`)
  if ('error' in answer) throw new Error(answer.error)
  return answer.nodes
}

/** The nodes behind a control API have no process of their own. */
function isUp({ pid, state }: ControlNode): boolean {
  return pid !== null || state === 'running' || state === 'starting'
}

function outcomeText(action: Action, node: ControlNode): string {
  const { id, port, state } = node
  const pid = node.pid === null ? '' : ` (pid ${node.pid})`
  switch (action) {
    case 'kill':
      return `Killed node ${id}. Start it again: ottla node start ${id}`
    case 'stop':
      return state === 'stopped' ? `Stopped node ${id}.` : `Node ${id} did not shut down cleanly (${state}): its log says why.`
    case 'pause':
      return `Paused node ${id}${pid}. Resume it: ottla node resume ${id}`
    case 'resume':
      return `Node ${id} is running again${pid}.`
    default:
      if (state === 'running') return `Node ${id} is ready at 127.0.0.1:${port}${pid}.`
      return !isUp(node)
        ? `Node ${id} did not start (${state}): its log says why.`
        : `Node ${id} is running${pid}, but is not serving clients yet. Perhaps too few of the other nodes are up: ottla node list`
  }
}
