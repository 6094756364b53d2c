// Runs a conversation with the controller's decide functions. Every line is a request, except comments and expectations; the answer and the
// resulting records follow as `> ` lines. Ids are assigned in order, and random numbers are always 0, so that the text stays readable.
import { parseConfig } from '../../src/config/config.ts'
import { decideHeartbeat } from '../../src/metadata/controller/heartbeats.ts'
import { isStalled, noteFailure, steadyForMs } from '../../src/metadata/controller/leadership/costs.ts'
import { newEvidence, noteReport, type Report } from '../../src/metadata/controller/leadership/evidence.ts'
import { isAvoided, review, stallLimitMs } from '../../src/metadata/controller/leadership/review.ts'
import { findSlow } from '../../src/metadata/controller/leadership/slowness.ts'
import { decideCreateAcls, decideDeleteAcls } from '../../src/metadata/decide/access/acls.ts'
import { decideAlterUserScramCredentials } from '../../src/metadata/decide/access/scram-credentials.ts'
import {
  type BrokerRegistration,
  decideFenceBroker,
  decideRegisterBroker,
  decideReportOldLeader,
  decideRuinReplica,
  decideUnregisterBroker,
  decideYieldLeadership,
  type LogVerdict,
} from '../../src/metadata/decide/brokers.ts'
import { decideAlterConfigs, decideIncrementalAlterConfigs } from '../../src/metadata/decide/configs.ts'
import type { Decision, DecisionContext } from '../../src/metadata/decide/decision.ts'
import { decideBalance, decideElectLeaders } from '../../src/metadata/decide/elections.ts'
import { decideUpdateFeatures } from '../../src/metadata/decide/features.ts'
import { decideAlterPartition } from '../../src/metadata/decide/isr-changes.ts'
import { decideCreatePartitions } from '../../src/metadata/decide/new-partitions.ts'
import { decideAllocateProducerIds } from '../../src/metadata/decide/producer-ids.ts'
import { decideAlterPartitionReassignments } from '../../src/metadata/decide/reassignments.ts'
import { decideCreateTopics, decideDeleteTopics } from '../../src/metadata/decide/topics.ts'
import { applyRecord, emptyImage, type MetadataImage } from '../../src/metadata/image/image.ts'
import { encodeRecord, type MetadataRecord, type PartitionState } from '../../src/metadata/image/records.ts'
import { formatLevel } from '../../src/metadata/image/release.ts'
import { errorName } from '../../src/protocol/errors.ts'
import { ACL_OPERATION_CODES, PATTERN_TYPE_CODES, PERMISSION_CODES, RESOURCE_TYPE_CODES } from '../../src/security/acl/acl.ts'
import { ZERO_UUID } from '../../src/util/uuid.ts'

export class Conversation {
  readonly image: MetadataImage = emptyImage()
  /** The records of the last request, encoded as on disk. */
  lastRecords: Buffer[] = []
  #context: DecisionContext
  #dealt = 0
  #now = 0
  /** The difference between the wall clock of the controller and `#now`. */
  #clockOffsetMs = 0
  #evidence = newEvidence(0, new Map(), parseConfig({}))
  readonly #directories = new Map<number, string>()

