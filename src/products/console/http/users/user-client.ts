// Everything that talks to the cluster for one user. Nothing in it is shared with other users, so nobody sees more than their rights allow.
import type { Admin, PartitionDescription } from '../../../../client/api.ts'
import type { Kafka } from '../../../../client/kafka.ts'
import type { NetworkEnv } from '../../../../env/env.ts'
import { plainText } from '../../../../util/quote.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import { ANSWER_TIMEOUT_MS } from '../../../operations/records/range-reader.ts'
import { schemaSource } from '../../../operations/records/schema-sources.ts'
import { Schemas } from '../../../operations/records/schemas.ts'
import { watchCluster } from '../../../operations/state/watcher.ts'
import { Redrives } from '../changes/redrives.ts'
import type { ConsoleSetup } from '../context.ts'
import { EarlierRates } from '../reads/earlier-rates.ts'
import { Rights } from './rights.ts'
import { States } from './states.ts'

export class UserClient {
  /** Null if the console asks for no login. */
  readonly user: string | null
  readonly kafka: Kafka
  readonly admin: Admin
  readonly states: States
  readonly earlierRates: EarlierRates
  readonly schemas: Schemas
  readonly rights: Rights
  readonly redrives: Redrives

  /** @param o.connect  returns a new client with the user's login */
  constructor(env: NetworkEnv, o: Pick<ConsoleSetup, 'registry'> & { readonly user: string | null; readonly connect: () => Kafka }) {
    const { user, connect, registry } = o
    const kafka = connect()
    const admin = kafka.admin({ timeoutMs: ANSWER_TIMEOUT_MS })
    const source = schemaSource(env, { kafka, admin, connect }, registry)
    this.user = user
    this.kafka = kafka
    this.admin = admin
    this.states = new States(env.clock, watchCluster(env, kafka))
    this.earlierRates = new EarlierRates(admin)
    this.schemas = new Schemas(env.clock, source)
    this.rights = new Rights(kafka.openCluster({}), user)
    this.redrives = new Redrives(env, kafka)
  }

  /**
   * @param chosen  empty: all
   * @throws OperationError if the topic or one of the partitions does not exist
   */
  async partitionsOf(topic: string, chosen: readonly number[] = []): Promise<readonly PartitionDescription[]> {
    const [described] = (await this.admin.describeTopics([topic]).catch(unless('not-found', 'invalid'))) ?? []
    if (described === undefined) throw new OperationError('not-found', `There is no topic ${plainText(topic)}.`)
    const { partitions } = described
    const missing = chosen.find(partition => partition >= partitions.length)
    if (missing !== undefined)
      throw new OperationError('not-found', `Topic ${topic} has no partition ${missing}: it has ${partitions.length}, numbered from 0.`)
    return chosen.length === 0 ? partitions : partitions.filter(({ partition }) => chosen.includes(partition))
  }

  async close(): Promise<void> {
    this.rights.close()
    this.redrives.close()
    await this.states.close()
    await this.kafka.close()
  }
}
