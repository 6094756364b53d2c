// Maps PRODUCER_FENCED to an error that older clients know.
import { INVALID_PRODUCER_EPOCH, PRODUCER_FENCED } from '../../protocol/errors.ts'

/** @param knowsFenced  the version of the request has the error PRODUCER_FENCED. Older clients get INVALID_PRODUCER_EPOCH (KIP-588) */
export function fencedError(errorCode: number, knowsFenced: boolean): number {
  return errorCode === PRODUCER_FENCED && !knowsFenced ? INVALID_PRODUCER_EPOCH : errorCode
}
