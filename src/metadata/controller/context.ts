// The facts that a decide function may use besides the image and the request.
import type { QuorumDescription } from '../../raft/core/quorum.ts'
import type { DecisionContext } from '../decide/decision.ts'
import type { VoterFormats } from '../decide/features.ts'
import type { KnownAddresses } from '../decide/voter-changes.ts'
import type { ClockComparison } from './clocks.ts'
import type { LeadershipWatch } from './leadership/leadership-watch.ts'
import type { SessionKeeper } from './session-keeper.ts'

/**
 * The controller has one such object. `sessions`, `clocks` and `leaders` are new each time it becomes active, and undefined otherwise.
 */
export interface ControllerContext extends DecisionContext, KnownAddresses {
  readonly wallTimeMs: () => number
  readonly quorum: () => QuorumDescription
  /** The formats that each voter can read. */
  readonly formatsOfVoters: () => VoterFormats
  sessions: SessionKeeper | undefined
  clocks: ClockComparison | undefined
  leaders: LeadershipWatch | undefined
}
