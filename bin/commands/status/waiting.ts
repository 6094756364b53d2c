// Messages about a cluster without a controller.
import type { WaitingNode } from '../../../src/index/command-line/waiting-nodes.ts'

const WAY_OUT = 'If most voters are lost for good, this shows the way out: ottla quorum recover --data DIR, on the node that is left.'

export const WITHOUT_MAJORITY =
  'Without a majority of the voters nothing can be written or changed. Start the voters that are down.\n' +
  '  Do not restart the nodes that still run: they serve reads where they lead, and after a restart they serve nothing.\n' +
  `  ${WAY_OUT}`

export function waitingText({ address, reason }: WaitingNode): string {
  return `${address} runs, but does not serve: ${reason}.`
}

/** The explanation for a command that reaches no broker. */
export function noneServes(nodes: readonly WaitingNode[]): string {
  return [...nodes.map(waitingText), `Start the other voters. ${WAY_OUT}`].join('\n')
}
