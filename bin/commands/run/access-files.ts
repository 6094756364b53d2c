// The files with which the command of `ottla run --tls` or `--user` connects. They are in a private folder for as long as it runs.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { clientProperties } from '../../../src/products/testing/fixtures/client-access.ts'
import type { TestBed } from '../../../src/products/testing/fixtures/test-bed.ts'
import { warn } from '../terminal/output.ts'

export interface AccessFiles {
  /** The path of each file, by the name of its variable. */
  readonly variables: Readonly<Record<string, string>>
  remove(): void
}

export function writeAccessFiles({ bootstrapServers, access }: TestBed): AccessFiles | undefined {
  if (access.tls === undefined && access.sasl === undefined) return undefined
  try {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-run-'))
    const write = (name: string, text: string) => {
      writeFileSync(join(folder, name), text)
      return join(folder, name)
    }
    const variables = {
      OTTLA_TEST_CLIENT_PROPERTIES: write('client.properties', propertiesText(clientProperties(bootstrapServers, access).java)),
      ...(access.tls && { OTTLA_TEST_CA_FILE: write('ca.pem', access.tls.ca) }),
    }
    return { variables, remove: () => rmSync(folder, { recursive: true, force: true }) }
  } catch (error) {
    // A command that knows its password needs no file.
    if (access.tls !== undefined) throw error
    warn(`ottla: OTTLA_TEST_CLIENT_PROPERTIES is not set: ${(error as Error).message}`)
    return undefined
  }
}

/** Java reads such a file as Latin-1, so it is plain ASCII. */
function propertiesText(properties: Readonly<Record<string, string>>): string {
  const escaped = (char: string) => ({ '\\': '\\\\', '\n': '\\n' })[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`
  return Object.entries(properties)
    .map(([key, value]) => `${key}=${value.replace(/[^ -~]|\\/g, escaped)}\n`)
    .join('')
}
