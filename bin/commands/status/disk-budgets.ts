// The disk budgets in a status: what they hold, and what goes next. Does no I/O.
import { holderText, nextText } from '../../../src/limits/disk-budget-text.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import type { NodeStatus } from '../../../src/products/operations/state/status.ts'
import { visible } from '../../../src/util/quote.ts'
import { table } from '../terminal/table.ts'

const HOLDERS_SHOWN = 3

/** The empty text if no node has a budget. */
export function budgetsText(nodes: readonly Pick<NodeStatus, 'id' | 'diskBudget'>[]): string {
  const budgets = nodes.flatMap(({ id, diskBudget }) => (diskBudget === undefined ? [] : [{ id, ...diskBudget }]))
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
