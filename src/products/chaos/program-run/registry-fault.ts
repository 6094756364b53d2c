// The fault of the schema registry, for the table in experiments.ts. Clients keep each schema, so only a new process meets it.
import { beginBacklog, patienceMs } from './aiming.ts'
import type { Profile } from './profile.ts'
import type { Testbed } from './testbed.ts'

/** Confluent's clients try again three times, with pauses of up to 7 s in all. */
const OUTAGE_MS = 10_000

export async function restartWithoutRegistry(testbed: Testbed, profile: Profile): Promise<string | undefined> {
  const { log, supervisor, ledger } = testbed
  const [gate, sinceMs] = [testbed.registry!, testbed.nowMs()]
  const { refusedCount } = gate
  const isHit = () => gate.refusedCount > refusedCount
  const backlog = beginBacklog(testbed, profile)
  for (const each of supervisor.newest) supervisor.kill(each)
  log.note({ type: 'fault', kind: 'registry', text: 'the schema registry responds with 503' })
  gate.isClosed = true
  try {
    await testbed.must('its request for a schema', patienceMs(profile), () => isHit() || ledger.hasOutputSince(sinceMs))
    if (isHit()) await testbed.wait('the end of the fault', OUTAGE_MS)
  } finally {
    // The next experiment has the same gate.
    gate.isClosed = false
  }
  backlog.end()
  log.note({ type: 'healed', text: 'the schema registry works again' })
  return isHit() ? undefined : 'it has worked without a request to the registry'
}
