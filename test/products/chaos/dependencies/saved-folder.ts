import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative, sep } from 'node:path'
import { sqlFilesOf } from '../../../../bin/commands/chaos/sql-plan.ts'

/** Saves the texts in a folder, and reads it as --sql does. */
export function readFolder(texts: Readonly<Record<string, string>>, subfolder = '') {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-sql-'))
  try {
    for (const [path, text] of Object.entries(texts)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
    const warnings: string[] = []
    const files = sqlFilesOf([join(folder, subfolder)], text => warnings.push(text))
    return { files: files.map(file => ({ ...file, path: relative(folder, file.path).replaceAll(sep, '/') })), warnings }
  } finally {
    rmSync(folder, { recursive: true })
  }
}
