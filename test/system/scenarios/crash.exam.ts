// The short forms of the scenarios that need no other client. They need `npm run build`, which `npm run exams` runs first.
import { describe, expect, test } from 'vitest'
import { whyNoSmallDisk } from '../../harness/disk.ts'
import { crash } from './crash.ts'
import { diskBudget } from './disk-budget.ts'
import { fullDisk } from './full-disk.ts'

test('acknowledged records survive SIGKILL under load: none is lost, duplicated or reordered', { timeout: 120_000 }, async () => {
  expect((await crash.play({ rounds: 4, clients: ['ottla'] }))['records']).toBeGreaterThan(0)
})

const reason = whyNoSmallDisk()

describe.skipIf(reason !== undefined)(`on a small disk${reason === undefined ? '' : ` (skipped: ${reason})`}`, () => {
  test('acknowledged records survive a full disk, SIGKILL and a damaged index', { timeout: 240_000 }, async () => {
    expect((await fullDisk.play({ rounds: 2, brokers: 1, harmIndex: true }))['records']).toBeGreaterThan(0)
  })

  test('disk budgets take ten times the size of the disk under kills, and delete no unread record', { timeout: 900_000 }, async () => {
    expect((await diskBudget.play({ minutes: 1 }))['kills']).toBeGreaterThan(0)
  })
})
