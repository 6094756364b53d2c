// Requests of the admin client about SCRAM credentials: who can log in (KIP-554). A broker passes changes on to the controller.
import type { Env } from '../../../env/env.ts'
import { DescribeUserScramCredentials } from '../../../protocol/api/50-describe-user-scram-credentials.ts'
import { AlterUserScramCredentials } from '../../../protocol/api/51-alter-user-scram-credentials.ts'
import { NONE, RESOURCE_NOT_FOUND } from '../../../protocol/errors.ts'
import { saltFrom } from '../../../security/sasl/credentials.ts'
import { LEAST_ITERATIONS, SCRAM, SCRAM_MECHANISMS, type ScramMechanism, scramByNumber } from '../../../security/sasl/mechanisms.ts'
import { stretched } from '../../../util/hmac.ts'
import { type Deadline, refusal } from '../../engine.ts'
import type { AdminOptions } from '../admin.ts'
import type { AskAny } from './acls.ts'

/** A mechanism by which users of the cluster log in. */
export type UserMechanism = 'scram-sha-256' | 'scram-sha-512'

/** A user with a credential in the cluster. */
export interface UserDescription {
  readonly name: string
  readonly mechanisms: readonly { readonly mechanism: UserMechanism; readonly iterations: number }[]
}

/** A user to add, or whose password changes. */
export interface NewUser {
  readonly name: string
  readonly password: string
  /** Default: both mechanisms. */
  readonly mechanisms?: readonly UserMechanism[] | undefined
  /** How much work each guess of the password is, from 4096 to 16384. Default: 4096. */
  readonly iterations?: number | undefined
}

/** The part of the admin client for users: `admin.users`. */
export class UserAdmin {
  readonly #random: Env['random']
  readonly #askAny: AskAny
  readonly #deadline: (options: AdminOptions) => Deadline

  /** @internal */
  constructor({ random }: Pick<Env, 'random'>, askAny: AskAny, deadline: (options: AdminOptions) => Deadline) {
    this.#random = random
    this.#askAny = askAny
    this.#deadline = deadline
  }

  /** Lists the users that were added to the cluster. Those in the settings of brokers are not among them. */
  list(options: AdminOptions = {}): Promise<UserDescription[]> {
    return this.#askAny(options, async (connection, ask) => {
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

  /**
   * Adds a user, or changes the password. The password itself is not sent, and connections that are open stay open.
   * @throws KafkaError UNACCEPTABLE_CREDENTIAL, UNSUPPORTED_VERSION …
   * @example await admin.users.add({ name: 'alice', password: 'secret' })
   */
  async add({ name, password, mechanisms, iterations = LEAST_ITERATIONS }: NewUser, options: AdminOptions = {}): Promise<void> {
    const deadline = this.#deadline(options)
    // Kafka accepts one change of a user in a request.
    for (const mechanism of scramNames(mechanisms)) {
      const salt = saltFrom(this.#random.bytes(24))
      const saltedPassword = stretched(SCRAM[mechanism].hash, password, { salt, iterations })
      const upsertions = [{ name, mechanism: SCRAM[mechanism].number, iterations, salt, saltedPassword }]
      const result = await this.#alter({ deletions: [], upsertions }, deadline)
      if (result !== undefined && result.errorCode !== NONE) throw refusal(result.errorCode, `user '${name}'`, result.errorMessage)
    }
  }

  /**
   * Removes a user. Connections that are open stay open.
   * @param options.mechanisms  remove only the credentials for these. Default: both
   * @throws KafkaError RESOURCE_NOT_FOUND if the user was not added to the cluster
   */
  async remove(name: string, options: AdminOptions & Pick<NewUser, 'mechanisms'> = {}): Promise<void> {
    const mechanisms = scramNames(options.mechanisms)
    const deadline = this.#deadline(options)
    let missing = 0
    for (const mechanism of mechanisms) {
      const result = await this.#alter({ deletions: [{ name, mechanism: SCRAM[mechanism].number }], upsertions: [] }, deadline)
      if (result === undefined || result.errorCode === NONE) continue
      if (result.errorCode !== RESOURCE_NOT_FOUND || ++missing === mechanisms.length)
        throw refusal(result.errorCode, `user '${name}'`, result.errorMessage)
    }
  }

  #alter(request: Parameters<typeof changeOf>[0], deadline: Deadline) {
    return this.#askAny(deadline, async (connection, ask) => {
      const { results } = await connection.request(AlterUserScramCredentials, changeOf(request), ask)
      return results[0]
    })
  }
}

function scramNames(mechanisms: NewUser['mechanisms']): readonly ScramMechanism[] {
  return mechanisms?.map(each => each.toUpperCase() as ScramMechanism) ?? SCRAM_MECHANISMS
}

interface Change {
  readonly deletions: readonly { readonly name: string; readonly mechanism: number }[]
  readonly upsertions: readonly {
    readonly name: string
    readonly mechanism: number
    readonly iterations: number
    readonly salt: Uint8Array
    readonly saltedPassword: Uint8Array
  }[]
}

const changeOf = ({ deletions, upsertions }: Change) => ({ deletions: [...deletions], upsertions: [...upsertions] })
