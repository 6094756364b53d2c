// Formats messages of the quorum for traces and text scenarios.
import type { RaftMessage, SnapshotId } from '../../src/raft/messages.ts'
import type { EntryBatch } from '../../src/raft/store.ts'

/**
 * Formats a message, such as `1>2 vote epoch=5 last=4@17`: sender, receiver, type, the sender's epoch, and details.
 * `4@17` is a log with last epoch 4 and end offset 17.
 */
export function messageText(message: RaftMessage): string {
  const { from, to, type, epoch } = message
  return [`${from}>${to}`, type, `epoch=${epoch}`, ...details(message)].join(' ')
}

function details(message: RaftMessage): string[] {
  switch (message.type) {
    case 'preVote':
    case 'vote':
      return [`last=${message.lastEpoch}@${message.endOffset}`]
    case 'preVoteAnswer':
      return [message.granted ? 'granted' : 'refused', ...leader(message.leaderId), ...(message.isVoting === true ? ['voting'] : [])]
    case 'voteAnswer':
      return [message.granted ? 'granted' : 'refused', ...leader(message.leaderId)]
    case 'beginQuorumEpoch':
      return []
    case 'endQuorumEpoch':
      return [`successors=${message.successors.join(',')}`]
    case 'fetch':
      return [`last=${message.lastEpoch}@${message.fetchOffset}`, `flushed=${message.flushedOffset}`, `hw=${message.highWatermark}`]
    case 'flushReport':
      return [`last=${message.lastEpoch}@${message.fetchOffset}`, `flushed=${message.flushedOffset}`]
    case 'fetchRefused':
      return leader(message.leaderId)
    case 'fetchAnswer': {
      const { diverging, snapshot, batches, split } = message
      if (split !== undefined)
        return [`to=${message.lastEpoch}@${message.fetchOffset}`, `split=${split.commonOffset}`, ...(split.mustYield ? ['yield'] : [])]
      const verdict =
        diverging !== null
          ? [`diverging=${diverging.epoch}@${diverging.endOffset}`]
          : snapshot !== null
            ? [`snapshot=${idText(snapshot)}`]
            : []
      return [`to=${message.lastEpoch}@${message.fetchOffset}`, `hw=${message.highWatermark}`, ...verdict, ...batches.map(batchText)]
    }
    case 'fetchSnapshot':
      return [idText(message.snapshot), `part=${message.index}`]
    case 'snapshotChunk':
      return [idText(message.snapshot), `part=${message.index}/${message.chunkCount}`]
  }
}

/** Formats a batch as `epoch@base+count`. */
export function batchText({ baseOffset, epoch, payloads }: EntryBatch): string {
  return `${epoch}@${baseOffset}+${payloads.length}`
}

export function idText({ epoch, endOffset }: SnapshotId): string {
  return `${epoch}@${endOffset}`
}

function leader(leaderId: number): string[] {
  return leaderId === -1 ? [] : [`leader=${leaderId}`]
}
