// How a client of this process connects to the brokers that it has started.
import type { KafkaOptions } from '../../../src/index.ts'

export interface OwnBrokers {
  readonly bootstrapServers: string
  /** Name of the listener for clients. Listeners have the names of their protocols unless the settings say otherwise. */
  readonly listener: string
  /** Certificate of the authority, if the brokers have made it. */
  readonly ca?: string | undefined
  /** Settings of the brokers. */
  readonly config: Readonly<Record<string, string>>
}

export async function ownConnection({ bootstrapServers, listener, ca, config }: OwnBrokers): Promise<KafkaOptions> {
  const { ownLogin } = await import('../../../src/index/command-line/own-login.ts')
  const isEncrypted = /SSL$/.test(listener)
  // Certificates of the user are not checked, so no password may be sent.
  const isChecked = !isEncrypted || ca !== undefined
  return {
    bootstrapServers,
    ...(isEncrypted ? { tls: ca === undefined ? { rejectUnauthorized: false } : { ca } } : {}),
    ...ownLogin(config, { listener, mechanism: isChecked ? 'plain' : 'scram-sha-256' }),
  }
}
