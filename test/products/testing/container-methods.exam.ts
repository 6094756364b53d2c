// Compares our classes with the declarations of Testcontainers. .ci/tools unpacks its two packages, without their many dependencies.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KafkaContainer } from '../../../src/index/testing.ts'

const FOLDER = join(process.env['CI_WORK'] ?? '', 'testcontainers/package/build')

test.runIf(existsSync(FOLDER))('the containers have each public method of the real ones (needs .ci/with-tools)', async () => {
  const container = new KafkaContainer()
  await using started = await container.start()
  for (const [file, ours] of Object.entries({
    'kafka-container': container,
    'generic-container/generic-container': container,
    'generic-container/abstract-started-container': started,
  })) {
    const methods = readFileSync(join(FOLDER, `${file}.d.ts`), 'utf8').match(/(?<=^ {4})\w+(?=[(<])/gm)!
    expect(
      methods.filter(name => !(name in ours)),
      file,
    ).toEqual([])
  }
})
