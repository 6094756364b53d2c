// Builds the state of an open log from the result of its recovery.
import { storedRemovals } from '../compaction/removals.ts'
import type { LogConfig } from '../config.ts'
import { Checkpoints } from '../directory/checkpoints.ts'
import { NO_REACHED_EPOCH } from '../directory/durable-state.ts'
import type { LogDirectory } from '../directory/log-directory.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import { HotTail, type IsAwaited } from '../segments/hot-tail.ts'
import { openWriter } from '../segments/write-queue.ts'
import { LeaderEpochs } from '../state/epochs.ts'
import { failLog } from '../state/failure.ts'
import type { LogListener, LogState, SharedLogResources } from '../state/state.ts'
import type { RecoveredLog } from './recovery.ts'

export function openState(
  recovered: RecoveredLog,
  o: { shared: SharedLogResources; directory: LogDirectory; config: LogConfig; isAwaited: IsAwaited | undefined; listener: LogListener },
): LogState {
  const { shared, directory, config, listener } = o
  const { state, segments, producers, endOffset } = recovered
  const { env } = shared
  const isLoose = state.marks.has('loose')
  const fail = (error: Error) => failLog(log, error)
  const log: LogState = {
    shared,
    directory,
    listener,
    config,
    phase: 'open',
    refusal: undefined,
    exclusive: Promise.resolve(),
    bytesBeforeTruncation: 0,
    truncationCount: 0,
    segments,
    logStartOffset: Math.min(state.remoteStartOffset ?? state.localStartOffset, state.localStartOffset),
    localStartOffset: state.localStartOffset,
    logEndOffset: endOffset,
    writer: openWriter(endOffset),
    hotTail: new HotTail(shared.hotTails, { clock: env.clock, isAwaited: o.isAwaited }),
    reads: { cursors: undefined, replacing: undefined, replacedCount: 0 },
    checkpoints: new Checkpoints({ directory, pace: shared.pace, logger: env.logger, fail, found: recovered }),
    producers,
    replicatedOffset: state.localStartOffset,
    epochs: new LeaderEpochs(recovered.epochs),
    reached: state.reached ?? NO_REACHED_EPOCH,
    nextReached: undefined,
    epochWrites: { count: 0, hasFailed: false, waiting: [] },
    isCreated: state.marks.has('created'),
    hasGaps: state.marks.has('gaps'),
    isUncompared: state.marks.has('uncompared'),
    hasLostStart: state.marks.has('startLost'),
    gapBarrier: Number.POSITIVE_INFINITY,
    removals: storedRemovals(state),
    loose: { isWanted: config.flushMessages !== 1, isMarked: isLoose, isDurable: isLoose, acknowledgedTo: 0 },
  }
  log.epochs.follow(log)
  producers.postponeExpiry({ now: env.clock.wallTime(), expirationMs: config.producerIdExpirationMs })
  shared.producers.note(producers)
  if (!recovered.isCatalogCurrent) log.checkpoints.rebuild(recovered, encodeProducers(producers))
  return log
}
