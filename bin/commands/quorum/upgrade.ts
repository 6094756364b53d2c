// `ottla cluster upgrade`: raises the cluster's formats, and allows transactions, after the last node of a rolling upgrade.
// The controller refuses a feature that some node does not support.

import type { Admin } from '../../../src/index.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'

export interface UpgradeOptions extends ClientOptions {
  readonly execute?: true
}

/**
 * Features that are upgraded: formats, and what nodes of release 0.1.0 do not know: transactions, groups with the consumer protocol, share
 * groups and streams groups.
 */
const FEATURES: readonly string[] = [
  'metadata.version',
  'transaction.version',
  'group.version',
  'share.version',
  'streams.version',
  'ottla.version',
]

export async function upgrade(options: UpgradeOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const features = await featuresOf(admin)
    const upgrades = features.filter(({ from, to }) => from < to)
    const executed = options.execute === true && upgrades.length > 0
    const levels = Object.fromEntries(upgrades.map(({ name, to }) => [name, to]))
    if (upgrades.length > 0) await admin.upgradeFeatures(levels, { validateOnly: !executed })
    if (options.json) await printJson({ executed, upgrades })
    else if (upgrades.length === 0) {
      const reached = features.map(({ name, from }) => `${name} ${from}`).join(', ')
      await print(`The cluster is at the highest levels that its brokers support: ${reached}.\n`)
    } else if (executed) for (const { name, from, to } of upgrades) await print(`${name} is now ${to}; it was ${from}.\n`)
    else {
      const rows = upgrades.map(({ name, from, to }) => [name, String(from), String(to)])
      await print(`${table(['FEATURE', 'NOW', 'THEN'], rows)}\nAfter that, no node can return to the previous release.\n`)
      await print('Nothing was changed. To do it, add --execute.\n')
    }
  })
}

/**
 * Returns the current and the highest possible level of each feature.
 * `to` is what the newest broker supports; if another node does not, the controller refuses and names it.
 */
async function featuresOf(admin: Admin): Promise<{ name: string; from: number; to: number }[]> {
  const { brokers } = await admin.describeCluster()
  const described = (await Promise.all(brokers.map(({ nodeId }) => admin.describeFeatures(nodeId)))).flat()
  return FEATURES.flatMap(name => {
    const found = described.filter(feature => feature.name === name)
    if (found.length === 0) return []
    return [{ name, from: Math.max(...found.map(({ level }) => level)), to: Math.max(...found.map(({ maxLevel }) => maxLevel)) }]
  })
}
