// `--allow-host`: names by which the HTTP servers of a command may be called.
import { Option } from 'commander'
import { whyNoHostName } from '../../../src/util/address.ts'
import { UsageError } from '../terminal/failure.ts'

export interface AllowHostOption {
  readonly allowHost?: readonly string[]
}

/** @param served  names the servers of the command in its help */
export function allowHost(served: string): Option {
  const description = `also accept this host name for ${served}, such as the name of a proxy; repeatable`
  return new Option('--allow-host <name>', description).argParser((name: string, before: string[] = []) => [...before, name])
}

/** @throws UsageError if one of them is no name */
export function allowedHosts(options: AllowHostOption): readonly string[] {
  const names = (options.allowHost ?? []).flatMap(text => text.split(',')).map(name => name.trim())
  for (const name of names) {
    const why = whyNoHostName(name)
    if (why !== undefined) throw new UsageError(`--allow-host is '${name}'. ${why}`)
  }
  return names
}

/** Returns the names in the settings of a node, which has checked them. */
export function allowedHostsIn(config: Readonly<Record<string, string>>): readonly string[] {
  return config['http.allowed.hosts']?.match(/[^\s,]+/g) ?? []
}
