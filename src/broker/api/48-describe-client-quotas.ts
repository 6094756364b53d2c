// DescribeClientQuotas: the quotas of the users, client ids and addresses that match a filter. KIP-546. Sources:
// org.apache.kafka.image.ClientQuotasImage.
// - strict: only entities with exactly the types of the filter
import { ENTITY_TYPES, inKafkasOrder, type QuotaEntity } from '../../limits/client-quotas.ts'
import { DescribeClientQuotas } from '../../protocol/api/48-describe-client-quotas.ts'
import { INVALID_REQUEST, KafkaError, NONE, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'

type Component = RequestOf<typeof DescribeClientQuotas>['components'][number]

const EXACT = 0
const DEFAULT = 1
const ANY_SPECIFIED = 2

export const describeClientQuotas = handler(DescribeClientQuotas, {
  handle({ image }, { components, strict }, context) {
    requireOnCluster(context, 'DESCRIBE_CONFIGS')
    check(components)
    const fits = (entity: QuotaEntity) =>
      (!strict || Object.keys(entity).length === components.length) && components.every(component => isMatch(entity, component))
    const found = [...image.clientQuotas.values()].filter(({ entity }) => fits(entity))
    return {
      errorCode: NONE,
      errorMessage: null,
      entries: found.map(({ entity, values }) => ({
        entity: inKafkasOrder(Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))),
        values: valuesOf(values),
      })),
    }
  },
  failed: (_request, error) => ({ ...error, entries: null }),
})

/** Lists quota values in the same order as Kafka. That is the order of a Java HashMap, which changes when a fourth key resizes it. */
function valuesOf(values: ReadonlyMap<string, number>): { key: string; value: number }[] {
  const order = ['consumer_byte_rate', 'controller_mutation_rate', 'request_percentage']
  order.splice(values.size > 3 ? 0 : order.length, 0, 'producer_byte_rate')
  return [...values].map(([key, value]) => ({ key, value })).sort((a, b) => order.indexOf(a.key) - order.indexOf(b.key))
}

/** Validates the filter. @throws KafkaError INVALID_REQUEST or UNSUPPORTED_VERSION */
function check(components: readonly Component[]): void {
  const refuse = (message: string): never => {
    throw new KafkaError(INVALID_REQUEST, message)
  }
  const known: readonly string[] = ENTITY_TYPES
  const types = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') refuse('Invalid empty entity type.')
    if (types.has(entityType)) refuse(`Entity type ${entityType} cannot appear more than once in the filter.`)
    if (!known.includes(entityType)) throw new KafkaError(UNSUPPORTED_VERSION, `Unsupported entity type ${entityType}`)
    if (![EXACT, DEFAULT, ANY_SPECIFIED].includes(matchType)) refuse(`Unknown match type ${matchType}`)
    if ((matchType === EXACT) !== (match !== null))
      refuse(`A match string is required for match type ${EXACT} (exact), and must be null for other types.`)
    types.add(entityType)
  }
  if (types.has('ip') && types.size > 1)
    refuse('Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.')
}

function isMatch(entity: QuotaEntity, { entityType, matchType, match }: Component): boolean {
  const name = entity[entityType as keyof QuotaEntity]
  return name !== undefined && (matchType === ANY_SPECIFIED || name === match)
}
