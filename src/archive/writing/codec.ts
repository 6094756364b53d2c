// The steps of messages.ts as bytes. They are JSON, and are checked before anything acts on them. Unknown fields and steps are passed over,
// because a later release may add some.
import type { ArchiveHost } from '../../broker/maintenance/archive.ts'
import type { EpochEntry } from '../../log/state/epochs.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { whyUnfit } from '../../util/input/check-json.ts'
import * as json from '../../util/input/schema.ts'
import { choice, extensible, flag, list, number, optional, orNull, pair, type Schema, text, whole } from '../../util/input/schema.ts'
import { type ArchivedPartition, EXTENT_KINDS, type Extent, type PartitionExtent } from '../format/catalogue.ts'
import type { ManifestName } from '../format/names.ts'
import type { Refusal } from '../ownership/memory.ts'
import type { KnownArchive, ToldArchive } from '../ownership/standing.ts'
import type { WriterEpochId } from './fencing.ts'
import type { AskStep, BrokerStanding, Copied, RoundId, StepName, StepRequest, Steps } from './messages.ts'

type RequestOf<N extends StepName> = Steps[N]['request']
type AnswerOf<N extends StepName> = Steps[N]['answer']

/** The last time that a `Date` can hold. */
const MAX_TIME_MS = 8.64e15

const ID = text(undefined, { minLength: 22, maxLength: 22 })
const DONE = flag() as json.Value as Schema<true>
const round = extensible<RoundId>({ epoch: whole(), writerId: text(), number: whole() })
const MANIFEST_NAME = extensible<ManifestName>({
  epoch: whole(),
  sequence: whole(),
  timeMs: { ...number(), minimum: 0, maximum: MAX_TIME_MS },
  writerId: text(),
})
const PARTITION_SET = list(pair(ID, list(whole())))
const EXTENT = extensible<Extent>({
  kind: choice(EXTENT_KINDS),
  name: text(),
  position: whole(),
  sizeBytes: whole(),
  checksum: whole(),
  baseOffset: whole(),
  endOffset: whole(),
  maxTimestamp: number(),
  copiedAtMs: number(),
})
const PARTITION = extensible<ArchivedPartition>({
  topicId: ID,
  partition: whole(),
  logStartOffset: whole(),
  endOffset: whole(),
  epochs: list(extensible<EpochEntry>({ epoch: whole(), startOffset: whole() })),
  behindSinceMs: orNull(number()),
  extents: list(EXTENT),
})

const PARTITION_EXTENTS = list(extensible<PartitionExtent>({ topicId: ID, partition: whole(), extent: EXTENT }))
const KNOWN = orNull(
  extensible<KnownArchive>({ id: text(), generation: whole(), sinceMs: number(), foreignEpochs: list(pair(whole(), whole())) }),
)
/** Release 0.3.0 takes every step that it does not know for one of a round, and passes it over only if it names a round. */
const NO_ROUND: RoundId = { epoch: 0, writerId: '', number: 0 }

const STEPS: { readonly [N in StepName]: { readonly request: Schema<RequestOf<N>>; readonly answer: Schema<AnswerOf<N>> } } = {
  begin: {
    request: extensible<RequestOf<'begin'>>({
      round,
      newest: orNull(MANIFEST_NAME),
      sequence: whole(),
      acceptsFrom: whole(),
      removed: list(ID),
      archive: optional(extensible<ToldArchive>({ known: KNOWN, isConfirmed: flag() })),
      damaged: optional(list(text())),
    }),
    answer: extensible<AnswerOf<'begin'>>({ newer: orNull(MANIFEST_NAME), oldestPending: whole(), suspects: optional(PARTITION_EXTENTS) }),
  },
  pause: { request: extensible<RequestOf<'pause'>>({ round }), answer: DONE },
  cut: { request: extensible<RequestOf<'cut'>>({ round, of: choice(['positions', 'records']) }), answer: DONE },
  resume: {
    request: extensible<RequestOf<'resume'>>({ round }),
    answer: extensible<AnswerOf<'resume'>>({
      wasPaused: flag(),
      exact: PARTITION_SET,
      metadataOffset: whole(),
      lackingCount: optional(whole()),
    }),
  },
  copy: {
    request: extensible<RequestOf<'copy'>>({ round }),
    answer: json.either(extensible<Copied>({ changed: list(PARTITION), whole: PARTITION_SET }), choice(['busy'])),
  },
  noted: { request: extensible<RequestOf<'noted'>>({ round, newest: MANIFEST_NAME, wholeAtMs: number() }), answer: DONE },
  hurry: { request: extensible<RequestOf<'hurry'>>({ reason: choice(['segment', 'stop']) }), answer: DONE },
  isFailing: { request: extensible<object>({}), answer: flag() },
  standing: {
    request: extensible<object>({}),
    answer: extensible<BrokerStanding>({
      incarnationId: text(),
      stoppedBrokerEpoch: whole(undefined, -1),
      met: list(extensible<WriterEpochId>({ epoch: whole(), writerId: text() })),
      known: KNOWN,
      keptNote: orNull(MANIFEST_NAME),
      claimedAs: list(text()),
      joinedEpoch: optional(whole()),
      refusal: orNull(extensible<Refusal>({ epoch: whole(), writerId: text(), cause: optional(text()) })),
      damaged: list(text()),
      canWrite: flag(),
    }),
  },
  patch: { request: extensible<RequestOf<'patch'>>({ damaged: PARTITION_EXTENTS }), answer: json.either(list(whole()), choice(['busy'])) },
}

/** @returns undefined for a step of a later release @throws ProtocolError */
export function decodeRequest(payload: Buffer): StepRequest | undefined {
  const request = parse(payload, extensible<{ step: string }>({ step: text() }))
  return Object.hasOwn(STEPS, request.step) ? checked(request, STEPS[request.step as StepName].request as json.Value) : undefined
}

/** @param answer  undefined: this broker takes no part */
export function encodeAnswer(answer: unknown): Buffer {
  return Buffer.from(JSON.stringify(answer) ?? '')
}

/** As with other messages between brokers, an answer that cannot be read counts as none. */
export function askerOf({ broker }: { readonly broker: Pick<ArchiveHost['broker'], 'request'> }): AskStep {
  return async (brokerId, step, request) => {
    const answer = await broker.request(brokerId, 'archive', {
      payload: Buffer.from(JSON.stringify({ step, round: NO_ROUND, ...request })),
    })
    try {
      return answer === undefined || answer.payload.length === 0 ? undefined : parse(answer.payload, STEPS[step].answer)
    } catch (error) {
      if (error instanceof ProtocolError) return undefined
      throw error
    }
  }
}

function parse<T>(payload: Buffer, schema: Schema<T>): T {
  try {
    return checked(JSON.parse(payload.toString()), schema)
  } catch (error) {
    throw error instanceof SyntaxError ? new ProtocolError('an archive message between brokers is not JSON') : error
  }
}

function checked<T>(value: unknown, schema: Schema<T>): T {
  const reason = whyUnfit(value, schema, 'message')
  if (reason !== undefined) throw new ProtocolError(`an archive message between brokers is invalid: ${reason}`)
  return value as T
}
