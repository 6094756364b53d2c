// Error messages for failed connections, shared by all implementations of `Net`.
import { type Address, formatAddress } from '../util/address.ts'
import { EnvError } from './env.ts'

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refused the connection',
  ENOTFOUND: 'cannot be resolved: its name is unknown to this machine',
  EAI_AGAIN: 'cannot be resolved: no DNS server responded',
  EHOSTUNREACH: 'cannot be reached from this machine: no route to the host',
  ENETUNREACH: 'cannot be reached from this machine: no route to its network',
}

/** @param o.detail  reason to print for codes that are not in REASONS */
export function connectError(code: string, address: Address, o: { readonly detail: string; readonly cause?: unknown }): EnvError {
  const cause = o.cause === undefined ? {} : { cause: o.cause }
  return new EnvError(code, `${formatAddress(address)} ${REASONS[code] ?? `cannot be connected to: ${o.detail}`}`, cause)
}

export function connectTimeout(address: Address, timeoutMs: number): EnvError {
  return new EnvError('ETIMEDOUT', `${formatAddress(address)} did not respond within ${timeoutMs} ms`)
}
