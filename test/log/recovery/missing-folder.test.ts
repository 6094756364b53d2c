// The folder of a log is lost, and the log goes on in a new one.
import { expect, test } from 'vitest'
import { FOLDER, Lab, values } from '../lab.ts'

test.each([true, false])('a log whose folder is missing is corrupt, not new (clean: %s)', async clean => {
  const lab = new Lab(7)
  await lab.run(async () => {
    await lab.open()
    lab.append(['a'])
    await lab.acked()
    await lab.close()
    await lab.env.disk.remove(FOLDER)
    await lab.open({ clean })
    expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['corrupt', 0, 0])
  })
})

test.each([
  { written: ['b'], isKilledFirst: false },
  { written: ['b'], isKilledFirst: true },
  { written: [], isKilledFirst: false },
])('a log that replaces a missing folder survives a power cut (%j)', async ({ written, isKilledFirst }) => {
  for (let seed = 1; seed <= 10; seed++) {
    const lab = new Lab(seed)
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.acked()
      await lab.close()
      await lab.env.disk.remove(FOLDER)
      await lab.env.disk.syncDirectory('data/logs')
      await lab.open()
      await lab.log.acceptDamage()
      for (const value of written) lab.append([value])
      await lab.until(() => lab.log.writtenOffset === written.length)
      if (isKilledFirst) await lab.crash({ power: false })
      await lab.acked()
      await lab.crash({ power: true })
      expect(lab.verdict).not.toBe('corrupt')
      expect(values(await lab.readAll())).toEqual(written)
    })
  }
})
