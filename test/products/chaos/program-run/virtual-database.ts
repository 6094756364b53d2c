// A database on virtual time. It has no SQL and no socket, and shows an experiment the same steps as the proxy of Postgres.
import { type Clock, sleep } from '../../../../src/env/env.ts'
import { type Dependency, type DependencySetting, tableStore } from '../../../../src/products/chaos/dependencies/dependency.ts'
import { fieldsOfLine } from '../../../../src/products/chaos/state/fields.ts'
import type { StateWrite } from '../../../../src/products/chaos/state/state.ts'

/** One statement. The last word of its subject is its table. `apply` returns false if it has found nothing to do. */
export interface Change {
  readonly subject: string
  readonly values: unknown
  apply(rows: string[]): unknown
}

export interface Connection {
  /** Adds the row to these tables in one transaction. */
  insert(row: unknown, ...tables: string[]): Promise<void>
  /** Makes these changes in one transaction. */
  write(...changes: Change[]): Promise<void>
  /** The rows of a table, to read and change without faults. A row is JSON, or words. */
  rowsOf(table: string): string[]
}

export function virtualDatabase({ idsIn, watch }: Omit<DependencySetting, 'copies'>) {
  const tables = new Map<string, string[]>()
  const writes: StateWrite[] = []
  const rowsOf = (table: string) => tables.get(table) ?? tables.set(table, []).get(table)!
  const idsOf = (row: unknown) => idsIn([Buffer.from(String(row))])
  const dependency: Dependency = {
    variablesOf: () => ({}),
    outputs: async () => [...tables].flatMap(([name, rows]) => rows.flatMap(idsOf).map(id => ({ id, store: tableStore(name) }))),
    usedStores: () => [...tables.keys()].map(tableStore),
    state: () =>
      [...tables].flatMap(([name, rows]) =>
        rows.map(row => ({ place: tableStore(name), ids: idsOf(row), fields: fieldsOfLine(row), key: [] })),
      ),
    writes: () => writes,
    close: async () => {},
  }

  function connect(clock: Clock, copy: number): Connection {
    const watcher = watch('postgres', copy, () => {})
    async function write(...all: Change[]): Promise<void> {
      const [subjects, ids] = [all.map(({ subject }) => subject), idsOf(all.map(({ values }) => values))]
      await sleep(clock, 1)
      const fault = watcher.faultAt({ step: 'write', subjects, ids }) ?? watcher.faultAt({ step: 'before commit', subjects, ids })
      if (fault?.type === 'hang') return fault.until.then(() => write(...all))
      const isCommitted = fault === undefined
      const isAnswerLost = isCommitted && watcher.faultAt({ step: 'after commit', subjects, ids }) !== undefined
      for (const { subject, values, apply } of all) {
        const table = subject.split(' ').at(-1)!
        const changes = isCommitted && apply(rowsOf(table)) !== false ? { [tableStore(table)]: 1 } : {}
        writes.push({ subject, text: `${subject} ${values}`, ids, changes, isCommitted, isHit: !isCommitted || isAnswerLost })
      }
      watcher.note({ type: 'statement', sql: subjects[0]!, subject: subjects[0], ids, error: fault?.type, isAnswerLost })
      await sleep(clock, 1)
      if (!isCommitted || isAnswerLost) throw new Error('the database has failed')
    }
    const insert: Connection['insert'] = (row, ...names) =>
      write(...names.map((name): Change => ({ subject: `INSERT INTO ${name}`, values: row, apply: rows => rows.push(String(row)) })))
    return { insert, write, rowsOf }
  }
  return { dependency, connect }
}
