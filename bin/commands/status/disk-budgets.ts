// The disk budgets in a status: what they hold, what goes next, and which groups have lost records. Does no I/O.
import {
  causeText,
  type DiskBudgetReport,
  FULL_CAUSES,
  holderText,
  lostText,
  nextText,
  sizeText,
} from '../../../src/index/command-line/sizes.ts'
import { table } from '../output/table.ts'
import { visible } from '../output.ts'

export interface BudgetOfNode {
  readonly id: number
  /** Undefined if the node has none, or did not report it. */
  readonly diskBudget?: DiskBudgetReport | undefined
}

const HOLDERS_SHOWN = 3
const LOSSES_SHOWN = 10

/** The empty text if no node has a budget. */
export function budgetsText(nodes: readonly BudgetOfNode[]): string {
  const budgets = budgetsOf(nodes)
  if (budgets.length === 0) return ''
  const rows = budgets.map(budget => [
    String(budget.id),
    ...[budget.budgetBytes, budget.usedBytes, budget.readBytes, budget.unreadBytes, budget.keptBytes].map(sizeText),
    budget.policy,
    nextText(budget),
  ])
  const holders = budgets.map(({ id, holders: all }) =>
    all.length === 0 ? '' : `Unread on node ${id}: ${visible(all.slice(0, HOLDERS_SHOWN).map(holderText).join('; '))}\n`,
  )
  return `\n${table(['NODE', 'DISK BUDGET', 'USED', 'READ', 'UNREAD', 'COMPACTED', 'WHEN FULL', 'GOES NEXT'], rows)}${holders.join('')}`
}

export function budgetWarnings(nodes: readonly BudgetOfNode[]): string[] {
  const budgets = budgetsOf(nodes)
  const refusing = budgets.flatMap(({ id, full, fullAt }) => {
    if (full === null) return []
    const [cause, advice] = [causeText({ full, fullAt }), FULL_CAUSES[full]?.advice ?? '']
    return `The disk budget of node ${id} is used up: ${cause}. Writes to partitions with a replica there are refused.\n  ${advice}`
  })
  // Each replica reports the same loss.
  const losses = new Map(budgets.flatMap(({ losses: all }) => all.map(loss => [`${loss.topic}-${loss.partition} ${loss.groupId}`, loss])))
  const lost = [...losses.values()]
    .slice(0, LOSSES_SHOWN)
    .map(loss => `Group ${visible(loss.groupId)} has lost records: ${lostText(loss)}.`)
  if (losses.size > LOSSES_SHOWN) lost.push('For the other groups and partitions: ottla group lag')
  return lost.length === 0 ? refusing : [...refusing, lost.join('\n')]
}

/** The node whose budget limits a topic; undefined if none of its replicas is on a node with a budget. */
export function smallestBudget(
  nodes: readonly BudgetOfNode[],
  replicas: readonly number[],
): { nodeId: number; budgetBytes: number } | undefined {
  const [smallest] = budgetsOf(nodes)
    .filter(({ id }) => replicas.includes(id))
    .sort((a, b) => a.budgetBytes - b.budgetBytes)
  return smallest && { nodeId: smallest.id, budgetBytes: smallest.budgetBytes }
}

function budgetsOf(nodes: readonly BudgetOfNode[]): (DiskBudgetReport & { readonly id: number })[] {
  return nodes.flatMap(({ id, diskBudget }) => (diskBudget === undefined ? [] : [{ id, ...diskBudget }]))
}
