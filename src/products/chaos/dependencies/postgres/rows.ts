// Turns the rows of a scan into a state that two runs with the same input have in common. Pure.
// - A new row loses its generated keys, unless they hold the id of an input.
// - A foreign key to such a key shows the parent's natural key, or else only that it is set.
// - A row without an id belongs to the inputs of its parents. A seeded parent serves many inputs, and so does a parent in a table whose
//   rows change their ids, such as a customer with the last order. These pass nothing on.
import { fieldsOf } from '../../state/fields.ts'
import type { Fields, StateRow } from '../../state/state.ts'
import { tableStore } from '../dependency.ts'
import { type Column, type ForeignKey, isOfMigrations, type Table } from './catalog.ts'

/** The texts of a row, by column. */
export type Values = Readonly<Record<string, string | null>>

export interface WrittenRow {
  readonly values: Values
  /** The ids that the row itself holds. */
  readonly ids: readonly string[]
  /** The generated columns that hold no id. */
  readonly generated: readonly string[]
}

export interface TableContent {
  readonly table: Table
  /** The rows that the program has inserted or updated. */
  readonly written: readonly WrittenRow[]
  /** The seeded rows that it has updated or deleted, as they were. */
  readonly replaced: readonly Values[]
  /** See `SeededTable.identity`. */
  readonly identity: readonly string[]
}

/** The results of earlier scans. */
export interface History {
  /** By table and unique key. */
  readonly idsByRow: Map<string, string>
  /** The OIDs of the tables in which a row has changed its ids. */
  readonly shared: Set<string>
  /** A row is made again only if its parents give it other ids or keys. */
  readonly made: WeakMap<Values, { readonly inherited: string; readonly row: StateRow }>
}

interface LinkedRow extends WrittenRow {
  readonly table: Table
  readonly before: Values | undefined
  /** Only parents that are new rows. */
  readonly parents: { readonly key: ForeignKey; readonly row: LinkedRow }[]
}

/** Stands for a foreign key whose parent has no natural key. */
const SET = '(set)'
/** Foreign keys can form a cycle, or a chain through all rows of a table. */
const MOST_LEVELS = 6

export function valuesOf(columns: readonly Column[], json: string): Values {
  const texts: (string | null)[] = JSON.parse(json)
  return Object.fromEntries(columns.map(({ name }, i) => [name, texts[i] ?? null]))
}

/** No text of Postgres holds a zero. */
export const keyText = (values: Values, columns: readonly string[]): string => columns.map(name => values[name] ?? '\0-').join('\0,')

/** @param history  is brought up to date */
export function stateOf(contents: readonly TableContent[], history: History): StateRow[] {
  const matched = contents.map(matchSeeded)
  const rows = matched.flatMap(each => each.rows)
  linkParents(rows)
  const referenced = new Set(contents.flatMap(({ table }) => table.foreignKeys.map(({ parent }) => parent)))
  const parents = rows.filter(({ table }) => table.members.some(oid => referenced.has(oid)))
  // Own ids come first, because a parent that changes its ids would also change those of its children.
  for (const row of parents) if (row.ids.length > 0) noteIds(row, history)
  for (const row of parents) if (row.ids.length === 0) noteIds(row, history)
  const current = rows.map(row => {
    const ids = idsOf(row, history)
    const inherited = JSON.stringify([ids, row.parents.map(({ key }) => key.columns.map(name => steadyValueOf(row, name, 0)))])
    if (history.made.get(row.values)?.inherited !== inherited) history.made.set(row.values, { inherited, row: stateRowOf(row, ids) })
    return history.made.get(row.values)!.row
  })
  return current.concat(matched.flatMap(each => each.deleted))
}

function matchSeeded({ table, written, replaced, identity }: TableContent): { rows: LinkedRow[]; deleted: StateRow[] } {
  const unmatched = new Map<string, Values[]>()
  for (const values of replaced) {
    const key = keyText(values, identity)
    if (!unmatched.has(key)) unmatched.set(key, [])
    unmatched.get(key)!.push(values)
  }
  const rows = written
    .map(
      ({ values, ids, generated }): LinkedRow => ({
        values,
        ids,
        generated,
        table,
        before: unmatched.get(keyText(values, identity))?.pop(),
        parents: [],
      }),
    )
    .filter(({ values, before }) => before === undefined || table.columns.some(({ name }) => values[name] !== (before[name] ?? null)))
  if (isOfMigrations(table.bareName)) return { rows: rows.filter(({ ids }) => ids.length > 0), deleted: [] }
  const deleted = [...unmatched.values()].flat().map(values => {
    const fields = fieldsIn(table, values, table.primaryKey ?? [])
    return { place: tableStore(table.name), ids: [], fields, key: Object.keys(fields), before: fieldsIn(table, values) }
  })
  return { rows, deleted }
}

