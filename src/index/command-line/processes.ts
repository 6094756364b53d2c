// For the commands that a chaos run starts.
import { guard } from '../../env/real/processes/guard.ts'
import { realRandom } from '../../env/real/random.ts'
import { type PostgresTraces, removePostgres } from '../../products/chaos/dependencies/postgres/databases.ts'

export { Launcher, type Program } from '../../env/real/processes/launcher.ts'

/** Waits for the end of a run, and removes what it has left. */
export async function guardRun(mark: string): Promise<void> {
  const traces = await guard(mark)
  if (traces !== undefined) await removePostgres(realRandom, traces as PostgresTraces)
}
