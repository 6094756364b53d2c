// A restore reads an archive while its cluster finishes the first backup.
import { expect, onTestFinished, test, vi } from 'vitest'
import { MANIFESTS } from '../../../src/archive/format/names.ts'
import { MemoryObjectStore } from '../../../src/env/memory/objects.ts'
import { ADDRESS, inRestoreLab } from './restore-lab.ts'

const PREVIEW = { target: { directory: '/again', nodeCount: 1 }, executes: false }

test.each([
  ['the first manifest', MANIFESTS, 'has no backup yet'],
  ['the whole archive', '', 'There is no archive'],
])('%s appears between two listings, and is either restored or reported as missing', (_, part, missing) =>
  inRestoreLab({}, async lab => {
    const { timeMs } = await lab.manifest()
    const contents = lab.objects.contents(ADDRESS)
    const { objects } = await (await lab.objects.open(ADDRESS)).list({ prefix: '' })
    const late = objects.filter(({ name }) => name.includes(part)).map(({ name }) => [name, contents.get(name)!] as const)
    const { list } = MemoryObjectStore.prototype
    let listingsLeft = 0
    const spy = vi.spyOn(MemoryObjectStore.prototype, 'list').mockImplementation(function (this: MemoryObjectStore, options) {
      if (listingsLeft-- === 0) for (const [name, bytes] of late) contents.set(name, bytes)
      return list.call(this, options)
    })
    onTestFinished(() => spy.mockRestore())

    const outcomes = new Set<number | string>()
    for (let listings = 0; listings < 20; listings++) {
      for (const [name] of late) contents.delete(name)
      listingsLeft = listings
      await lab.restore(PREVIEW).then(
        report => outcomes.add(report.timeMs),
        error => outcomes.add(error.message.includes(missing) ? missing : error.message),
      )
    }
    expect([...outcomes]).toEqual([timeMs, missing])
  }),
)