function linkParents(rows: readonly LinkedRow[]): void {
  const indexes = new Map<ForeignKey, Map<string, LinkedRow>>()
  const indexOf = ({ parent, parentColumns }: ForeignKey) => {
    const candidates = rows.filter(({ table, before }) => before === undefined && table.members.includes(parent))
    return new Map(candidates.map(row => [keyText(row.values, parentColumns), row]))
  }
  for (const { table, values, parents } of rows)
    for (const key of table.foreignKeys) {
      if (!indexes.has(key)) indexes.set(key, indexOf(key))
      const row = indexes.get(key)!.get(keyText(values, key.columns))
      if (row !== undefined && key.columns.every(name => values[name] !== null)) parents.push({ key, row })
    }
}

function noteIds(row: LinkedRow, history: History): void {
  const [key, ids] = [row.table.uniqueKeys[0], idsOf(row, history).toSorted().join()]
  if (key === undefined || ids === '') return
  const name = `${row.table.oid} ${keyText(row.values, key)}`
  if ((history.idsByRow.get(name) ?? ids) !== ids) history.shared.add(row.table.oid)
  history.idsByRow.set(name, ids)
}

function idsOf({ ids, parents }: LinkedRow, history: History, level = 0): readonly string[] {
  if (ids.length > 0 || level === MOST_LEVELS) return ids
  return [...new Set(parents.flatMap(({ row }) => (history.shared.has(row.table.oid) ? [] : idsOf(row, history, level + 1))))]
}

function stateRowOf(row: LinkedRow, ids: readonly string[]): StateRow {
  const { table, before } = row
  const names = Object.keys(row.values).filter(name => !isGenerated(row, name))
  const values = Object.fromEntries(names.map(name => [name, steadyValueOf(row, name, 0)]))
  const key = Object.keys(fieldsIn(table, values, naturalKeyOf(row, 0) ?? []))
  return { place: tableStore(table.name), ids, fields: fieldsIn(table, values), key, ...(before && { before: fieldsIn(table, before) }) }
}

const isGenerated = ({ before, generated }: LinkedRow, column: string): boolean => before === undefined && generated.includes(column)

function steadyValueOf(row: LinkedRow, column: string, level: number): string | null {
  if (level === MOST_LEVELS) return SET
  const parent = row.parents.find(({ key }) => key.columns.includes(column) && key.parent !== row.table.oid) ?? ownParentOf(row, column)
  if (parent === undefined) return row.values[column] ?? null
  const target = parent.key.parentColumns[parent.key.columns.indexOf(column)]!
  if (!isGenerated(parent.row, target)) return steadyValueOf(parent.row, target, level + 1)
  const key = naturalKeyOf(parent.row, level + 1)
  return key === undefined ? SET : key.map(name => steadyValueOf(parent.row, name, level + 1)).join(', ')
}

/** A parent in the row's own table. A column that refers to itself, as a tenant in a longer key does, leads nowhere. */
function ownParentOf({ parents }: LinkedRow, column: string): LinkedRow['parents'][number] | undefined {
  return parents.find(({ key }) => key.columns.some((name, i) => name === column && key.parentColumns[i] !== column))
}

function naturalKeyOf(row: LinkedRow, level: number): readonly string[] | undefined {
  return row.table.uniqueKeys.find(key => key.every(name => !isGenerated(row, name) && (steadyValueOf(row, name, level) ?? SET) !== SET))
}

function fieldsIn({ columns }: Table, values: Values, names: readonly string[] = Object.keys(values)): Fields {
  const isBytes = (name: string) => values[name]?.startsWith('\\x') && columns.some(column => column.name === name && column.isBytes)
  return fieldsOf(Object.fromEntries(names.map(name => [name, isBytes(name) ? Buffer.from(values[name]!.slice(2), 'hex') : values[name]])))
}
