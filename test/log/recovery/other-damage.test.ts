// Intact records are never deleted because something else is damaged or old (docs/internals/damaged-data.md).
import { expect, test } from 'vitest'
import { countIntact, listSetAside } from '../../../src/log/directory/set-aside-reader.ts'
import { DIRECTORY, FOLDER, Lab, values } from '../lab.ts'

const FIRST = `${FOLDER}/00000000000000000000.log`

function inLab(body: (lab: Lab) => Promise<void>, options: ConstructorParameters<typeof Lab>[1] = {}): Promise<void> {
  const lab = new Lab(1, options)
  return lab.run(async () => {
    await lab.open()
    await body(lab)
  })
}

async function appendEach(lab: Lab, count: number, leaderEpoch = 0): Promise<void> {
  for (let i = 0; i < count; i++) lab.append([`value ${i % 10}`], { leaderEpoch })
  await lab.acked()
}

function kill({ world }: Lab): void {
  world.crash('a', { power: false })
  world.restart('a')
}

function flipAt(lab: Lab, path: string, at: (length: number) => number): Promise<void> {
  return lab.damage(path, bytes => {
    bytes[Math.floor(at(bytes.length))]! ^= 1
    return bytes
  })
}

const said = (lab: Lab, level: string): string[] => lab.world.host('a').lines.filter(line => line.split(' ')[1] === level.toUpperCase())

async function intactSetAside({ env: { disk } }: Lab): Promise<unknown[]> {
  return Promise.all((await listSetAside(disk, DIRECTORY)).map(entry => countIntact(disk, entry)))
}

test('the records after a flipped bit near the end are set aside and named', () =>
  inLab(async lab => {
    await appendEach(lab, 10)
    kill(lab)
    await flipAt(lab, FIRST, length => 0.5 * length - 2)
    await lab.open()
    expect([lab.verdict, lab.loose, lab.log.logEndOffset]).toEqual(['torn', true, 4])
    expect(await intactSetAside(lab)).toEqual([{ count: 5, firstOffset: 5, lastOffset: 9 }])
    expect(said(lab, 'warn').at(-1)).toMatch(/set aside the end of a log.*set-aside\/1\/t-0/)
    await lab.crash({ power: true })
    expect(lab.loose, 'also if the node dies before the controller knows').toBe(true)
  }))

test('intact batches of an epoch that the metadata do not know are set aside, and the log is corrupt', () =>
  inLab(async lab => {
    await appendEach(lab, 3, 0)
    await lab.log.flush()
    const meta = lab.world.host('a').storage.store(`${DIRECTORY}/meta`)
    const older = meta.contents.range({})
    await appendEach(lab, 4, 1)
    kill(lab)
    meta.loseKeys(() => true)
    meta.contents.apply(older.map(([key, value]) => ({ type: 'put', key, value })))
    lab.leaderEpoch = 0
    await lab.open()
    expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', 3])
    expect(await intactSetAside(lab)).toEqual([{ count: 4, firstOffset: 3, lastOffset: 6 }])
    expect(said(lab, 'error')).toEqual([expect.stringContaining('intact, but the latest epoch in the metadata is 0')])
  }))

test('a log that ends below its stored high watermark says so, and may lack acknowledged records', () =>
  inLab(async lab => {
    await appendEach(lab, 10)
    lab.store.rememberHighWatermarks([{ log: lab.log, highWatermark: 10 }])
    await lab.meta.get(Buffer.from('a read waits for the write'))
    kill(lab)
    await lab.damage(FIRST, bytes => bytes.subarray(0, bytes.length / 2))
    await lab.open()
    expect([lab.loose, lab.log.logEndOffset]).toEqual([true, 5])
    expect(said(lab, 'warn')).toEqual([expect.stringContaining('may have lost acknowledged records')])
    // A node that gives up its history stores an epoch before it registers the flag.
    await lab.log.reachEpoch({ epoch: 0, startOffset: 1 })
    await lab.meta.get(Buffer.from('a read waits for the write'))
    await lab.crash({ power: false })
    expect(lab.loose).toBe(true)
  }))

test.each([0, 13, 30, 43])('a flipped bit in byte %i of partition.metadata is repaired, and the records stay', at =>
  inLab(async lab => {
    await appendEach(lab, 3)
    kill(lab)
    await flipAt(lab, `${FOLDER}/partition.metadata`, () => at)
    await lab.open()
    await lab.crash({ power: true })
    expect([lab.verdict, lab.log.logEndOffset, await lab.setAside()]).toEqual(['clean', 3, []])
    expect(said(lab, 'warn')).toEqual([expect.stringContaining('repaired the damaged topic id')])
  }),
)

test.each([true, false])('a log without its first segment begins again at 0 if it follows (%s)', follows =>
  inLab(
    async lab => {
      await appendEach(lab, 20)
      const [first, second] = await lab.segmentFiles()
      const start = Number(second!.slice(0, 20))
      kill(lab)
      await lab.env.disk.remove(`${FOLDER}/${first}`)
      await lab.open()
      await lab.crash({ power: true })
      lab.world.host('a').storage.failNext({ operation: 'makeDirectory', path: 'set-aside', code: 'ENOSPC' })
      if (follows) await expect(lab.log.acceptDamage({ follows })).rejects.toMatchObject({ code: 'ENOSPC' })
      await lab.log.acceptDamage({ follows })
      await lab.crash({ power: true })
      expect([lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(follows ? [0, 0] : [start, 20])
      expect(lab.verdict).not.toBe('corrupt')
      expect(await intactSetAside(lab)).toEqual(follows ? [{ count: 20 - start, firstOffset: start, lastOffset: 19 }] : [])
    },
    { config: { segmentBytes: 400 } },
  ),
)

test('at the limit of set-aside a damaged log stays as it is, until the folder is emptied', () =>
  inLab(
    async lab => {
      for (const isFull of [false, true]) {
        await appendEach(lab, 10)
        kill(lab)
        await flipAt(lab, FIRST, length => length - 400)
        if (!isFull) await lab.open()
      }
      const before = await lab.bytesOf(FIRST)
      await expect(lab.open()).rejects.toThrow(/log\.set\.aside\.max\.bytes is 100\..*ottla set-aside empty/)
      expect([await lab.bytesOf(FIRST), (await lab.setAside()).length]).toEqual([before, 1])
      await lab.env.disk.remove(`${DIRECTORY}/logs/set-aside/1`)
      await lab.openLogAgain()
      expect([values(await lab.readAll()).length, await intactSetAside(lab)]).toEqual([8, [{ count: 5, firstOffset: 9, lastOffset: 13 }]])
    },
    { maxSetAsideBytes: 100 },
  ))