  constructor() {
    this.#context = {
      config: parseConfig({}),
      nodeId: 1,
      isStalled: id => isStalled(this.#evidence, id, this.#now),
      steadiness: () => id => steadyForMs(this.#evidence, id, this.#now),
      random: { integer: () => 0, fraction: () => 0, bytes: length => this.#bytes(length) },
    }
    applyRecord(this.image, { type: 'clusterFormed', clusterId: 'cluster' })
    this.#agree('1')
    this.image.offset = 10
  }

  /**
   * Runs one line.
   * @returns the lines of the answer
   */
  say(line: string): string[] {
    const [verb = '', ...words] = line.split(/\s+/)
    this.lastRecords = []
    switch (verb) {
      case 'static':
        this.#context = { ...this.#context, config: parseConfig(Object.fromEntries(words.map(pair))) }
        this.#agree(`${this.#context.config['min.insync.replicas']}`)
        return []
      case 'register':
        return this.#take(decideRegisterBroker(this.image, this.#registration(words), this.#context), r => [
          `${error(r)} epoch ${r.brokerEpoch}`,
        ])
      case 'fence':
      case 'unfence': {
        const [brokerId, brokerEpoch] = this.#incarnation(words[0]!)
        return this.#take(decideFenceBroker(this.image, { brokerId, brokerEpoch, fenced: verb === 'fence' }, this.#context), r => [
          error(r),
        ])
      }
      case 'unregister':
        return this.#take(decideUnregisterBroker(this.image, Number(words[0]), this.#context), r => [error(r)])
      case 'isr':
        return this.#isr(words)
      case 'beat':
        return this.#beat(words)
      case 'brokers':
        for (const id of list(words[0])) this.say(`register ${id} features=ottla.version:1:5`)
        this.say(`level ottla.version=${words[1] ?? 5}`)
        return []
      case 'waits':
        return this.#waits(words)
      case 'progress':
        return this.#progress(words)
      case 'failed':
        noteFailure(this.#evidence.failures, Number(this.#at(words)[0]), {
          controllerId: Number(optionsOf(words)('under') ?? 1),
          now: this.#now,
        })
        return []
      case 'elected':
        this.#evidence = newEvidence(this.#now, this.#evidence.failures, this.#context.config)
        this.#clockOffsetMs = Number(optionsOf(words)('clock') ?? 0) * 1000
        return []
      case 'ruin': {
        const [brokerId, brokerEpoch] = this.#incarnation(words[0]!)
        const { topic, partition } = named(words[1]!)
        const { topicId } = this.image.topics.get(topic)!
        return this.#take(decideRuinReplica(this.image, { brokerId, brokerEpoch, topicId, partition }, this.#context), r => [error(r)])
      }
      case 'report':
      case 'yield': {
        const [brokerId, brokerEpoch] = this.#incarnation(words[0]!)
        const { topic, partition } = named(words[1]!)
        const { topicId } = this.image.topics.get(topic)!
        const report = { brokerId, brokerEpoch, topicId, partition, leaderEpoch: Number(words[2]) }
        const [successorId, successorEpoch] = words[3] === 'better' ? this.#incarnation(words[4]!) : []
        const better = successorId !== undefined && { successors: [successorId], successorEpoch: successorEpoch!, hasBetterLog: true }
        const decide = verb === 'yield' ? decideYieldLeadership : decideReportOldLeader
        return this.#take(decide(this.image, { ...report, ...better }, this.#context), r => [error(r)])
      }
      case 'balance':
        return this.#take(
          decideBalance(this.image, Number(words[0] ?? 1000), id => isAvoided(this.#evidence, this.image, id, this.#now)),
          isMore => [isMore ? 'there are more' : 'all'],
        )
      case 'ids': {
        const [brokerId, brokerEpoch] = this.#incarnation(words[0]!)
        return this.#take(decideAllocateProducerIds(this.image, { brokerId, brokerEpoch }), r => [
          `${error(r)} from ${r.firstProducerId}, ${r.count}`,
        ])
      }
      case 'create':
        return this.#create(words)
      case 'delete':
        return this.#delete(words)
      case 'grow':
        return this.#grow(words)
      case 'alter':
      case 'replace':
        return this.#alter(verb, words)
      case 'elect':
        return this.#elect(words)
      case 'move':
        return this.#move(words)
      case 'level':
        return this.#level(words)
      case 'permit': {
        const creations = split(words).map(aclOf)
        return this.#take(decideCreateAcls(this.image, { creations }), r => r.results.map(error))
      }
      case 'credentials':
        return this.#take(decideAlterUserScramCredentials(this.image, credentialsOf(words)), r =>
          r.results.map(result => `${result.user}: ${error(result)}`),
        )
      case 'forget': {
        const filters = split(words).map(filterOf)
        return this.#take(decideDeleteAcls(this.image, { filters }), r =>
          r.filterResults.map(result => `${error(result)}, ${result.matchingAcls.length} deleted`),
        )
      }
      case 'show':
        return this.image.topics.get(words[0]!)?.partitions.map(state => partition(words[0]!, state)) ?? ['no such topic']
      default:
        throw new Error(`no such request: ${line}`)
    }
  }

  /** Adds the default settings of a new cluster. */
  #agree(value: string): void {
    applyRecord(this.image, { type: 'configChanged', resource: 'broker/', key: 'min.insync.replicas', value })
  }

  #take<T>({ records, response }: Decision<T>, show: (response: T) => string[]): string[] {
    const names = new Map([...this.image.topicsById].map(([id, { name }]) => [id, name]))
    const lines = records.map(record => {
      if (record.type === 'topicCreated') names.set(record.topicId, record.name)
      return describe(record, names)
    })
    this.lastRecords = records.map(record => encodeRecord(record, { level: formatLevel(this.image) }))
    for (const record of records) {
      applyRecord(this.image, record)
      this.image.offset++
    }
    return [...show(response), ...lines]
  }

  /** Parses `1 dir=B rack=r clean fenced same logs=orders-0:torn+loose,orders-1:corrupt features=metadata.version:7:30` */
  #registration(words: readonly string[]): BrokerRegistration {
    const brokerId = Number(words[0])
    const option = optionsOf(words)
    const directory = option('dir') ?? this.#directories.get(brokerId) ?? `${brokerId}`
    this.#directories.set(brokerId, directory)
    const existing = this.image.brokers.get(brokerId)
    return {
      clusterId: option('cluster') ?? 'cluster',
      brokerId,
      incarnationId: words.includes('same') ? existing!.incarnationId : `process ${this.#dealt++}`,
      directoryId: `dir ${directory}`,
      previousBrokerEpoch: words.includes('clean') ? existing!.brokerEpoch : -1,
      rack: option('rack') ?? null,
      listeners: words.includes('deaf') ? [] : [{ name: 'PLAINTEXT', host: 'h', port: 1, securityProtocol: 'PLAINTEXT' }],
      features: list(option('features')).map(feature => {
        const [name, minVersion, maxVersion] = feature.split(':')
        return { name: name!, minVersion: Number(minVersion), maxVersion: Number(maxVersion) }
      }),
      internalListener: null,
      fenced: words.includes('fenced'),
      partitions: list(option('logs')).map(log => {
        const [, topic, number, verdict, loose] = /^(.*)-(\d+):([a-z]+)(\+loose)?$/.exec(log)!
        return {
          topicId: this.image.topics.get(topic!)!.topicId,
          partition: Number(number),
          verdict: verdict as LogVerdict,
          loose: loose !== undefined,
        }
      }),
    }
  }

  /** Parses `1`, or `1@epoch` for a process that was replaced. */
  #incarnation(word: string): [number, number] {
    const [id, epoch] = word.split('@')
    return [Number(id), epoch === undefined ? (this.image.brokers.get(Number(id))?.brokerEpoch ?? -1) : Number(epoch)]
  }

  /** Parses `orders-0 by=1 to=1,2@11 epoch=0/3 & orders-1 …`. Default of all epochs: the current ones. */
  #isr(words: readonly string[]): string[] {
    const changes = split(words).map(([at = '', ...rest]) => {
      const { topic, partition } = named(at)
      const known = this.image.topics.get(topic)?.partitions[partition]
      const option = optionsOf(rest)
      const [leaderEpoch = known?.leaderEpoch ?? 0, partitionEpoch = known?.partitionEpoch ?? 0] =
        option('epoch')?.split('/').map(Number) ?? []
      const newIsr = list(option('to')).map(word => {
        const [brokerId, brokerEpoch] = this.#incarnation(word)
        return { brokerId, brokerEpoch }
      })
      return {
        topicId: this.image.topics.get(topic)?.topicId ?? 'unknown',
        partitions: [{ partition, leaderEpoch, partitionEpoch, newIsr }],
      }
    })
    const [brokerId, brokerEpoch] = this.#incarnation(optionsOf(words)('by')!)
    return this.#take(decideAlterPartition(this.image, { brokerId, brokerEpoch, topics: changes }, this.#context), r => [
      ...(r.errorCode === 0 ? [] : [errorName(r.errorCode)]),
      ...r.topics.flatMap(({ topicId, partitions }) =>
        partitions.map(
          p => `${this.image.topicsById.get(topicId)?.name ?? '?'}-${p.partition} ${p.errorCode === 0 ? 'ok' : errorName(p.errorCode)}`,
        ),
      ),
    ])
  }

  /**
   * Parses `1 at=15 fence shutdown given=12 others=20`.
   * By default the broker and the others have applied the whole log, and no leadership was handed over.
   */
  #beat(words: readonly string[]): string[] {
    const [brokerId, brokerEpoch] = this.#incarnation(words[0]!)
    const option = optionsOf(words)
    const metadataOffset = Number(option('at') ?? this.image.offset)
    const request = {
      brokerId,
      brokerEpoch,
      metadataOffset,
      wantsFence: words.includes('fence'),
      wantsShutdown: words.includes('shutdown'),
    }
    const given = option('given')
    const facts = {
      leaseMs: 1500,
      shutdownOffset: given === undefined ? undefined : Number(given),
      othersOffset: Number(option('others') ?? this.image.offset),
    }
    return this.#take(decideHeartbeat(this.image, request, this.#context, facts), r => {
      if (r.errorCode !== 0) return [errorName(r.errorCode)]
      const said = [r.isFenced ? 'fenced' : 'serves', r.isCaughtUp ? 'caught up' : 'behind', ...(r.mayShutDown ? ['may shut down'] : [])]
      return [said.join(', ')]
    })
  }

  /**
   * Parses `at=12 1 disk=5 3=150! & 2 …`: the time in seconds, and the mean waits that brokers report. `!` marks slow ones.
   * The controller then reviews once.
   */
  #waits(words: readonly string[]): string[] {
    for (const [id, ...rest] of split(this.#at(words))) {
      const waits = rest.map(pair).map(([of, ms]) => ({
        nodeId: Number(of === 'disk' ? id : of),
        meanMs: Number.parseFloat(ms),
        slowMs: ms.endsWith('!') ? Number.parseFloat(ms) : 0,
      }))
      this.#heard(Number(id), { waits })
    }
    return this.#review(-1)
  }

  /**
   * Parses `at=12 2 disk=300 3=200 & 1 commit=2000 disk=2000!`. A disk or link is proven that long ago, or with `!` stalled for that long.
   * `pause=900!` marks repeated pauses. The controller then reviews the last broker's heartbeat.
   */
  #progress(words: readonly string[]): string[] {
    const reports = split(this.#at(words))
    for (const [id, ...rest] of reports) {
      const { commit = '0', metadata = '0', pause = '0', ...others } = Object.fromEntries(rest.map(pair))
      const markedMs = (ms: string) => (ms.endsWith('!') ? Number.parseFloat(ms) : 0)
      const paths = Object.entries(others).map(([of, ms]) => ({
        nodeId: Number(of === 'disk' ? id : of),
        stalledMs: markedMs(ms),
        provenAgoMs: Number.parseFloat(ms),
      }))
      const pauses = { pauseMs: Number.parseFloat(pause), slowPauseMs: markedMs(pause) }
      const progress = { commitStalledMs: Number(commit), metadataStalledMs: Number(metadata), ...pauses, paths, unreadableMs: 0 }
      this.#heard(Number(id), { progress: rest.length === 0 ? [] : [progress] })
    }
    return this.#review(Number(reports.at(-1)![0]))
  }

  #heard(brokerId: number, report: Partial<Report>): void {
    noteReport(this.#evidence, this.image, { ...report, brokerId, metadataOffset: this.image.offset }, this.#now)
  }

  /** Takes the time in seconds from `at=12`. @returns the other words */
  #at(words: readonly string[]): string[] {
    const isTime = (word: string) => word.startsWith('at=')
    if (words.some(isTime)) this.#now = Number(optionsOf(words)('at')) * 1000
    return words.filter(word => !isTime(word))
  }

  #review(brokerId: number): string[] {
    const now = this.#now
    const controller = { isOftenCutOff: () => false, hasLargeChange: () => false, mayResign: () => false }
    const occasion = { brokerId, hasLapsed: false, controller, context: this.#context, now, wallTimeMs: now + this.#clockOffsetMs }
    const found = findSlow({ evidence: this.#evidence, now, limitMs: stallLimitMs(occasion) })
    const { records } = review(this.#evidence, this.image, occasion)
    return this.#take({ records, response: found }, slow => slow.map(({ brokerId, reason }) => `${brokerId} limps: ${reason}`))
  }

  /** Parses `orders partitions=2 rf=1 assign=1,2;2,1 config:k=v & payments … validateOnly` */
  #create(words: readonly string[]): string[] {
    const topics = split(words).map(([name = '', ...rest]) => {
      const option = optionsOf(rest)
      return {
        name: name === "''" ? '' : name,
        numPartitions: Number(option('partitions') ?? -1),
        replicationFactor: Number(option('rf') ?? -1),
        assignments: (option('assign')?.split(';') ?? []).map((ids, nth) => {
          const [brokers, index] = ids.split('@')
          return { partitionIndex: Number(index ?? nth), brokerIds: list(brokers).map(Number) }
        }),
        configs: rest
          .filter(word => word.startsWith('config:'))
          .map(word => {
            const [key, value] = pair(word.slice('config:'.length))
            return { name: key, value: value === 'null' ? null : value }
          }),
      }
    })
    const request = { topics, timeoutMs: 1, validateOnly: words.includes('validateOnly') }
    return this.#take(decideCreateTopics(this.image, request, this.#context), ({ topics: answers }) =>
      answers.map(answer => {
        if (answer.errorCode !== 0) return `${answer.name} ${error(answer)}`
        const own = answer.configs!.filter(({ configSource }) => configSource === 1).map(({ name, value }) => ` ${name}=${value}`)
        const id = answer.topicId === ZERO_UUID ? ' (no id)' : ''
        return `${answer.name} created, ${answer.numPartitions} partitions, ${answer.replicationFactor} replicas${id}${own.join('')}`
      }),
    )
  }

  /** Parses names, `id:NAME` for the id of that topic, `id:?` for an unknown one, `both:NAME`, and `neither`. */
  #delete(words: readonly string[]): string[] {
    const idOf = (name: string) => this.image.topics.get(name)?.topicId ?? 'unknown'
    const topics = words.map(word => {
      if (word === 'neither') return { name: null, topicId: ZERO_UUID }
      const [kind, name] = word.split(':') as [string, string?]
      return name === undefined ? { name: kind, topicId: ZERO_UUID } : { name: kind === 'both' ? name : null, topicId: idOf(name) }
    })
    const request = { topics, topicNames: [], timeoutMs: 1 }
    return this.#take(decideDeleteTopics(this.image, request, this.#context), r =>
      r.responses.map(each => `${each.name ?? 'by id'} ${error(each)}`),
    )
  }

  /** Parses `orders 5 assign=1;2 & payments 3 validateOnly` */
  #grow(words: readonly string[]): string[] {
    const topics = split(words).map(([name = '', count, ...rest]) => {
      const assign = optionsOf(rest)('assign')
      return {
        name,
        count: Number(count),
        assignments: assign === undefined ? null : assign.split(';').map(ids => ({ brokerIds: list(ids).map(Number) })),
      }
    })
    const request = { topics, timeoutMs: 1, validateOnly: words.includes('validateOnly') }
    return this.#take(decideCreatePartitions(this.image, request, this.#context), r => r.results.map(each => `${each.name} ${error(each)}`))
  }

  /** Parses `topic/orders k=v -k k+=v k-=v & broker/1 … validateOnly`; `replace` only accepts `k=v`. */
  #alter(verb: 'alter' | 'replace', words: readonly string[]): string[] {
    const resources = split(words).map(([resource = '', ...rest]) => {
      const [kind, resourceName = ''] = [resource.slice(0, resource.indexOf('/')), resource.slice(resource.indexOf('/') + 1)]
      const resourceType = { topic: 2, broker: 4, logger: 8 }[kind] ?? 99
      const configs = rest
        .filter(word => word !== 'validateOnly')
        .map(word => {
          const match = /^(-?)([^=+]*?)([+-]?)(?:=(.*))?$/.exec(word)!
          const [, minus, name, sign, value] = match
          const configOperation = minus === '-' ? 1 : sign === '+' ? 2 : sign === '-' ? 3 : 0
          return { name: name!, configOperation, value: value === undefined || value === 'null' ? null : value }
        })
      return { resourceType, resourceName, configs }
    })
    const request = { resources, validateOnly: words.includes('validateOnly') }
    const decision =
      verb === 'alter'
        ? decideIncrementalAlterConfigs(this.image, request, this.#context)
        : decideAlterConfigs(this.image, request, this.#context)
    return this.#take(decision, r => r.responses.map(each => `${each.resourceType}/${each.resourceName} ${error(each)}`))
  }

  /** Parses `preferred orders-0 orders-1` and `unclean all` */
  #elect([kind, ...words]: readonly string[]): string[] {
    const asked = words.map(word => /^(.*)-(\d+)$/.exec(word)!).filter(match => match !== null)
    const topicPartitions = words[0] === 'all' ? null : asked.map(([, topic, number]) => ({ topic: topic!, partitions: [Number(number)] }))
    const request = { electionType: kind === 'preferred' ? 0 : kind === 'unclean' ? 1 : 7, topicPartitions, timeoutMs: 1 }
    return this.#take(decideElectLeaders(this.image, request, this.#context), r => [
      ...(r.errorCode === 0 ? [] : [errorName(r.errorCode!)]),
      ...r.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
        partitionResult.map(p => `${topic}-${p.partitionId} ${error(p)}`),
      ),
    ])
  }

  /** Parses `orders-0 to=2,3 & orders-1 back sameFactor`. `to=` without a value is an empty list. */
  #move(words: readonly string[]): string[] {
    const topics = split(words).map(([at = '', ...rest]) => {
      const { topic, partition } = named(at)
      const replicas = rest.includes('back') ? null : list(optionsOf(rest)('to')).map(Number)
      return { name: topic, partitions: [{ partitionIndex: partition, replicas }] }
    })
    const request = { topics, allowReplicationFactorChange: !words.includes('sameFactor'), timeoutMs: 1 }
    return this.#take(decideAlterPartitionReassignments(this.image, request, this.#context), r =>
      r.responses.flatMap(({ name, partitions }) => partitions.map(p => `${name}-${p.partitionIndex} ${error(p)}`)),
    )
  }

  /**
   * Parses `metadata.version=30 & group.version=1 down validateOnly`. The upgrade type is `down`, `unsafe` or `sideways`; the default is an
   * upgrade. `voters=1:1:2,9` stands last and lists the ottla.version range that each voter supports; without a range it is not known.
   */
  #level(words: readonly string[]): string[] {
    const featureUpdates = split(words).map(([update = '', how]) => {
      const [feature, level] = pair(update)
      const upgradeType = ({ down: 2, unsafe: 3, sideways: 7 } as Record<string, number>)[how ?? ''] ?? 1
      return { feature, maxVersionLevel: Number(level), allowDowngrade: false, upgradeType }
    })
    const voters = list(optionsOf(words)('voters')).map(voter => {
      const [id, min, max] = voter.split(':').map(Number)
      return [id!, max === undefined ? undefined : { min: min!, max }] as const
    })
    const request = { timeoutMs: 1, featureUpdates, validateOnly: words.includes('validateOnly') }
    return this.#take(decideUpdateFeatures(this.image, request, this.#context, new Map(voters)), r => [error(r)])
  }

  #bytes(length: number): Buffer {
    const bytes = Buffer.alloc(length)
    bytes.writeUInt32BE(++this.#dealt, 8)
    return bytes
  }
}

