// Records the API and the data format of a release, so that tests can hold every later release to them:
//   npm run build -- --harnesses && node dist/test/system/promises/record.js VERSION
// writes test/golden/releases/VERSION with the public types, the command line, the routes, and data directories and archives with their
// contents, using the build in dist/. After that, copy program.ts from the previous release, and add the new features to it.
// Never change the folders of earlier releases.
// `--data DIR` records only data directories and archives, written by the build in another directory.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { gzipSync } from 'node:zlib'
import { program } from '../../../bin/commands/program.ts'
import { ROOT } from '../../../build/root.ts'
import * as config from '../../../src/config/config.ts'
import { commandFacts, settingFacts } from './commands.ts'
import { collectDeclarations } from './declarations.ts'
import { recordArchives, recordTiered } from './recording/archives.ts'
import { recordDirectories } from './recording/directories.ts'
import { ENTRIES, RELEASES_FOLDER } from './releases.ts'
import { readInterfaces, routeFacts } from './routes.ts'

const { values, positionals } = parseArgs({ allowPositionals: true, options: { data: { type: 'string' } } })
const [release] = positionals
if (release === undefined) throw new Error('name the release: node dist/test/system/promises/record.js VERSION')
const folder = join(RELEASES_FOLDER, release)
mkdirSync(folder, { recursive: true })
if (values.data === undefined) {
  for (const [name, entry] of Object.entries(ENTRIES)) writeFileSync(join(folder, `${name}.d.ts`), collectDeclarations(entry))
  writeFileSync(join(folder, 'commands.txt'), `${[...commandFacts(program()), ...settingFacts(config)].join('\n')}\n`)
  for (const [name, description] of Object.entries(await readInterfaces(ROOT)))
    writeFileSync(join(folder, `${name}-routes.txt.gz`), gzipSync(`${routeFacts(description).join('\n')}\n`, { level: 9 }))
}
for (const record of [recordDirectories, recordArchives, recordTiered]) await record(values.data ?? ROOT, folder)
