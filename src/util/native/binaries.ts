// The packages with native code that make this program faster, and the warning if some of them do not load.
// A process warns once, and names all of them: most often they fail together, on a rare platform or after `npm install --omit=optional`.

import { loadNativePackage } from './package.ts'
import { isOlderArm } from './processor.ts'

const PACKAGES = { snappy: 'snappy', lz4: 'lz4-napi', crc32c: '@node-rs/crc32' } as const
type Binary = keyof typeof PACKAGES

const OLDER_ARM = 'its binary needs a processor with ARMv8.1'

interface Log {
  log(level: 'warn', event: string, fields: Readonly<Record<string, unknown>>): void
}

/** The logs that can take the warning: those of open servers, and that of the newest client. Clients need not be closed. */
const logs = { servers: [] as Log[], client: undefined as Log | undefined }
/** The fields of the warning while it waits for a log. */
let warning: Readonly<Record<string, unknown>> | 'not needed' | 'written' = 'not needed'

/**
 * Loads a package at its first use.
 * @returns undefined if it does not load; the caller then uses a slower way
 */
export function loadBinary<T>(name: Binary): T | undefined {
  try {
    return load<T>(name)
  } catch (error) {
    if (warning === 'not needed') warning = describeMissing(name, error as Error)
    warnIfDue()
    return undefined
  }
}

/**
 * Offers a log for the warning. The log of a server comes before that of a client.
 * @returns a function that withdraws the log of a server
 */
export function warnOfMissingBinaries(log: Log, owner: 'server' | 'client'): () => void {
  if (owner === 'server') logs.servers.push(log)
  else logs.client = log
  warnIfDue()
  return () => {
    const at = logs.servers.indexOf(log)
    if (at >= 0) logs.servers.splice(at, 1)
  }
}

function warnIfDue(): void {
  const log = logs.servers[0] ?? logs.client
  if (log === undefined || typeof warning === 'string') return
  const fields = warning
  warning = 'written'
  log.log('warn', 'native code did not load, so slower code does its work', fields)
}

function describeMissing(first: Binary, error: Error): Readonly<Record<string, unknown>> {
  return {
    slower: (Object.keys(PACKAGES) as Binary[]).filter(name => name === first || !canLoad(name)).join(','),
    platform: `${process.platform}-${process.arch}`,
    cause: `${PACKAGES[first]}: ${causeOf(error)}`,
    advice:
      error.message === OLDER_ARM
        ? 'nothing is lost'
        : 'nothing is lost; for full speed, install Ottla on this platform with its optional dependencies',
  }
}

function load<T>(name: Binary): T {
  if (name === 'snappy' && isOlderArm()) throw new Error(OLDER_ARM)
  return loadNativePackage<T>(PACKAGES[name])
}

function canLoad(name: Binary): boolean {
  try {
    load(name)
    return true
  } catch {
    return false
  }
}

/**
 * The packages try several files, and chain the errors as causes. A file that is there and does not load says the most, and after it
 * the name of the missing package for this platform.
 */
function causeOf(error: Error): string {
  const lines: string[] = []
  for (let each: Error | undefined = error; typeof each?.message === 'string'; each = each.cause as Error | undefined)
    lines.push(each.message.split('\n')[0]!.trim())
  const namesPackage = (line: string) => /^Cannot find module '(?!\.|.*wasi)/.test(line)
  return lines.find(line => !line.startsWith('Cannot find')) ?? lines.find(namesPackage) ?? lines[0] ?? String(error)
}
