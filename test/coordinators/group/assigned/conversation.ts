// A conversation with the group `g` of any kind, whose members read the topic `orders` with two partitions. Sessions last 45 s, and members
// have 10 s to give up partitions. A member sends the epoch and the partitions of its last answer. Words with a colon are options:
//   kind KIND                    begins with a new coordinator
//   join MEMBER [instance:I] [topics:COUNT]      COUNT more topics, which do not exist
//   beat MEMBER [instance:I] [epoch:E]
//   leave MEMBER [instance:I]    rest MEMBER instance:I   for a while
//   session MS · memory BYTES (that are still free) · pass MS · crash · delete · show
import type { AssignmentResponse } from '../../../../src/coordinators/group/assigned/answers.ts'
import type { KindName } from '../../../../src/coordinators/group/assigned/kinds.ts'
import type { Heartbeat } from '../../../../src/coordinators/group/assigned-groups.ts'
import type { StreamsReply } from '../../../../src/coordinators/group/streams/streams-groups.ts'
import { errorName, NONE } from '../../../../src/protocol/errors.ts'
import { TestShard } from '../consumer/test-shard.ts'
import { topologyOf } from '../streams/topology-of.ts'

interface Said {
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | null
  /** Null: the member has sent them before. */
  readonly topicNames: string[] | null
  readonly owned: number[]
}

export class KindConversation {
  readonly #kind: KindName
  readonly #it = new TestShard()
  readonly #members = new Map<string, { readonly epoch: number; readonly owned: number[] }>()

  constructor(kind: KindName) {
    this.#kind = kind
    this.#it.setTopic('orders', 2)
  }

  say(line: string): string[] {
    const it = this.#it
    const [verb, first = '', ...words] = line.split(/\s+/)
    const options = new Map(words.map(word => word.split(':') as [string, string]))
    const { epoch, owned } = this.#members.get(first) ?? { epoch: 0, owned: [] }
    const said = { memberId: first, instanceId: options.get('instance') ?? null, topicNames: null, owned }
    switch (verb) {
      case 'join': {
        const others = Array.from({ length: Number(options.get('topics') ?? 0) }, (_, i) => `other${i}`)
        return [this.#beat({ ...said, memberEpoch: 0, topicNames: ['orders', ...others], owned: [] })]
      }
      case 'beat':
        return [this.#beat({ ...said, memberEpoch: Number(options.get('epoch') ?? epoch) })]
      case 'leave':
      case 'rest':
        return [this.#beat({ ...said, memberEpoch: verb === 'rest' ? -2 : -1 })]
      case 'session':
        it.settings.sessionTimeoutMs = Number(first)
        return []
      case 'memory':
        it.memory.maxBytes = it.memory.heldBytes + Number(first)
        return []
      case 'pass':
        it.pass(Number(first))
        return []
      case 'crash':
        it.crash()
        return []
      case 'delete':
        it.decide((shard, request) => shard.deleteGroup({ request, groupId: 'g' }))
        return [`${it.shard.list().length} groups take ${it.memory.heldBytes} bytes`]
      case 'show':
        return [this.#shown()]
      case 'kind':
        return []
      default:
        throw new Error(`unknown line "${verb}"`)
    }
  }

  #beat(said: Said): string {
    const { memberId } = said
    const heartbeat = this.#heartbeatOf(said)
    const reply = this.#it.answerTo(this.#it.decide((shard, request, at) => shard.heartbeat({ request, heartbeat }, at)))
    const answer = this.#kind === 'streams' ? (reply as StreamsReply).answer : (reply as AssignmentResponse)
    const { errorCode = NONE, errorMessage, memberEpoch } = answer
    if (errorCode !== NONE) return `${memberId}: ${errorName(errorCode)}${errorMessage ? `: ${errorMessage}` : ''}`
    const lists = 'status' in answer ? answer.activeTasks : (answer as AssignmentResponse).assignment?.topicPartitions
    const owned = lists?.flatMap(({ partitions }) => partitions) ?? said.owned
    this.#members.set(memberId, { epoch: memberEpoch, owned })
    return `${memberId}: epoch ${memberEpoch}${memberEpoch < 0 ? '' : ` with ${owned.join('+') || 'nothing'}`}`
  }

  #heartbeatOf({ memberId, memberEpoch, instanceId, topicNames, owned }: Said): Heartbeat {
    const kind = this.#kind
    const client = { clientId: 'c', clientHost: '/h' }
    const ids = { groupId: 'g', memberId, memberEpoch, rackId: null }
    if (kind === 'share') return { kind, ...client, body: { ...ids, subscribedTopicNames: topicNames } }
    const common = { ...ids, instanceId, rebalanceTimeoutMs: 10_000 }
    if (kind === 'consumer') {
      const topicPartitions = [{ topicId: this.#it.topics.get('orders')!.topicId, partitions: owned }]
      const body = { ...common, subscribedTopicNames: topicNames, subscribedTopicRegex: null, serverAssignor: null, topicPartitions }
      return { kind, ...client, body, resolved: new Map() }
    }
    const body = {
      ...common,
      topology: topicNames && topologyOf(`0: ${topicNames.join(' ')}`),
      processId: memberId,
      activeTasks: [{ subtopologyId: '0', partitions: owned }],
      standbyTasks: [],
      warmupTasks: [],
      endpointInformationEpoch: 0,
      userEndpoint: null,
      clientTags: null,
      taskOffsets: null,
      taskEndOffsets: null,
      shutdownApplication: false,
    }
    return { kind, ...client, body, apiVersion: 1 }
  }

  #shown(): string {
    const { consumers, shares, streams } = this.#it.shard.assigned
    const group = consumers.describe('g') ?? shares.describe('g') ?? streams.describe('g')
    if (group === undefined) return 'no group'
    const members = group.members.map(({ memberId }) => memberId).join(' ') || 'nobody'
    return `${group.groupState}, epoch ${group.groupEpoch}, target ${group.assignmentEpoch}: ${members}`
  }
}
