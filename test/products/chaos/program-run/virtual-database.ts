// A database on virtual time. It has no SQL and no socket, and shows an experiment the same steps as the proxy of Postgres.
import { type Clock, sleep } from '../../../../src/env/env.ts'
import { type Dependency, type DependencySetting, tableStore } from '../../../../src/products/chaos/dependencies/dependency.ts'

export interface Connection {
  /** Adds the row to these tables in one transaction. */
  insert(row: unknown, ...tables: string[]): Promise<void>
  /** The rows of a table, to read and change without faults. */
  rowsOf(table: string): string[]
}

export function virtualDatabase({ idsIn, watch }: Omit<DependencySetting, 'copies'>) {
  const tables = new Map<string, string[]>()
  const rowsOf = (table: string) => tables.get(table) ?? tables.set(table, []).get(table)!
  const idsOf = (row: unknown) => idsIn([Buffer.from(String(row))])
  const dependency: Dependency = {
    variablesOf: () => ({}),
    outputs: async () => [...tables].flatMap(([name, rows]) => rows.flatMap(idsOf).map(id => ({ id, store: tableStore(name) }))),
    usedStores: () => [...tables.keys()].map(tableStore),
    close: async () => {},
  }

  function connect(clock: Clock, copy: number): Connection {
    const watcher = watch('postgres', copy, () => {})
    async function insert(row: unknown, ...names: string[]): Promise<void> {
      const subjects = names.map(name => `INSERT INTO ${name}`)
      const statement = { type: 'statement', sql: subjects[0]!, subject: subjects[0], ids: idsOf(row) } as const
      await sleep(clock, 1)
      const fault = watcher.faultAt({ step: 'write', subjects }) ?? watcher.faultAt({ step: 'before commit', subjects })
      if (fault?.type === 'hang') return fault.until.then(() => insert(row, ...names))
      if (fault === undefined) for (const name of names) rowsOf(name).push(String(row))
      const isAnswerLost = fault === undefined && watcher.faultAt({ step: 'after commit', subjects }) !== undefined
      watcher.note({ ...statement, error: fault?.type, isAnswerLost })
      await sleep(clock, 1)
      if (fault !== undefined || isAnswerLost) throw new Error('the database has failed')
    }
    return { insert, rowsOf }
  }
  return { dependency, connect }
}
