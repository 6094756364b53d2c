// AlterConfigs and IncrementalAlterConfigs may change the certificates of a broker's listeners while it runs (KIP-226):
// listener.name.NAME.ssl.keystore.location and related settings. They name files on that broker's disk, so the broker itself checks them
// before the controller stores them, and encrypts the secrets among them. As in Kafka, other brokers refuse them.
import { isCertificateSetting } from '../../config/config.ts'
import { BROKER_RESOURCE } from '../../metadata/decide/configs.ts'
import { brokerResource } from '../../metadata/image/image.ts'
import { INVALID_REQUEST } from '../../protocol/errors.ts'
import type { AdminNode } from '../broker.ts'

export interface Certificates {
  /**
   * Checks new values of this broker's settings.
   * @param changes  null removes a setting
   * @returns the values to store, with secrets encrypted; or an error message if the listeners cannot use them
   */
  prepare(changes: ReadonlyMap<string, string | null>): Promise<ReadonlyMap<string, string> | string>
  /** Resolves when the listeners have loaded the certificates that the current metadata specifies. */
  settled(): Promise<void>
}

interface Setting {
  readonly name: string
  readonly value: string | null
}

/** A resource of a request that changes configs. */
export interface AlteredResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly (Setting & { readonly configOperation?: number })[]
}

export interface RefusedResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly errorCode: number
  readonly errorMessage: string
}

const DELETE = 1

/**
 * Validates the certificate settings in a request, and encrypts their secrets. The controller validates all other settings.
 * @param replacesAll  settings that the request does not contain are removed
 */
export async function prepareCertificates<R extends AlteredResource>(
  broker: AdminNode,
  resources: readonly R[],
  { replacesAll }: { readonly replacesAll: boolean },
): Promise<{ readonly ready: R[]; readonly refused: readonly RefusedResource[] }> {
  const ready: R[] = []
  const refused: RefusedResource[] = []
  for (const resource of resources) {
    const prepared = await prepareOne(broker, resource, replacesAll)
    const { resourceType, resourceName } = resource
    if (typeof prepared !== 'string') ready.push(prepared)
    else refused.push({ resourceType, resourceName, errorCode: INVALID_REQUEST, errorMessage: prepared })
  }
  return { ready, refused }
}

async function prepareOne<R extends AlteredResource>(broker: AdminNode, resource: R, replacesAll: boolean): Promise<R | string> {
  const { resourceType, resourceName, configs } = resource
  if (resourceType !== BROKER_RESOURCE || !/^\d{1,10}$/.test(resourceName)) return resource
  const id = Number(resourceName)
  const changes = new Map<string, string | null>()
  if (replacesAll)
    for (const name of broker.image.configs.get(brokerResource(id))?.keys() ?? []) if (isCertificateSetting(name)) changes.set(name, null)
  for (const { name, value, configOperation } of configs)
    if (isCertificateSetting(name)) changes.set(name, configOperation === DELETE ? null : value)
  if (changes.size === 0) return resource
  if (id !== broker.nodeId) return `Unexpected broker id, expected ${broker.nodeId}, but received ${resourceName}`
  const values = await broker.certificates.prepare(changes)
  if (typeof values === 'string') return values
  return { ...resource, configs: configs.map(config => ({ ...config, value: values.get(config.name) ?? config.value })) }
}
