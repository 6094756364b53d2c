// `ottla set-aside …`: the records and databases that nodes have set aside, read from their data directories.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { countIntact, listSetAside, readIntact, realDisk, type SetAsideEntry } from '../../../src/index/command-line/set-aside.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import { counted } from '../../../src/util/words.ts'
import { formatOf, printAll } from '../records/record-lines.ts'
import { UsageError } from '../terminal/failure.ts'
import { print, printJson, warn } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'

export interface SetAsideOptions {
  readonly data: string
  readonly json?: true
}

export async function list(options: SetAsideOptions): Promise<void> {
  const entries = await entriesIn(options)
  await show(entries, options)
  if (options.json || entries.length === 0) return
  await print('\nTo print the records of an entry: ottla set-aside read ENTRY. To delete entries: ottla set-aside empty\n')
}

export async function read(name: string, options: SetAsideOptions & { readonly uncommitted?: true }): Promise<void> {
  const entry = named(await entriesIn(options), name)
  if (entry.log === undefined) throw new UsageError(`${entry.name} holds no records.`)
  const place = { topic: entry.log.topic, partition: entry.log.partition, leaderEpoch: -1 }
  const format = formatOf({ json: true, null: '' })
  let leftOut = 0
  for await (const { records, isCommitted } of readIntact(realDisk(), entry)) {
    if (!isCommitted && options.uncommitted !== true) leftOut += records.length
    else
      await printAll(
        records.map(record => ({ ...record, ...place })),
        format,
      )
  }
  if (leftOut > 0)
    warn(
      `ottla: left out ${counted(leftOut, 'record')} of transactions whose commit marker is not in this entry. --uncommitted prints them.`,
    )
}

export async function empty(names: readonly string[], options: SetAsideOptions & { readonly execute?: true }): Promise<void> {
  const all = await entriesIn(options)
  const entries = names.length === 0 ? all : [...new Set(names.map(name => named(all, name)))]
  const executed = options.execute === true
  await show(entries, options, { executed })
  if (executed) for (const { path } of entries) await realDisk().remove(path)
  if (options.json || entries.length === 0) return
  const size = sizeText(entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0))
  await print(executed ? `\nDeleted ${size}.\n` : `\nNothing was deleted. To delete these ${size} permanently, add --execute.\n`)
}

async function show(entries: readonly SetAsideEntry[], { data, json }: SetAsideOptions, more: object = {}): Promise<void> {
  const rows: string[][] = []
  for (const entry of entries) {
    const { name, path, sizeBytes, log } = entry
    const { count, firstOffset, lastOffset } = await countIntact(realDisk(), entry)
    const place = { topic: log?.topic ?? null, partition: log?.partition ?? null }
    if (json) await printJson({ entry: name, ...place, sizeBytes, records: count, firstOffset, lastOffset, path, ...more })
    const offsets = count === 0 ? '' : `${firstOffset} to ${lastOffset}`
    rows.push([name, log === undefined ? '' : `${log.topic}-${log.partition}`, sizeText(sizeBytes), String(count), offsets])
  }
  if (json) return
  await print(rows.length === 0 ? `Nothing is set aside in ${data}.\n` : table(['ENTRY', 'LOG', 'SIZE', 'INTACT RECORDS', 'OFFSETS'], rows))
}

/** In the directory of a cluster, the name of an entry begins with the folder of its node. */
async function entriesIn({ data }: SetAsideOptions): Promise<SetAsideEntry[]> {
  const directory = resolve(data)
  const isNode = (path: string) => existsSync(join(path, 'meta')) || existsSync(join(path, 'logs'))
  if (isNode(directory)) return listSetAside(realDisk(), directory)
  const nodes = statSync(directory, { throwIfNoEntry: false })?.isDirectory()
    ? readdirSync(directory).filter(name => isNode(join(directory, name)))
    : []
  if (nodes.length === 0) throw new UsageError(`${directory} is not the data directory of a node. To name another one: --data DIR`)
  const entries: SetAsideEntry[] = []
  for (const node of nodes)
    for (const entry of await listSetAside(realDisk(), join(directory, node))) entries.push({ ...entry, name: `${node}/${entry.name}` })
  return entries
}

function named(entries: readonly SetAsideEntry[], name: string): SetAsideEntry {
  const entry = entries.find(each => each.name === name)
  if (entry === undefined) throw new UsageError(`there is no entry '${name}'. To see them: ottla set-aside list`)
  return entry
}
