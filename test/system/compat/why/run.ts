// node dist/test/system/compat/why/run.js HOST:PORT: makes each cause of a standstill on a running cluster, such as Apache Kafka,
// and checks that the first sentence of `ottla why` names it.
import { setTimeout as sleep } from 'node:timers/promises'
import { CLI } from '../../../harness/broker.ts'
import { run } from '../../../harness/process.ts'
import { CASES, type Case, play } from '../../../products/operations/why/cases.ts'

/** Members take some seconds to join a group of Apache Kafka. */
const TIMEOUT_MS = 60_000

async function check(each: Case, bootstrap: string): Promise<boolean> {
  const name = `${each.kind}-${Date.now().toString(36)}`
  const end = await play(each, bootstrap, name)
  const deadline = Date.now() + TIMEOUT_MS
  try {
    for (;;) {
      const text = (await run(process.execPath, [CLI, 'why', name, '-b', bootstrap], { expect: 'any' })).stdout.toString()
      const isNamed = each.sentence.test(text.split('\n')[0]!)
      if (isNamed || Date.now() > deadline) {
        console.log(`${isNamed ? 'ok' : 'FAILED'}: ${each.kind}\n${text}`)
        return isNamed
      }
      await sleep(1000)
    }
  } finally {
    await end()
  }
}

const [bootstrap] = process.argv.slice(2)
if (bootstrap === undefined) throw new Error('give the address of a broker: HOST:PORT')
for (const each of Object.values(CASES)) if (!(await check(each, bootstrap))) process.exitCode = 1
