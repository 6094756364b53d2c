// Reads the files and folders of --sql.
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, relative, resolve, sep } from 'node:path'
import {
  type MigrationTool,
  PSQL,
  SqlFileError,
  toolOf,
  UNKNOWN,
} from '../../../src/products/chaos/dependencies/postgres/migration-tools.ts'
import {
  changesSchema,
  databasesIn,
  parseSqlFile,
  type SqlFile,
  withLateDefaults,
} from '../../../src/products/chaos/dependencies/postgres/sql-file.ts'
import { migrationsIn } from '../../../src/products/chaos/dependencies/postgres/sql-folder.ts'
import { visible } from '../../../src/util/quote.ts'
import { some } from '../../../src/util/words.ts'
import { UsageError } from '../terminal/failure.ts'
import { fromFile } from './given-file.ts'

/** @throws UsageError */
export function sqlFilesOf(paths: readonly string[], warn: (text: string) => void): SqlFile[] {
  const files = paths.flatMap(path => withLateDefaults(isFolder(path) ? filesIn(path, warn) : [fileAt(path)]))
  if (paths.length > 0 && files.every(({ statements }) => statements.length === 0))
    throw new UsageError('--sql: the files are empty, or only create databases. Leave --sql out if the program creates its tables')
  const databases = refusing('--sql', () => databasesIn(files))
  if (databases.length > 1) warn(`--sql: a run has one database, which gets the tables of ${visible(some(databases))}`)
  return files
}

function filesIn(folder: string, warn: (text: string) => void): SqlFile[] {
  const sources = /^(.*)[\\/]resources([\\/]|$)/.exec(resolve(folder))?.[1]
  const classes = sources === undefined ? [] : ['java', 'kotlin'].flatMap(name => pathsUnder(join(sources, name), folder))
  const read = (path: string) => fromFile('--sql', join(folder, path), text => text)
  const { files, skipped, doubtful = [] } = refusing(`--sql ${folder}:`, () => migrationsIn({ paths: pathsUnder(folder), classes, read }))
  if (files.length === 0) throw new UsageError(`--sql ${folder}: the folder has no migration that ends in .sql. Use --migrate COMMAND`)
  if (skipped.length > 0)
    warn(visible(`--sql ${folder}: these files are not run, because they are not among the folder's SQL migrations: ${some(skipped)}`))
  if (doubtful.length > 0) warn(visible(`--sql ${folder}: these files run, although your tool may ignore them: ${some(doubtful)}`))
  const early = files.find(({ path, tool }, i) => tool === UNKNOWN && /^\d[^/]*$/.test(path) && path > (files[i + 1]?.path ?? path))
  if (early !== undefined) {
    const order = `${early.path} runs before ${files[files.indexOf(early) + 1]!.path}`
    warn(visible(`--sql ${folder}: ${order}. If your tool sorts names as text, as Docker's image does, use --migrate COMMAND`))
  }
  const parsed = files.map(({ path, tool, series }, i): SqlFile => {
    const isFirst = i === 0 || series !== files[i - 1]!.series
    return { ...fileAt(join(folder, path), tool), series, session: isFirst ? 'new' : (tool.session ?? 'shared') }
  })
  const unclear = parsed.find((file, i) => files[i]!.tool === UNKNOWN && changesSchema(file) && !changesSchema(parsed[i + 1] ?? file))
  if (unclear !== undefined)
    warn(
      `--sql ${visible(unclear.path)}: its search_path applies only within the file, as with psql. If later files need that search_path, use --migrate COMMAND`,
    )
  return parsed
}

function fileAt(path: string, known?: MigrationTool): SqlFile {
  return fromFile('--sql', path, text => {
    const tool = known ?? toolOf(path.replaceAll(sep, '/'), text) ?? PSQL
    return { path, statements: parseSqlFile(text, tool), isTransaction: !tool.noTransaction?.test(text) }
  })
}

function pathsUnder(folder: string, from = folder): string[] {
  const paths = isFolder(folder) ? readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(path => join(folder, path)) : []
  return paths.filter(path => !isFolder(path)).map(path => relative(from, path).replaceAll(sep, '/'))
}

const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory()

function refusing<T>(prefix: string, work: () => T): T {
  try {
    return work()
  } catch (cause) {
    throw cause instanceof SqlFileError ? new UsageError(`${prefix} ${cause.message}`, { cause }) : cause
  }
}
