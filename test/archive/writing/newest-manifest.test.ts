import { expect, test, vi } from 'vitest'
import { readRestorePoint } from '../../../src/archive/format/manifests.ts'
import { manifestName } from '../../../src/archive/format/names.ts'
import { NewestManifest } from '../../../src/archive/writing/newest-manifest.ts'
import { EnvError } from '../../../src/env/env.ts'
import { MemoryObjectStore } from '../../../src/env/memory/objects.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { emptyImage } from '../../../src/metadata/image/image.ts'
import { grown, SmallArchive } from '../small-archive.ts'

const ID = 'AAAAAAAAAAAAAAAAAAAAAg'

test('a broker that has missed manifests catches up although every third read fails', async () => {
  const { clock, logger } = realEnv()
  const store = new MemoryObjectStore(clock)
  const archive = new SmallArchive(store)
  const image = { ...emptyImage(), clusterId: ID }
  const add = (partition: number) => archive.manifest({ image, timeMs: partition, changed: [grown({ topicId: ID, partition }, [])] })
  const address = { keptManifest: undefined, keep: async () => {} }
  const newest = new NewestManifest({ stores: { store, plain: store, keyId: null }, address, clusterId: ID, logger })
  let last = await add(0)
  await newest.moveTo(last)
  for (let partition = 1; partition <= 10; partition++) last = await add(partition)
  const expected = await readRestorePoint(store, last)

  const get = store.get.bind(store)
  let readCount = 0
  vi.spyOn(store, 'get').mockImplementation(name => (++readCount % 3 === 0 ? Promise.reject(new EnvError('ETIMEDOUT', 'lost')) : get(name)))
  for (let round = 0; round < 10; round++) await newest.moveTo(last).catch(error => expect(error.code).toBe('ETIMEDOUT'))
  expect(manifestName(newest.restorePoint!.manifest)).toBe(manifestName(last))
  expect(newest.restorePoint).toEqual(expected)
})
