// Requests of the admin client about SCRAM credentials: who can log in (KIP-554). A broker passes changes on to the controller.

import { DescribeUserScramCredentials } from '../../../protocol/api/50-describe-user-scram-credentials.ts'
import { AlterUserScramCredentials } from '../../../protocol/api/51-alter-user-scram-credentials.ts'
import { NONE, RESOURCE_NOT_FOUND } from '../../../protocol/errors.ts'
import type { RequestIn } from '../../../protocol/schema.ts'
import { saltFrom } from '../../../security/sasl/credentials.ts'
import { LEAST_ITERATIONS, MOST_ITERATIONS, SCRAM, type ScramMechanism, scramByNumber } from '../../../security/sasl/mechanisms.ts'
import { stretched } from '../../../util/hmac.ts'
import { type Given, option, required } from '../../../util/input/options.ts'
import { listOf, name, oneOf, secret, whole } from '../../../util/input/shape.ts'
import { refusal } from '../../engine.ts'
import type { Arguments } from '../arguments.ts'
import { type AdminCall, type AdminOptions, askAny } from '../call.ts'

/** A mechanism by which users of the cluster log in. */
export type UserMechanism = 'scram-sha-256' | 'scram-sha-512'

/** A user with a credential in the cluster. */
export interface UserDescription {
  readonly name: string
  readonly mechanisms: readonly { readonly mechanism: UserMechanism; readonly iterations: number }[]
}

const MECHANISMS: readonly UserMechanism[] = ['scram-sha-256', 'scram-sha-512']

export const NEW_USER = {
  name: required(name),
  password: required(secret),
  /** Mechanisms by which the user can log in. Default: both. */
  mechanisms: option(listOf(oneOf(...MECHANISMS)), MECHANISMS),
  /** How much work each guess of the password is, from 4096 to 16384. Default: 4096. */
  iterations: option(whole(LEAST_ITERATIONS, MOST_ITERATIONS), LEAST_ITERATIONS),
}

/** A user to add, or whose password changes. */
export interface NewUser extends Given<typeof NEW_USER, undefined> {}

export const REMOVE_USER_OPTIONS = {
  /** Remove only the credentials for these mechanisms. Default: both. */
  mechanisms: NEW_USER.mechanisms,
}

/** Options of `removeUser`. */
export interface RemoveUserOptions extends AdminOptions, Given<typeof REMOVE_USER_OPTIONS, undefined> {}

export function listUsers(call: AdminCall): Promise<UserDescription[]> {
  return askAny(call, async (connection, ask) => {
    const answer = await connection.request(DescribeUserScramCredentials, { users: null }, ask)
    if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the users', answer.errorMessage)
    return answer.results
      .map(({ user: name, credentialInfos }) => ({
        name,
        mechanisms: credentialInfos.flatMap(({ mechanism: number, iterations }) => {
          const mechanism = scramByNumber(number)
          return mechanism === undefined ? [] : [{ mechanism: mechanism.toLowerCase() as UserMechanism, iterations }]
        }),
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  })
}

export async function addUser(call: AdminCall, { user }: Arguments<'addUser'>): Promise<void> {
  const { name, password, mechanisms, iterations } = user
  // Kafka accepts one change of a user in a request.
  for (const mechanism of scramNames(mechanisms)) {
    const salt = saltFrom(call.cluster.env.random.bytes(24))
    const saltedPassword = stretched(SCRAM[mechanism].hash, password, { salt, iterations })
    const upsertions = [{ name, mechanism: SCRAM[mechanism].number, iterations, salt, saltedPassword }]
    const result = await alterCredentials(call, { deletions: [], upsertions })
    if (result !== undefined && result.errorCode !== NONE) throw refusal(result.errorCode, `user '${name}'`, result.errorMessage)
  }
}

export async function removeUser(call: AdminCall, { name, options }: Arguments<'removeUser'>): Promise<void> {
  const mechanisms = scramNames(options.mechanisms)
  let missing = 0
  for (const mechanism of mechanisms) {
    const result = await alterCredentials(call, { deletions: [{ name, mechanism: SCRAM[mechanism].number }], upsertions: [] })
    if (result === undefined || result.errorCode === NONE) continue
    if (result.errorCode !== RESOURCE_NOT_FOUND || ++missing === mechanisms.length)
      throw refusal(result.errorCode, `user '${name}'`, result.errorMessage)
  }
}

function alterCredentials(call: AdminCall, request: RequestIn<typeof AlterUserScramCredentials>) {
  return askAny(call, async (connection, ask) => (await connection.request(AlterUserScramCredentials, request, ask)).results[0])
}

function scramNames(mechanisms: readonly UserMechanism[]): ScramMechanism[] {
  return mechanisms.map(each => each.toUpperCase() as ScramMechanism)
}
