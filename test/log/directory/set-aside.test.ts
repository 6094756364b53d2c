import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { realEnv } from '../../../src/env/real/env.ts'
import { SetAside } from '../../../src/log/directory/set-aside.ts'
import { listSetAside } from '../../../src/log/directory/set-aside-reader.ts'

const { disk } = realEnv()
let data: string

beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'ottla-set-aside-'))
  return () => rmSync(data, { recursive: true })
})

test('logs that are set aside at the same time get a number each, so that a failed copy deletes no other', async () => {
  const setAside = new SetAside(disk, `${data}/logs`)
  await Promise.all(['orders-0', 'orders-1', 'orders-2'].map(name => setAside.makeFolder(name)))
  expect((await listSetAside(disk, data)).map(({ name }) => name)).toEqual(['1', '2', '3'])
})

test('logs that an earlier release has put under one number are an entry each', async () => {
  for (const partition of [0, 1]) {
    const folder = `${data}/logs/set-aside/1/orders-${partition}`
    mkdirSync(folder, { recursive: true })
    writeFileSync(`${folder}/${'0'.repeat(20)}.log`, 'torn')
  }
  expect(await listSetAside(disk, data)).toMatchObject(
    [0, 1].map(partition => {
      const path = `${data}/logs/set-aside/1/orders-${partition}`
      return { name: `1/orders-${partition}`, path, sizeBytes: 4, log: { partition, segments: [`${path}/${'0'.repeat(20)}.log`] } }
    }),
  )
})
