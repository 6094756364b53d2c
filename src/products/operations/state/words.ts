// Numbers, times and lists as they appear in the sentences about a cluster.
import { sizeText } from '../../../limits/sizes.ts'
import { plainText, visible } from '../../../util/quote.ts'

const MOST_NAMES = 3

/** "a, b and c", "a, b, c and 4 more". @param count  with those whose names are not known */
export function listed(names: readonly (string | number)[], count = names.length): string {
  const shown = names.slice(0, MOST_NAMES).map(name => plainText(String(name)))
  const last = count > shown.length ? `${count - shown.length} more` : shown.pop()
  return shown.length === 0 ? (last ?? '') : `${shown.join(', ')} and ${last}`
}

/** "1.2 GB", "10 GB" */
export function size(bytes: number): string {
  return sizeText(bytes).replace('.0 ', ' ')
}

/** "broker 3", or "node 4" if it is only a controller. */
export function nodeName({ nodeId, isBroker }: { readonly nodeId: number; readonly isBroker: boolean }): string {
  return `${isBroker ? 'broker' : 'node'} ${nodeId}`
}

/** "broker 3", "brokers 1 and 2" */
export function brokerNames(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${listed(ids)}`
}

/** "its disk is slow" */
export function slownessText(reason: string): string {
  return reason === 'disk' ? 'its disk is slow' : 'it responds slowly'
}

/** Makes a sentence of a clause. */
export function sentence(clause: string): string {
  return `${clause.charAt(0).toUpperCase()}${clause.slice(1)}${clause.endsWith('.') ? '' : '.'}`
}

/** By code units, so that the order is the same on each machine. */
export function compareNames(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** @param reason  as the node has sent it */
export function waitingText({ address, reason }: { readonly address: string; readonly reason: string }): string {
  return `${address} is running, but is not serving clients: ${visible(reason)}.`
}
