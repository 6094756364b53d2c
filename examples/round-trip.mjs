// Sends records to a broker, kills the broker with SIGKILL, and reads the records after a restart.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

const OTTLA = fileURLToPath(new URL('../dist/bin/ottla.js', import.meta.url))
const RECORDS = ['de:hallo', 'en:hello', 'fi:moi', 'it:ciao', 'tr:merhaba']
const data = mkdtempSync(join(tmpdir(), 'ottla-round-trip-'))

/** Starts a broker, calls `use` with a function that runs a command against it, and kills the broker. */
async function withBroker(use) {
  const broker = spawn(process.execPath, [OTTLA, 'start', '--data', data, '--port', '0', '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exited = once(broker, 'exit')
  try {
    for await (const line of createInterface(broker.stdout)) {
      const { bootstrap } = JSON.parse(line)
      console.log(`broker ${broker.pid} serves ${bootstrap}`)
      return use((words, input) =>
        execFileSync(process.execPath, [OTTLA, ...words.split(' '), '-b', bootstrap], { input, encoding: 'utf8' }),
      )
    }
    throw new Error('the broker did not start')
  } finally {
    broker.kill('SIGKILL')
    await exited
  }
}

try {
  await withBroker(ottla => {
    console.log(ottla('topic create greetings --partitions 3').trim())
    ottla('produce greetings -k :', RECORDS.join('\n'))
  })
  console.log('killed with SIGKILL, starting again on the same data')
  const read = await withBroker(ottla => ottla('consume greetings --from-beginning -e -k :').trim())
  console.log(read)
  assert.deepEqual(read.split('\n').sort(), RECORDS)
  console.log(`all ${RECORDS.length} records came back`)
} finally {
  rmSync(data, { recursive: true, force: true, maxRetries: 5 })
}
