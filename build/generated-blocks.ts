// Blocks of Markdown pages that a command writes, such as tables of results. Text outside their markers stays.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './root.ts'

/** Replaces the text between the markers of each block. @param path  from the root */
export function filled(path: string, command: string, blocks: Readonly<Record<string, string>>): [path: string, text: string] {
  let page = readFileSync(join(ROOT, path), 'utf8').replaceAll('\r\n', '\n')
  for (const [name, text] of Object.entries(blocks)) {
    const [beginning, ending] = [`<!-- ${name}: written by ${command} -->`, `<!-- end of ${name} -->`]
    const [begin, end] = [page.indexOf(beginning), page.indexOf(ending)]
    if (begin < 0 || end < begin) throw new Error(`${path} has no place for the figures: "${beginning}" … "${ending}"`)
    page = `${page.slice(0, begin + beginning.length)}\n${text}\n${page.slice(end)}`
  }
  return [path, page]
}

/** A table whose first row has the headings. */
export function markdown(rows: readonly (readonly string[])[], alignment: string): string {
  const [headings, ...lines] = rows.map(cells => `| ${cells.join(' | ')} |`)
  return [headings, `|${alignment}|`, ...lines].join('\n')
}
