// Tables for a terminal. Cells may hold names that clients chose: control characters are shown, and wide characters count as two columns.
import stringWidth from 'fast-string-width'
import { visible } from '../../../src/util/quote.ts'
import { lineWidth } from './output.ts'

type Rows = readonly (readonly string[])[]

/** Matches cells with numbers: 12, -1, 1,234, 1.2 MB, 12 s ago. */
const NUMBER = /^(-?[\d.,]+( ?([kMGTP]?B|ms|s|min|h))?( ago)?)?$/

/** A column of text is cut down to this width before any column is left out. */
const LEAST_CUT_WIDTH = 16
const GAP = '  '

interface Column {
  readonly index: number
  readonly isNumbers: boolean
  width: number
}

/**
 * Formats a table. Columns of numbers are aligned to the right.
 * @param most  the width that it must fit; 0: any
 */
export function table(head: readonly string[], cells: Rows, most = lineWidth()): string {
  const rows = cells.map(row => head.map((_, column) => visible(row[column] ?? '')))
  const all = head.map((title, index) => ({
    index,
    isNumbers: rows.length > 0 && rows.every(row => NUMBER.test(row[index]!)),
    width: widthOf(rows, index, stringWidth(title)),
  }))
  const shown = most > 0 ? fitted(all, most) : all
  const aligned = (row: readonly string[], { index, isNumbers, width }: Column) => {
    const cell = cut(row[index]!, width)
    return isNumbers ? padding(cell, width) + cell : cell + padding(cell, width)
  }
  const lines = [head, ...rows].map(row => shown.map(column => aligned(row, column)).join(GAP))
  const hidden = head.filter((_, index) => !shown.some(column => column.index === index))
  if (hidden.length > 0) lines.push(`(A wider terminal also shows ${hidden.join(', ')}.)`)
  return lines.map(line => `${line.trimEnd()}\n`).join('')
}

/** Cuts the widest columns of text, and then leaves out the last ones. The first column names its row, so it is cut last. */
function fitted(all: readonly Column[], most: number): Column[] {
  const [first, ...others] = all.map(column => ({ ...column })) as [Column, ...Column[]]
  const excess = () => others.reduce((sum, { width }) => sum + GAP.length + width, first.width) - most
  const texts = others.filter(({ isNumbers }) => !isNumbers)
  while (excess() > 0) {
    const widest = texts.reduce((a, b) => (b.width > a.width ? b : a), texts[0] ?? first)
    if (widest === first || widest.width <= LEAST_CUT_WIDTH) break
    widest.width--
  }
  first.width -= Math.max(0, Math.min(excess(), first.width - Math.floor(most / 2)))
  if (excess() <= 0 || others.length === 0) return [first, ...others]
  const dropped = texts.at(-1) ?? others.at(-1)!
  return fitted(
    all.filter(({ index }) => index !== dropped.index),
    most,
  )
}

function cut(cell: string, width: number): string {
  if (stringWidth(cell) <= width) return cell
  const characters = [...cell].slice(0, width - 1)
  while (stringWidth(characters.join('')) >= width) characters.pop()
  return `${characters.join('')}…`
}

/** Aligns cells to the left, as Kafka's tools do. A column is at least as wide as `leastWidths` says; the last one has no width. */
export function columns(leastWidths: readonly number[], cells: Rows): string {
  const rows = cells.map(row => row.map(visible))
  const widths = leastWidths.map((least, column) => widthOf(rows, column, least))
  return rows.map(row => `${row.map((cell, column) => cell + padding(cell, widths[column] ?? 0)).join(' ')}\n`).join('')
}

function widthOf(rows: Rows, column: number, least: number): number {
  return rows.reduce((widest, row) => Math.max(widest, stringWidth(row[column] ?? '')), least)
}

function padding(cell: string, width: number): string {
  return ' '.repeat(Math.max(0, width - stringWidth(cell)))
}
