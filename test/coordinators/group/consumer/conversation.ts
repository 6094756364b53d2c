// A conversation with the group `g`, whose members use the consumer protocol. A line is a request or an event, its answer follows as `> `
// line: the epoch of the member, and its assignment if the answer has one. Words with a colon are options:
//   topic NAME COUNT                         creates a topic, or changes its partitions; 0 deletes it
//   join MEMBER [TOPIC …] [instance:I] [regex:R] [assignor:A] [rebalance:MS]
//   beat MEMBER EPOCH [owns:NAME/0+1,…] [topics:NAME,…] [regex:R] [instance:I]
//   leave MEMBER [instance:I]                rest MEMBER instance:I   for a while
//   remove INSTANCE                          by an administrator
//   commit MEMBER EPOCH NAME/PARTITION [v:VERSION] [transactional]    fetch MEMBER EPOCH
// Requests of members with the classic protocol:
//   classic MEMBER [TOPIC …] [owns:NAME/0+1,…] [instance:I] [new]         JoinGroup; new: without the id of the member
//   sync MEMBER GENERATION [gives:MEMBER=NAME/0+1;…]    alive MEMBER GENERATION
// Others:
//   set SETTING:VALUE                        assignors ASSIGNOR …
//   show · delete · expire · pass MS · crash · hold (nothing becomes durable) · flush · refuse ERROR (by the log)
import type { RequestToken } from '../../../../src/coordinators/runtime/shard.ts'
import { errorName, NONE } from '../../../../src/protocol/errors.ts'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '../../../../src/protocol/stored/consumer-protocol.ts'
import { decodeExtensible, encodeVersioned } from '../../../../src/protocol/stored/versioned.ts'
import { TestShard } from './test-shard.ts'

export class ConsumerConversation {
  readonly #it = new TestShard()
  readonly #waiting = new Map<RequestToken, string>()
  /** Members with the classic protocol that know their ids. */
  readonly #classic = new Set<string>()

  say(line: string): string[] {
    const [verb = '', ...words] = line.split(/\s+/)
    const options = new Map(words.filter(word => word.includes(':')).map(word => [word.split(':')[0]!, word.slice(word.indexOf(':') + 1)]))
    const plain = words.filter(word => !word.includes(':'))
    const lines = this.#do(verb, plain, options)
    for (const [token, name] of this.#waiting) {
      const answer = this.#it.answerTo(token)
      if (answer === undefined) continue
      this.#waiting.delete(token)
      lines.unshift(`${name}: ${this.#answered(answer)}`)
    }
    return lines
  }

