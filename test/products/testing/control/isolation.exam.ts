// Tests in another language share a cluster through the control API, and none sees anything of another.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { CLI } from '../../../harness/broker.ts'
import { run } from '../../../harness/process.ts'

const PROGRAM = fileURLToPath(new URL('./isolation.py', import.meta.url))
const hasClient = spawnSync('python3', ['-c', 'import confluent_kafka']).status === 0

test.skipIf(!hasClient)(
  `200 tests in random order, a fifth of which leave a mess${hasClient ? '' : ' (needs python3 with the package confluent_kafka)'}`,
  async () => {
    const command = [CLI, 'run', '-n', '3', '--topic', 'shared', '--', 'python3', PROGRAM, '1']
    const { stdout } = await run(process.execPath, command, { timeoutMs: 880_000 })
    expect(JSON.parse(stdout.toString())).toMatchObject({ tests: 200 })
  },
  900_000,
)
