import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Path of the project directory; works from the sources and from dist/. */
export const ROOT: string = (() => {
  for (let folder = dirname(fileURLToPath(import.meta.url)); ; folder = dirname(folder)) {
    const file = join(folder, 'package.json')
    if (existsSync(file) && (JSON.parse(readFileSync(file, 'utf8')) as { name?: string }).name === 'ottla') return folder
    if (dirname(folder) === folder) throw new Error('no package.json of ottla above this file')
  }
})()

/** Returns the path of a file that `npm run build` creates under dist/. */
export const built = (path: string): string => join(ROOT, 'dist', path)

export const { version: VERSION } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { readonly version: string }