/** Parses `+alice:1:4096 -bob:2`: users with the number of a mechanism, and for a new credential the iterations. */
function credentialsOf(words: readonly string[]) {
  const changes = words.map(word => {
    const [name, mechanism, iterations] = word.slice(1).split(':')
    return { isNew: word.startsWith('+'), name: name!, mechanism: Number(mechanism), iterations: Number(iterations) }
  })
  const secrets = { salt: Buffer.from('salt'), saltedPassword: Buffer.from('salted password') }
  return {
    deletions: changes.filter(({ isNew }) => !isNew).map(({ name, mechanism }) => ({ name, mechanism })),
    upsertions: changes.filter(({ isNew }) => isNew).map(({ isNew: _, ...change }) => ({ ...change, ...secrets })),
  }
}

/** Parses `TOPIC orders LITERAL User:alice * READ ALLOW`. */
function aclOf([type, name, pattern, principal, host, operation, permission]: readonly string[]) {
  return {
    resourceType: codeOf(RESOURCE_TYPE_CODES, type),
    resourceName: name === "''" ? '' : name!,
    resourcePatternType: codeOf(PATTERN_TYPE_CODES, pattern),
    principal: principal!,
    host: host!,
    operation: codeOf(ACL_OPERATION_CODES, operation),
    permissionType: codeOf(PERMISSION_CODES, permission),
  }
}

