// The releases to which the promises apply: each has a folder in test/golden/releases.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { ENTRY_POINTS, nameOf } from '../../../build/entry-points.ts'
import { built, ROOT } from '../../../build/root.ts'

export const RELEASES_FOLDER: string = join(ROOT, 'test/golden/releases')

export const RELEASES: readonly string[] = readdirSync(RELEASES_FOLDER).filter(name => /^\d/.test(name))

export function releasedText(release: string, file: string): string {
  const bytes = readFileSync(join(RELEASES_FOLDER, release, file))
  return (file.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString()
}

/** Returns the releases whose folder has this file. */
export const releasesWith = (file: string): string[] => RELEASES.filter(release => existsSync(join(RELEASES_FOLDER, release, file)))

/** Today's declaration file of each path that programs import, by the name under which a release records its types. */
export const ENTRIES: Readonly<Record<string, string>> = Object.fromEntries(
  ENTRY_POINTS.map(entryPoint => [
    entryPoint.path === '.' ? 'ottla' : nameOf(entryPoint),
    built(entryPoint.source.replace(/\.ts$/, '.d.ts')),
  ]),
)

/** Returns the names in `ENTRIES` that a release had. */
export const entriesOf = (release: string): string[] =>
  Object.keys(ENTRIES).filter(name => existsSync(join(RELEASES_FOLDER, release, `${name}.d.ts`)))
