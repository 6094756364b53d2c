// Requests of the admin client about the quotas of clients. KIP-546. A broker passes changes on to the controller.

import { DescribeClientQuotas } from '../../../protocol/api/48-describe-client-quotas.ts'
import { AlterClientQuotas } from '../../../protocol/api/49-alter-client-quotas.ts'
import { NONE } from '../../../protocol/errors.ts'
import { refusal } from '../../engine.ts'
import type { Arguments } from '../arguments.ts'
import { type AdminCall, askAny } from '../call.ts'

/**
 * The clients that a quota is for. Null stands for every user, client id or address without a quota of its own. An address stands alone.
 */
export interface QuotaTarget {
  readonly user?: string | null | undefined
  readonly clientId?: string | null | undefined
  readonly ip?: string | null | undefined
}

export interface ClientQuota extends QuotaTarget {
  /**
   * By Kafka's name: `producer_byte_rate` and `consumer_byte_rate` in bytes per second, `request_percentage` of one processor core,
   * `controller_mutation_rate` in partitions per second, and for addresses `connection_creation_rate` per second.
   */
  readonly quotas: Readonly<Record<string, number>>
}

export interface QuotaChange extends QuotaTarget {
  /** By Kafka's name. Null removes a quota. */
  readonly quotas: Readonly<Record<string, number | null>>
}

const TYPES = { user: 'user', clientId: 'client-id', ip: 'ip' } as const
const FIELDS = Object.keys(TYPES) as (keyof typeof TYPES)[]

export function describeClientQuotas(call: AdminCall): Promise<ClientQuota[]> {
  return askAny(call, async (connection, ask) => {
    const answer = await connection.request(DescribeClientQuotas, { components: [], strict: false }, ask)
    if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the quotas', answer.errorMessage)
    return (answer.entries ?? []).map(({ entity, values }) => ({
      ...Object.fromEntries(
        entity.map(({ entityType, entityName }) => [FIELDS.find(field => TYPES[field] === entityType) ?? entityType, entityName]),
      ),
      quotas: Object.fromEntries(values.map(({ key, value }) => [key, value])),
    }))
  })
}

export function alterClientQuotas(call: AdminCall, { changes }: Arguments<'alterClientQuotas'>): Promise<void> {
  return askAny(call, async (connection, ask) => {
    const entries = changes.map(({ quotas, ...target }) => ({
      entity: FIELDS.flatMap(field => {
        const entityName = target[field]
        return entityName === undefined ? [] : [{ entityType: TYPES[field], entityName }]
      }),
      ops: Object.entries(quotas).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
    }))
    const answer = await connection.request(AlterClientQuotas, { entries, validateOnly: false }, ask)
    const refused = answer.entries.find(({ errorCode }) => errorCode !== NONE)
    if (refused !== undefined) throw refusal(refused.errorCode, 'the quotas', refused.errorMessage)
  })
}
