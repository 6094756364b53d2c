// Everything that the broker knows about the client of one connection. It begins with the first request and ends with the connection.
import type { ServerConnection } from '../net/kafka/server.ts'
import type { AuthorizedClient } from '../security/authorizer.ts'
import { ANONYMOUS, type Principal } from '../security/principal.ts'
import { type Login, newLogin } from '../security/sasl/login.ts'
import type { CheckedAt } from './departures/leader-checks.ts'
import type { Logins } from './logins.ts'
import type { RefusedBatches } from './refused-batches.ts'

export interface ClientSession extends AuthorizedClient {
  principal: Principal
  /** Undefined at a listener without logins. */
  readonly login: Login | undefined
  /** As in the header of the latest request; '' when the client gave none. */
  clientId: string
  /** Name and version of the client library, from ApiVersions. Undefined for clients that do not send them (below v3). */
  software: { readonly name: string; readonly version: string } | undefined
  /** By partition and producer, the oldest first. Undefined until a batch is refused. */
  refusedBatches: Map<string, RefusedBatches> | undefined
  /**
   * Settles when a produce request that waits for the transaction coordinator or a disk budget has appended its batches. Later ones wait
   * behind it.
   */
  appending?: Promise<void> | undefined
  /** Undefined until an answer names another broker as a leader. */
  leadersCheckedAt?: CheckedAt
}

/** @param logins  how clients log in at the listeners; undefined if they never have to */
export function sessionOf(connection: ServerConnection, logins?: Logins): ClientSession {
  connection.session ??= newSession(connection, logins)
  return connection.session as ClientSession
}

function newSession({ listenerName, clientHost, certifiedUser }: ServerConnection, logins: Logins | undefined): ClientSession {
  const rules = logins?.get(listenerName)
  return {
    listenerName,
    clientHost,
    principal: certifiedUser === undefined ? ANONYMOUS : { type: 'User', name: certifiedUser },
    login: rules && newLogin(rules),
    clientId: '',
    software: undefined,
    refusedBatches: undefined,
  }
}
