// Disk budgets and lost records, as status, metrics and the fixtures show it.
import { expect, test } from 'vitest'
import { budgetsText } from '../../../bin/commands/status/disk-budgets.ts'
import { silentLogger } from '../../../src/env/real/logger.ts'
import { brokerOf, startNode } from '../../../src/index/start-node.ts'
import { Kafka } from '../../../src/index.ts'
import type { DiskBudgetReport } from '../../../src/metrics/node-report.ts'
import type { Cluster } from '../../../src/products/testing/cluster.ts'
import { ClusterView } from '../../../src/products/testing/fixtures/cluster-view.ts'
import { sightOf } from '../../../src/products/testing/fixtures/sight.ts'

const REPORT: DiskBudgetReport = {
  budgetBytes: 20e9,
  policy: 'wait',
  full: 'unread',
  fullAt: [],
  usedBytes: 18.9e9,
  readBytes: 0,
  unreadBytes: 18e9,
  keptBytes: 850e6,
  arePositionsKnown: true,
  next: [],
  holders: [
    { groupId: 'bill\u001bing', topic: 'orders', bytes: 17e9 },
    { groupId: null, topic: 'clicks', bytes: 1e9 },
  ],
  losses: [{ groupId: 'audit', topic: 'orders', partition: 2, offset: 412, logStartOffset: 9001 }],
}
const LARGER = { ...REPORT, budgetBytes: 50e9, full: null, next: [{ topic: 'logs', partition: 0, endOffset: 1200, isRead: true }] }
const NODES = [{ id: 1 }, { id: 2, diskBudget: LARGER }, { id: 3, diskBudget: REPORT }]

test('status says what each budget holds, and what goes next', () => {
  expect(budgetsText(NODES)).toMatchInlineSnapshot(`
    "
    NODE  DISK BUDGET     USED  READ   UNREAD  COMPACTED  WHEN FULL  GOES NEXT
       2      50.0 GB  18.9 GB   0 B  18.0 GB     850 MB  wait       logs-0 before 1,200 (read)
       3      20.0 GB  18.9 GB   0 B  18.0 GB     850 MB  wait       nothing
    Unread on node 2: 17.0 GB of orders for group bill\\u001bing; 1.0 GB of clicks without any committed offset
    Unread on node 3: 17.0 GB of orders for group bill\\u001bing; 1.0 GB of clicks without any committed offset
    "
  `)
  expect(budgetsText([{ id: 1 }])).toBe('')
})

test('metrics and the messages of fixtures show the budget and lost records', async () => {
  await using node = await startNode({ memory: true, logger: silentLogger, config: { 'disk.budget': '20MB', 'http.listener': '0' } })
  await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers })
  const [admin, target] = [kafka.admin(), { topic: 'orders', partition: 0 }]
  await admin.createTopics([{ name: 'orders' }])
  await kafka.producer().sendBatch(['a', 'b', 'c'].map(value => ({ ...target, value })))
  await admin.alterGroupOffsets('billing', [{ ...target, offset: 1 }])
  await admin.deleteRecords([{ ...target, beforeOffset: 2 }])

  const metrics = async () => (await fetch(`${node.http}/metrics`)).text()
  await expect.poll(metrics).toContain('ottla_disk_budget_lost_records{consumergroup="billing",topic="orders",partition="0"} 1\n')
  expect(await metrics()).toMatch(/^ottla_disk_budget_bytes 20000000$.*^ottla_disk_budget_full 0$/ms)
  const view = new ClusterView({ brokers: [brokerOf(node)] } as unknown as Cluster)
  expect(await sightOf(view)).toMatch(
    /its offset in orders-0 is 1, but records before 2 were deleted\.\n {2}Node 1 uses .* of its disk budget of 20\.0 MB/,
  )
})
