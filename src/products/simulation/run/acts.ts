// The acts of the programs in a run. If two runs of a seed differ, the first act that differs leads to the cause.

import { Produce } from '../../../protocol/api/00-produce.ts'
import { ProtocolError } from '../../../protocol/errors.ts'
import { decodeBatch } from '../../../protocol/records.ts'
import type { Api, RequestOf } from '../../../protocol/schema.ts'
import { crc32c } from '../../../util/crc32c.ts'
import { type Exchange, topicName } from '../../chaos/aims/requests.ts'
import { valueText } from '../../testing/fixtures/sight.ts'
import { decodeValue } from '../../testing/fixtures/values.ts'
import { callSite } from '../sandbox/call-site.ts'
import { seconds } from './story.ts'

const MAX_UNPACKED_BYTES = 16 * 1024 * 1024

export interface Act {
  readonly atMs: number
  readonly text: string
  /** The place in the program, if the act was seen there. */
  readonly stack?: Error
}

export function requestAct({ api, broker, sender, request }: Exchange): string {
  if (api !== (Produce as Api)) return `${sender} sends ${api.name}${groupOf(request)}`
  const parts = (request as RequestOf<typeof Produce>).topicData.flatMap(topic =>
    topic.partitionData.map(({ index, records }) => `${batchText(records ?? Buffer.alloc(0))} to ${topicName(broker, topic)}-${index}`),
  )
  return `${sender} writes ${parts.join(' and ')}`
}

function groupOf(request: unknown): string {
  const { groupId } = request as { readonly groupId?: string }
  return groupId === undefined ? '' : ` for group ${groupId}`
}

function batchText(bytes: Buffer): string {
  const checksum = `checksum ${(crc32c(bytes, 0, bytes.length) >>> 0).toString(16)}`
  try {
    const [first, ...others] = decodeBatch(bytes, 0, { maxBytes: MAX_UNPACKED_BYTES })
    return `${valueText(decodeValue(first?.value ?? null))}${others.length === 0 ? '' : ` and ${others.length} more`} (${checksum})`
  } catch (error) {
    if (error instanceof ProtocolError) return `a damaged batch (${checksum})`
    throw error
  }
}

/** Describes the first difference between the acts of two runs, in lines. */
export function firstDifference(one: readonly Act[], other: readonly Act[]): string[] {
  const index = [...one, undefined].findIndex((act, at) => act?.text !== other[at]?.text || act?.atMs !== other[at]?.atMs)
  if (index === -1) return ['The programs set the same timers and sent the same records, but other bytes in their requests differ.']
  return ['The first difference:', `  in one run    ${actText(one[index])}`, `  in the other  ${actText(other[index])}`]
}

function actText(act: Act | undefined): string {
  if (act === undefined) return 'nothing more happens'
  const site = act.stack && callSite(act.stack)
  const inner = site?.place?.includes('node_modules') ? undefined : site?.innermostPackage
  return `${seconds(act.atMs)}  ${act.text}${site?.place === undefined ? '' : `, at ${site.place}`}${inner === undefined ? '' : ` (package ${inner})`}`
}
