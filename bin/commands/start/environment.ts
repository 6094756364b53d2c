// Reads a node's settings from environment variables: OTTLA_LOG_RETENTION_MS sets log.retention.ms.
// Variables that name no setting are ignored with a remark, not refused:
// Kubernetes sets variables such as OTTLA_PORT=tcp://… in every container if there is a Service called `ottla`.
// Compose files and CI jobs replace a missing value by nothing. So an empty variable is not set, unless its setting has an empty value.
import { isOfKubernetes } from '../../../src/config/image/kubernetes.ts'

export interface EnvironmentSettings {
  readonly config: Readonly<Record<string, string>>
  /** Name of the variable for each key that was set. */
  readonly names: ReadonlyMap<string, string>
  /** Value of OTTLA_DATA. */
  readonly data: string | undefined
  /** Value of OTTLA_PORT, if it is a number. */
  readonly port: string | undefined
  /** Remarks about variables that have no effect. */
  readonly remarks: readonly string[]
}

type Environment = Readonly<Record<string, string | undefined>>

interface Keys {
  readonly isSetting: (key: string) => boolean
  /** Returns a sentence about a key that is not a setting. */
  readonly explainUnknown: (key: string) => string
  /** Default: no setting does. */
  readonly refusesEmpty?: (key: string) => boolean
}

/** Variables for other purposes than the node's settings. */
const NOT_SETTINGS = /^OTTLA_(BOOTSTRAP_SERVER|CONTROL|USER|PASSWORD|COMPAT_.*|BENCH_.*|TEST_.*)$/
/** Settings that restrict access. An empty one is probably a secret that did not arrive. */
const GUARDS = /^(users|cluster\.secret)(\.file)?$|^authorizer\./
/** Its default lets clients in without a certificate, so an empty value must stop the start. */
const CLIENT_AUTH = /ssl\.client\.auth$/

export function environmentSettings(env: Environment, keys: Keys): EnvironmentSettings {
  const names = new Map<string, string>()
  const config: Record<string, string> = {}
  const remarks: string[] = []
  const ofKubernetes: string[] = []
  let data: string | undefined
  let port: string | undefined
  for (const [name, value] of Object.entries(env)) {
    if (!name.startsWith('OTTLA_') || value === undefined || NOT_SETTINGS.test(name)) continue
    const key = keyOf(name, 'OTTLA_')
    const isEmpty = value.trim() === ''
    if (isEmpty && GUARDS.test(key)) remarks.push(`the environment variable ${name} is empty`)
    if (isEmpty && !takesEmpty(key, keys)) continue
    if (isOfKubernetes(name, value)) ofKubernetes.push(name)
    else if (name === 'OTTLA_DATA') data = value
    else if (name === 'OTTLA_PORT' && /^\d+$/.test(value)) port = value
    else if (keys.isSetting(key)) {
      names.set(key, name)
      config[key] = value
    } else remarks.push(`the environment variable ${name} is ignored: ${keys.explainUnknown(key)}`)
  }
  if (ofKubernetes.length > 0)
    remarks.push(
      `environment variables that Kubernetes sets for its Services are not settings and are ignored: ${ofKubernetes.sort().join(', ')}`,
    )
  return { config, names, data, port, remarks }
}

function takesEmpty(key: string, { isSetting, refusesEmpty }: Keys): boolean {
  return isSetting(key) && !key.endsWith('.file') && (CLIENT_AUTH.test(key) || refusesEmpty?.(key) !== true)
}

function keyOf(name: string, prefix: string): string {
  return name.replace(prefix, '').toLowerCase().replaceAll('_', '.')
}
