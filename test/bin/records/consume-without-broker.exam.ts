// `ottla consume` waits for a broker without a time limit, and reports that it waits.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { ottla, Running, startBroker } from '../processes.ts'

const directory = mkdtempSync(join(tmpdir(), 'ottla-consume-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))

test.each([[[]], [['-g', 'group']]])(
  'consume %j reports when its broker is gone and when it is back, and continues to read',
  async args => {
    const broker = await startBroker(['--port', '0', '--data', directory])
    const server = ['-b', broker.bootstrap]
    const topic = `t${args.length}`
    expect((await ottla(['topic', 'create', topic, ...server])).code).toBe(0)
    const consuming = new Running(['consume', topic, '--from-beginning', ...args, ...server])
    const says = async (text: string) => {
      const deadline = Date.now() + 30_000
      while (!consuming.err.includes(text)) {
        if (Date.now() > deadline) throw new Error(`no ${JSON.stringify(text)} in ${JSON.stringify(consuming.err)}`)
        await new Promise(resolve => setTimeout(resolve, 20))
      }
    }
    await ottla(['produce', topic, ...server], { stdin: 'before\n' })
    await consuming.prints('before')
    await broker.stop()
    await says(`no broker responds: ${broker.bootstrap} refused the connection; waiting for one\n`)
    const again = await startBroker(['--port', broker.bootstrap.split(':')[1]!, '--data', directory])
    await says('connected again\n')
    await ottla(['produce', topic, ...server], { stdin: 'after\n' })
    await consuming.prints('after')
    consuming.child.kill('SIGTERM')
    await consuming.exit
    await again.stop()
  },
)
