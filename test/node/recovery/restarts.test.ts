import { expect, test, vi } from 'vitest'
import { RestartNeeded, withRestarts } from '../../../src/node/recovery/restarts.ts'

const BROKEN = new Error('the disk is broken')
const failedBy = (cause: Error) => ({ failed: Promise.resolve(cause), close: async () => {} })
const split = () => failedBy(new RestartNeeded('another history'))

test('a node is not started again after any other failure', async () => {
  const open = vi.fn(async () => failedBy(BROKEN))
  expect(await withRestarts(split(), open).failed).toBe(BROKEN)
  expect(open).toHaveBeenCalledOnce()
})

test('a restart that fails is the failure of the node', async () => {
  expect(await withRestarts(split(), () => Promise.reject(BROKEN)).failed).toBe(BROKEN)
})

test('closing cancels a restart, and is no failure', async () => {
  const first = split()
  const node = withRestarts(first, signal => new Promise((_, reject) => signal.addEventListener('abort', reject)))
  await first.failed
  await node.close()
  expect(await Promise.race([node.failed, 'closed'])).toBe('closed')
})
