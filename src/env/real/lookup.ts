// Resolves host names for outgoing connections. `dns.lookup` needs a thread of libuv's pool, and a disk that hangs can hold all of them.
// The node must then still reach the others, so a late lookup is replaced by the last result for that name.
import dns from 'node:dns'
import type { LookupFunction } from 'node:net'
import { clearTimeout, setTimeout } from './time.ts'

type Callback = Parameters<LookupFunction>[2]

const PATIENCE_MS = 300
const MOST_NAMES = 1000
const lastResults = new Map<string, Parameters<Callback>>()

export const lookup: LookupFunction = (host, options, callback) => {
  const key = `${host} ${options.all}`
  const last = lastResults.get(key)
  let isSettled = false
  const settle: Callback = (...result) => {
    if (isSettled) return
    isSettled = true
    clearTimeout(timer)
    callback(...result)
  }
  const timer = last && setTimeout(() => settle(...last), PATIENCE_MS)
  dns.lookup(host, options, (...result) => {
    if (lastResults.size >= MOST_NAMES) lastResults.clear()
    if (result[0] === null) lastResults.set(key, result)
    else lastResults.delete(key)
    settle(...result)
  })
}
