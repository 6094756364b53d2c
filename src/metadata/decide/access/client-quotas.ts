// AlterClientQuotas (49). The function returns the response body of that API. The quotas of each entity are changed together, or not at
// all.
// Facts: KIP-546; org.apache.kafka.controller.ClientQuotaControlManager. Where we differ: an address must be an IP address, because a name
// is resolved on no node.
import {
  type ClientQuotaKey,
  CONNECTION_RATE,
  ENTITY_TYPES,
  inKafkasOrder,
  keyOfEntity,
  type QuotaEntity,
} from '../../../limits/client-quotas.ts'
import type { AlterClientQuotas } from '../../../protocol/api/49-alter-client-quotas.ts'
import { INVALID_REQUEST, UNSUPPORTED_VERSION } from '../../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import type { MetadataImage } from '../../image/image.ts'
import type { MetadataRecord } from '../../image/records.ts'
import { formatLevel, tooEarly } from '../../image/release.ts'
import { type ApiError, apiError, type Decision, duplicatesOf, SUCCESS } from '../decision.ts'

/** Nodes of level 1 cannot read quotas. */
const QUOTA_LEVEL = 2

type Entry = RequestOf<typeof AlterClientQuotas>['entries'][number]

interface Bounds {
  /** The type of the quota in Kafka limits it. */
  readonly max: number
  /** A fraction is refused. */
  readonly isWhole: boolean
}

const ANY_NUMBER: Bounds = { max: Number.MAX_VALUE, isWhole: false }
const INT64: Bounds = { max: 2 ** 63, isWhole: true }
const INT32: Bounds = { max: 2 ** 31 - 1, isWhole: true }
const KEYS_OF_CLIENTS: Readonly<Record<ClientQuotaKey, Bounds>> = {
  producer_byte_rate: INT64,
  consumer_byte_rate: INT64,
  request_percentage: ANY_NUMBER,
  controller_mutation_rate: ANY_NUMBER,
}
const KEYS_OF_ADDRESSES = { [CONNECTION_RATE]: INT32 }
/** Rates that programs have computed are seldom exact. */
const MAX_FRACTION = 1e-6

export function decideAlterClientQuotas(
  image: MetadataImage,
  { entries, validateOnly }: RequestOf<typeof AlterClientQuotas>,
): Decision<ResponseOf<typeof AlterClientQuotas>> {
  const duplicates = duplicatesOf(entries.map(({ entity }) => keyOfEntity(entityOf(entity))))
  const records: MetadataRecord[] = []
  const answers = entries.map(entry => {
    const entity = entityOf(entry.entity)
    const refusal =
      formatLevel(image) < QUOTA_LEVEL
        ? apiError(UNSUPPORTED_VERSION, tooEarly('Client quotas need', QUOTA_LEVEL))
        : duplicates.has(keyOfEntity(entity))
          ? apiError(INVALID_REQUEST, 'The request contains this entity more than once.')
          : refusalOf(entry)
    if (refusal === undefined) records.push(...changesOf(image, entity, entry))
    return { ...(refusal ?? SUCCESS), entity: inKafkasOrder(entry.entity) }
  })
  return { records: validateOnly ? [] : records, response: { entries: answers } }
}

function entityOf(parts: Entry['entity']): QuotaEntity {
  return Object.fromEntries(parts.map(({ entityType, entityName }) => [entityType, entityName]))
}

function changesOf(image: MetadataImage, entity: QuotaEntity, { ops }: Entry): MetadataRecord[] {
  const values = image.clientQuotas.get(keyOfEntity(entity))?.values
  return ops
    .map(({ key, value, remove }) => ({ key, value: remove ? null : value }))
    .filter(({ key, value }) => (values?.get(key) ?? null) !== value)
    .map(change => ({ type: 'clientQuotaChanged', entity, ...change }))
}

function refusalOf({ entity, ops }: Entry): ApiError | undefined {
  const refuse = (message: string) => apiError(INVALID_REQUEST, message)
  const types = entity.map(({ entityType }) => entityType)
  if (types.length === 0) return refuse('Invalid empty client quota entity')
  if (new Set(types).size < types.length) return refuse('Invalid client quota entity, duplicate entity entry')
  const known: readonly string[] = ENTITY_TYPES
  const odd = types.find(type => !known.includes(type))
  if (odd !== undefined) return refuse(`Unhandled client quota entity type: ${odd}`)
  const empty = entity.find(({ entityName }) => entityName === '')
  if (empty !== undefined) return refuse(`Empty ${empty.entityType} not supported`)
  const isAddress = types.includes('ip')
  if (isAddress && types.length > 1)
    return refuse('Invalid quota entity combination, IP entity should not be combined with User or ClientId')
  const address = isAddress ? entity[0]!.entityName : null
  if (address !== null && !isIpAddress(address)) return refuse(`${address} is not a valid IP address.`)
  const twice = duplicatesOf(ops.map(({ key }) => key))
  if (twice.size > 0) return refuse(`Duplicate quota key ${[...twice].join()}`)
  const keys: Readonly<Record<string, Bounds>> = isAddress ? KEYS_OF_ADDRESSES : KEYS_OF_CLIENTS
  for (const { key, value, remove } of ops) {
    if (remove) continue
    if (!Object.hasOwn(keys, key)) return refuse(`Invalid configuration key ${key}`)
    if (!(value > 0)) return refuse(`Quota ${key} must be greater than 0`)
    const { max, isWhole } = keys[key]!
    if (value > max) return refuse(`Proposed value for ${key} is too large.`)
    if (isWhole && Math.abs(value - Math.round(value)) > MAX_FRACTION) return refuse(`${key} cannot be a fractional value.`)
  }
  return undefined
}

function isIpAddress(text: string): boolean {
  const isIpv4 = /^\d{1,3}(\.\d{1,3}){3}$/.test(text)
  return (isIpv4 && URL.canParse(`http://${text}`)) || (/^[0-9a-f:.]*:[0-9a-f:.]*$/i.test(text) && URL.canParse(`http://[${text}]`))
}
