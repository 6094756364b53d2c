// The figures that the pages are made from. A file in results/ has the newest values of each row, by the run that measured them.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../build/root.ts'
import { type Figure, figuresOf, type Origin, type Values } from './results.ts'

/** `manual` has the rows of the manual. `all` has the rows of cells that ran in full. */
export type Page = 'manual' | 'all'

interface Run extends Origin {
  readonly values: Readonly<Record<string, Values>>
}

const fileOf = (page: Page): string => join(ROOT, 'bench', 'results', `${page}.json`)
const runsOf = (page: Page): Run[] => JSON.parse(readFileSync(fileOf(page), 'utf8')) as Run[]

export function savedFigures(page: Page): Figure[] {
  const rows = runsOf(page).flatMap(({ values, ...origin }) =>
    Object.entries(values).map(([id, of]) => [id, { values: of, origin }] as const),
  )
  return figuresOf(new Map(rows))
}

/** Adds the saved values of the peers that took no part. */
export function withSavedPeers(page: Page, figures: readonly Figure[]): Figure[] {
  const saved = new Map(savedFigures(page).map(({ row, values }) => [row.id, values]))
  return figuresOf(new Map(figures.map(({ row, values, origin }) => [row.id, { values: { ...saved.get(row.id), ...values }, origin }])))
}

/** Replaces the saved values of these rows. */
export function save(page: Page, figures: readonly Figure[]): void {
  if (figures.length === 0) return
  const newest = new Map([...savedFigures(page), ...figures].map(figure => [figure.row.id, figure]))
  const runs = new Map<string, Origin & { values: Record<string, Values> }>()
  for (const { row, values, origin } of newest.values()) {
    if (!runs.has(origin.when)) runs.set(origin.when, { ...origin, values: {} })
    runs.get(origin.when)!.values[row.id] = values
  }
  // A line for each list of values.
  const text = JSON.stringify([...runs.values()], null, 2).replace(/\[[\s\d.,e+-]+\]/g, list => list.replace(/\s/g, ''))
  writeFileSync(fileOf(page), `${text}\n`)
}
