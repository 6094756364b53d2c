// Tells a cluster whose last writer has got an old data directory from a cluster that is wholly on old directories. A core: no I/O.
//
// In both, no broker may know the newest manifests. But a broker that takes part in a round first stores its place in the archive. So it
// is a witness: if its place is still that of the last round with two brokers, its directory is not an old copy.
//
// Example: broker 1 writes manifest 7 with brokers 2 and 3, which have stored 6 by then. They stop, and broker 1 writes 8 and 9 alone.
// Both of these say "witnessed up to 6". After a restart the brokers have these places:
//   3, 6, 6   only broker 1 is on an old directory, so the backup goes on
//   3, 4, 5   all are on old directories
//   7, 6, 6   all may have been copied while broker 1 ran alone, and nothing tells how much it has lost
import type { ManifestHeader } from '../format/manifests.ts'
import { compareStamps, type Stamp } from '../format/names.ts'
import type { BrokerStanding } from '../writing/messages.ts'

type Witnessed = Pick<ManifestHeader, 'epoch' | 'sequence' | 'alone'>
type Remembering = Pick<BrokerStanding, 'keptNote' | 'joinedEpoch'>

/** Returns the place that a broker other than `nodeId` had reached when the manifest was written. */
export function witnessedOf({ epoch, sequence, alone }: Witnessed, nodeId: number): Stamp {
  return alone?.nodeId === nodeId ? alone.witnessed : { epoch, sequence: sequence - 1 }
}

/**
 * Returns whether another broker than the last writer shows that its own directory is not an old copy.
 * @param nodeId  of the last writer, which is one of `brokers`
 */
export function hasWitness(newest: Witnessed, nodeId: number, brokers: ReadonlyMap<number, Remembering>): boolean {
  const needed = [witnessedOf(newest, nodeId), placeOf(brokers.get(nodeId)!)]
  return [...brokers].some(([id, broker]) => id !== nodeId && needed.every(place => compareStamps(placeOf(broker), place) >= 0))
}

/** The sequence is -1 before the first manifest of a writer epoch. */
function placeOf({ keptNote, joinedEpoch = 0 }: Remembering): Stamp {
  return keptNote !== null && keptNote.epoch >= joinedEpoch ? keptNote : { epoch: joinedEpoch, sequence: -1 }
}