  #do(verb: string, [first = '', ...rest]: string[], options: ReadonlyMap<string, string>): string[] {
    const it = this.#it
    const instanceId = options.get('instance') ?? null
    const ask = (token: RequestToken) => void this.#waiting.set(token, first)
    const partitionsOf = (text: string) =>
      text.split(',').map(each => {
        const [name = '', numbers = ''] = each.split('/')
        return { topicId: it.topics.get(name)?.topicId ?? '', partitions: numbers.split('+').map(Number) }
      })
    switch (verb) {
      case 'topic':
        it.setTopic(first, Number(rest[0]))
        break
      case 'join':
        ask(
          it.heartbeat(first, {
            instanceId,
            subscribedTopicNames: rest,
            subscribedTopicRegex: options.get('regex') ?? null,
            serverAssignor: options.get('assignor') ?? null,
            rebalanceTimeoutMs: Number(options.get('rebalance') ?? 60_000),
          }),
        )
        break
      case 'beat': {
        const owned = options.get('owns')
        ask(
          it.heartbeat(first, {
            instanceId,
            memberEpoch: Number(rest[0]),
            subscribedTopicNames: options.get('topics')?.split(',') ?? null,
            subscribedTopicRegex: options.get('regex') ?? null,
            topicPartitions: owned === undefined ? null : owned === '' ? [] : partitionsOf(owned),
          }),
        )
        break
      }
      case 'leave':
      case 'rest':
        ask(it.heartbeat(first, { instanceId, memberEpoch: verb === 'rest' ? -2 : -1 }))
        break
      case 'remove': {
        const body = { groupId: 'g', memberId: '', members: [{ memberId: '', groupInstanceId: first, reason: null }] }
        ask(it.decide((shard, request, at) => shard.request({ type: 'leave', request, apiVersion: 5, body }, at)))
        break
      }
      case 'classic': {
        const topics = rest.filter(word => word !== 'new')
        const subscription = { topics, userData: null, ownedPartitions: namedPartitions(options.get('owns')) }
        const body = {
          groupId: 'g',
          sessionTimeoutMs: 10_000,
          rebalanceTimeoutMs: 20_000,
          memberId: this.#classic.has(first) && !rest.includes('new') ? first : '',
          groupInstanceId: instanceId,
          protocolType: 'consumer',
          protocols: [{ name: 'range', metadata: encodeVersioned(ConsumerProtocolSubscription, 1, subscription) }],
          reason: null,
        }
        const client = { apiVersion: 3, clientId: 'c', clientHost: '/h', newMemberId: first }
        ask(it.decide((shard, request, at) => shard.request({ type: 'join', request, ...client, body }, at)))
        this.#classic.add(first)
        break
      }
      case 'sync':
      case 'alive': {
        const body = { groupId: 'g', memberId: first, groupInstanceId: instanceId, generationId: Number(rest[0]) }
        const assignments = (options.get('gives')?.split(';') ?? []).map(each => {
          const [memberId = '', places] = each.split('=')
          const assignment = { assignedPartitions: namedPartitions(places), userData: null }
          return { memberId, assignment: encodeVersioned(ConsumerProtocolAssignment, 0, assignment) }
        })
        const sync = { ...body, protocolType: null, protocolName: null, assignments }
        ask(
          it.decide((shard, request, at) =>
            shard.request(verb === 'sync' ? { type: 'sync', request, body: sync } : { type: 'heartbeat', request, body }, at),
          ),
        )
        break
      }
      case 'commit': {
        const [epoch, place = ''] = rest
        const [name = '', partition] = place.split('/')
        const offset = { partitionIndex: Number(partition), committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: null }
        const body = {
          groupId: 'g',
          generationIdOrMemberEpoch: Number(epoch),
          memberId: first === 'nobody' ? '' : first,
          groupInstanceId: null,
          retentionTimeMs: -1,
          topics: [{ name, topicId: '', partitions: [offset] }],
        }
        const producer = rest.includes('transactional') ? { producerId: 7, producerEpoch: 0 } : undefined
        const topicIdOf = (topic: string) => it.topics.get(topic)?.topicId
        const apiVersion = Number(options.get('v') ?? 9)
        ask(it.decide((shard, request, at) => shard.commit({ request, apiVersion, body, topicIdOf, producer }, at)))
        break
      }
      case 'fetch':
        return [errorName(it.shard.assigned.judgeFetch('g', first === 'nobody' ? null : first, Number(rest[0])))]
      case 'delete':
        ask(it.decide((shard, request) => shard.deleteGroup({ request, groupId: 'g' })))
        break
      case 'expire':
        it.decide((shard, _request, at) => shard.expire(at))
        break
      case 'set':
        for (const [key, value] of options) Object.assign(it.settings, { [key]: Number(value) })
        break
      case 'assignors':
        it.assignors = [first, ...rest]
        break
      case 'pass':
        it.pass(Number(first))
        break
      case 'crash':
        it.crash()
        break
      case 'hold':
        it.isFlushing = false
        break
      case 'flush':
        it.isFlushing = true
        it.flush()
        break
      case 'refuse':
        it.refusal = Number(first)
        break
      case 'show':
        return this.#shown()
      default:
        throw new Error(`unknown line "${verb}"`)
    }
    return []
  }

  #shown(): string[] {
    const it = this.#it
    const listed = it.shard.list().map(({ groupId, groupType, groupState }) => `${groupId} is ${groupType} and ${groupState}`)
    const group = it.shard.assigned.consumers.held.get('g')
    if (group === undefined) return listed.length === 0 ? ['no group'] : listed
    const members = [...group.members.values()].map(({ memberId, current }) => {
      const revoking = current.revoking.size === 0 ? '' : ` gives up ${this.#listed(current.revoking)}`
      return `${memberId} at ${current.memberEpoch}: ${this.#listed(current.assigned) || 'nothing'}${revoking}`
    })
    const expressions = [...group.expressions.keys()].map(expression => `expression ${expression}`)
    return [`${listed[0]}, epoch ${group.epoch}, target ${group.targetEpoch}`, ...members, ...expressions]
  }

  #listed(partitions: ReadonlyMap<string, ReadonlyMap<number, unknown>>): string {
    return [...partitions].map(([topicId, numbers]) => `${this.#it.nameOf(topicId)}/${[...numbers.keys()].sort().join('+')}`).join(' ')
  }

  #answered(answer: unknown): string {
    const it = answer as {
      errorCode?: number
      memberEpoch?: number
      generationId?: number
      assignment?: { topicPartitions: readonly { topicId: string; partitions: readonly number[] }[] } | null
      members?: readonly { errorCode?: number }[]
      topics?: readonly { partitions: readonly { errorCode: number }[] }[]
    }
    if (Array.isArray(answer)) return errorName((answer as { errorCode: number }[])[0]!.errorCode)
    if (it.topics !== undefined) return errorName(it.topics[0]!.partitions[0]!.errorCode)
    if (it.errorCode !== undefined && it.errorCode !== NONE) return errorName(it.errorCode)
    if (it.generationId !== undefined) return `generation ${it.generationId}`
    const { assignment } = answer as { assignment?: unknown }
    if (assignment instanceof Buffer) {
      const { assignedPartitions } = decodeExtensible(ConsumerProtocolAssignment, assignment).value
      return `gets ${assignedPartitions.map(({ topic, partitions }) => `${topic}/${partitions.join('+')}`).join(' ') || 'nothing'}`
    }
    if (it.memberEpoch === undefined) return it.members?.map(({ errorCode }) => errorName(errorCode ?? NONE)).join(' ') ?? 'NONE'
    if (it.assignment == null) return `epoch ${it.memberEpoch}`
    const partitions = new Map(
      it.assignment.topicPartitions.map(({ topicId, partitions: all }) => [topicId, new Map(all.map(n => [n, 0]))]),
    )
    return `epoch ${it.memberEpoch} with ${this.#listed(partitions) || 'nothing'}`
  }
}

/** @param text  `NAME/0+1,…` */
function namedPartitions(text: string | undefined) {
  return (text === undefined || text === '' ? [] : text.split(',')).map(each => {
    const [topic = '', numbers = ''] = each.split('/')
    return { topic, partitions: numbers.split('+').map(Number) }
  })
}
