// Which voters this node reaches, and a warning in the log while no controller is elected. An operator must be able to tell a majority that
// is down from one that runs and cannot elect: a recovery of the quorum helps only in the first case, and can lose metadata.
import type { Env, Timer } from '../../env/env.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'
import { isMajorityReached, MAJORITY_RUNS_ADVICE, type VoterReport } from '../../metrics/node-report.ts'
import type { RpcIdentity } from '../../net/rpc/rpc.ts'
import type { Voter } from '../../raft/types.ts'

const LOG_EVERY_MS = 10_000

export interface VoterWatchOptions {
  readonly self: Voter
  readonly quorum: { readonly voters: readonly Voter[]; readonly epoch: number }
  readonly publisher: MetadataPublisher
  /** Returns the identity of another node; undefined while there is no connection to it. */
  readonly connected: (nodeId: number) => RpcIdentity | undefined
}

export class VoterWatch {
  readonly #env: Env
  readonly #o: VoterWatchOptions
  /** Runs while no leader is known. */
  #timer: Timer | undefined

  constructor(env: Env, options: VoterWatchOptions) {
    this.#env = env
    this.#o = options
    options.publisher.subscribe({
      applied: () => {},
      leaderChanged: ({ leaderId }) => (leaderId === -1 ? this.#warnLater() : this.close()),
    })
  }

  /** A node with another data directory than its voter's has no vote, so that voter is not reached. */
  report(): VoterReport[] {
    const { self, quorum, connected } = this.#o
    return quorum.voters.map(({ nodeId, directoryId }) => ({
      nodeId,
      isReached: (nodeId === self.nodeId ? self : connected(nodeId))?.directoryId === directoryId,
    }))
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #warnLater(seconds = LOG_EVERY_MS / 1000): void {
    this.#timer ??= this.#env.clock.setTimer(LOG_EVERY_MS, () => {
      const voters = this.report()
      const missing = voters.flatMap(({ nodeId, isReached }) => (isReached ? [] : [nodeId]))
      const fields = { seconds, epoch: this.#o.quorum.epoch, voters: voters.map(({ nodeId }) => nodeId), missing }
      if (isMajorityReached(voters))
        this.#env.logger.log('warn', 'found no controller although a majority of the voters runs', {
          ...fields,
          advice: MAJORITY_RUNS_ADVICE,
        })
      else
        this.#env.logger.log('warn', 'found no controller: a majority of the voters is missing', {
          ...fields,
          advice: 'start those voters',
        })
      this.#timer = undefined
      this.#warnLater(seconds + LOG_EVERY_MS / 1000)
    })
  }
}
