// Host names, while libuv's pool has no thread for `dns.lookup`.
import dns from 'node:dns'
import { expect, onTestFinished, test, vi } from 'vitest'
import { lookup } from '../../../src/env/real/lookup.ts'

test('a late lookup is replaced by the last result, and one that is in time is not', async () => {
  const callbacks: ((error: null, address: string) => void)[] = []
  const held = vi.spyOn(dns, 'lookup').mockImplementation((...given: unknown[]) => void callbacks.push(given[2] as never))
  onTestFinished(() => held.mockRestore())
  const resolved = (address?: string) =>
    new Promise(resolve => {
      lookup('node-1', {}, (_, found) => resolve(found))
      if (address !== undefined) callbacks.at(-1)!(null, address)
    })
  expect([await resolved('127.0.0.1'), await resolved('127.0.0.2'), await resolved()]).toEqual(['127.0.0.1', '127.0.0.2', '127.0.0.2'])
})
