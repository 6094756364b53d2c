// How a request to the controller travels between our nodes: the bytes `[version, operation number]`, then the request. The answer is
// `[version]`, then the offset and the response.
import { INVALID_REQUEST, KafkaError, ProtocolError, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import type { Schema } from '../../protocol/schema.ts'
import { Writer } from '../../protocol/writer.ts'
import { OPERATION_NAMES, OPERATIONS, type OperationName, type OperationResult } from './operations.ts'

const VERSION = 1
/** Limit of the memory that a message may decode to: 10,000 topics with their configs, and more logs than a broker has files. */
const MAX_DECODED_BYTES = 128 * 1024 * 1024

const nameByNumber = new Map(OPERATION_NAMES.map(name => [OPERATIONS[name].number, name]))

/** @throws KafkaError INVALID_REQUEST: a string is too long */
export function encodeOperation(name: OperationName, request: unknown): Uint8Array[] {
  const { number, messages } = OPERATIONS[name]
  const w = new Writer()
  w.int16((VERSION << 8) | number)
  messages.request.at(0).encode(request as never, w)
  return w.done()
}

/** @throws KafkaError UNSUPPORTED_VERSION | INVALID_REQUEST */
export function decodeOperation(payload: Buffer): { readonly name: OperationName; readonly request: unknown } {
  if (payload.length < 2 || payload[0] !== VERSION)
    throw new KafkaError(UNSUPPORTED_VERSION, `The controller request has version ${payload[0]}, but this node expects version ${VERSION}.`)
  const name = nameByNumber.get(payload[1]!)
  if (name === undefined) throw new KafkaError(UNSUPPORTED_VERSION, `The controller has no operation ${payload[1]}.`)
  return { name, request: decode(OPERATIONS[name].messages.request, payload, 2) }
}

export function encodeAnswer(name: OperationName, { response, offset }: OperationResult<unknown>): Uint8Array[] {
  const w = new Writer()
  w.int16(VERSION << 8)
  OPERATIONS[name].messages.response.at(0).encode({ offset, response } as never, w)
  return w.done()
}

/** @throws KafkaError UNSUPPORTED_VERSION | INVALID_REQUEST */
export function decodeAnswer(name: OperationName, payload: Buffer): OperationResult<unknown> {
  if (payload.length < 2 || payload[0] !== VERSION)
    throw new KafkaError(
      UNSUPPORTED_VERSION,
      `The controller's response has version ${payload[0]}, but this node expects version ${VERSION}.`,
    )
  const { offset, response } = decode(OPERATIONS[name].messages.response, payload, 2)
  return { offset: offset as number, response }
}

function decode(message: Schema, payload: Buffer, from: number): Record<string, unknown> {
  if (payload.length > MAX_DECODED_BYTES) throw new KafkaError(INVALID_REQUEST, `${message.name}: ${payload.length} bytes`)
  try {
    return message.at(0).decodePrefix(payload, from, payload.length, MAX_DECODED_BYTES)
  } catch (cause) {
    if (cause instanceof ProtocolError) throw new KafkaError(INVALID_REQUEST, `${message.name}: ${cause.message}`, { cause })
    throw cause
  }
}