/** Parses the same with `-` for every name. */
function filterOf(words: readonly string[]) {
  const acl = aclOf(words)
  const orAny = (text: string) => (text === '-' ? null : text)
  return {
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: orAny(acl.resourceName),
    patternTypeFilter: acl.resourcePatternType,
    principalFilter: orAny(acl.principal),
    hostFilter: orAny(acl.host),
    operation: acl.operation,
    permissionType: acl.permissionType,
  }
}

const codeOf = (codes: Readonly<Record<string, number>>, name = '') => codes[name] ?? Number(name)

function describe(record: MetadataRecord, names: ReadonlyMap<string, string>): string {
  switch (record.type) {
    case 'partitionCreated':
    case 'partitionChanged':
      return `${record.type} ${partition(names.get(record.topicId)!, record.state)}`
    case 'topicCreated':
      return `topicCreated ${record.name}`
    case 'topicDeleted':
      return `topicDeleted ${names.get(record.topicId)}`
    case 'brokerRegistered':
      return `brokerRegistered ${record.brokerId}@${record.brokerEpoch} ${record.directoryId}${record.rack === null ? '' : ` rack ${record.rack}`}${record.fenced ? ' fenced' : ''}`
    case 'brokerFenced':
      return `${record.fenced ? 'brokerFenced' : 'brokerUnfenced'} ${record.brokerId}@${record.brokerEpoch}`
    case 'brokerShuttingDown':
      return `brokerShuttingDown ${record.brokerId}@${record.brokerEpoch}`
    case 'brokerDemotionChanged': {
      const { reason, waitMs, peersWaitMs, count } = record.demotion
      return reason === null
        ? `demotion of ${record.brokerId} is over`
        : `demotion ${count} of ${record.brokerId}: ${reason} ${waitMs} ms, others ${peersWaitMs} ms`
    }
    case 'brokerUnregistered':
      return `brokerUnregistered ${record.brokerId}@${record.brokerEpoch}`
    case 'configChanged':
      return `configChanged ${record.resource} ${record.key}${record.value === null ? ' removed' : `=${record.value}`}`
    case 'producerIdsAllocated':
      return `producerIdsAllocated ${record.brokerId}@${record.brokerEpoch} below ${record.nextProducerId}`
    case 'userScramCredential':
      return `${record.type} ${record.name} ${record.mechanism} ${record.iterations}`
    case 'aclCreated':
    case 'aclDeleted':
      return `${record.type} ${Object.values(record.acl).join(' ')}`
    default:
      return JSON.stringify(record)
  }
}

