import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { built } from '../../../build/root.ts'
import { freeze, thaw } from '../../../src/products/local-cluster/freeze.ts'

const MEMBER = `import { standStill } from '${pathToFileURL(built('src/products/local-cluster/freeze.js')).href}'
process.on('message', message => message.while ? standStill(message.while) : process.send(message))
process.send('ready')`

test.each([
  ['with signals', true],
  ['without signals, as on Windows', false],
])('a frozen process answers nothing until it is thawed, %s', async (_how, hasSignals) => {
  const child = spawn(process.execPath, ['--input-type=module', '-e', MEMBER], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  try {
    await once(child, 'message')
    freeze(child, hasSignals)
    const answers: unknown[] = []
    child.on('message', answer => answers.push(answer))
    child.send('hello')
    await new Promise(resolve => setTimeout(resolve, 300))
    expect(answers).toEqual([])
    const answered = once(child, 'message')
    thaw(child, hasSignals)
    expect(await answered).toContain('hello')
  } finally {
    child.kill('SIGKILL')
  }
})
