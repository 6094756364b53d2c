import { expect, onTestFinished, test } from 'vitest'
import { run } from '../../../bin/commands/chaos/program-run.ts'

test('a refusal that quotes the command has no password of --proxy', async () => {
  const address = 'root:hunter2@tcp(localhost:3399)/'
  const command = `shop ${address}`
  process.argv.push(command)
  onTestFinished(() => void process.argv.pop())
  await expect(run([command], { in: ['a'], out: ['b'], proxy: [`DSN=${address}`] })).rejects.toThrow('cannot run shop root:***@tcp')
})