function partition(topic: string, p: PartitionState): string {
  const lists = [
    `replicas=${p.replicas}`,
    `isr=${p.isr}`,
    ...(p.elr.length > 0 ? [`elr=${p.elr}`] : []),
    ...(p.lastKnownElr.length > 0 ? [`last=${p.lastKnownElr}`] : []),
    ...(p.addingReplicas.length > 0 ? [`adding=${p.addingReplicas}`] : []),
    ...(p.removingReplicas.length > 0 ? [`removing=${p.removingReplicas}`] : []),
  ]
  return `${topic}-${p.partition} ${lists.join(' ')} leader=${p.leader === -1 ? 'none' : p.leader} epoch=${p.leaderEpoch}/${p.partitionEpoch}`
}

function error({
  errorCode = 0,
  errorMessage,
}: {
  readonly errorCode?: number | undefined
  readonly errorMessage?: string | null | undefined
}): string {
  return errorCode === 0 ? 'ok' : `${errorName(errorCode)}: ${errorMessage}`
}

function named(word: string): { topic: string; partition: number } {
  const [, topic, number] = /^(.*)-(\d+)$/.exec(word)!
  return { topic: topic!, partition: Number(number) }
}

function optionsOf(words: readonly string[]): (name: string) => string | undefined {
  return name => words.find(word => word.startsWith(`${name}=`))?.slice(name.length + 1)
}

function pair(word: string): [string, string] {
  const at = word.indexOf('=')
  return [word.slice(0, at), word.slice(at + 1)]
}

function list(text: string | undefined): string[] {
  return text === undefined || text === '' ? [] : text.split(',')
}

/** Splits the words at `&`. */
function split(words: readonly string[]): string[][] {
  return words
    .join(' ')
    .split(' & ')
    .map(part => part.split(' '))
}
