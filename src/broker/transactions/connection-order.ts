// Recognises a transactional request that its own repetition has overtaken. Before KIP-890 all transactions of a producer have the same
// epoch, so a coordinator cannot tell to which one a request belongs, and Kafka applies a late request to the next one (KAFKA-17754).
//
// A client repeats a request on a new connection only after it has given up the old one. So the order in which this broker accepted the
// connections is the order of the client. Example: a commit is delayed on connection 7. The producer repeats it on connection 9, and begins
// its next transaction. When the commit arrives, 7 is older than 9, and the request is not carried out.
//
// - Requests are compared only within one kind, because clients use different connections for different kinds. librdkafka has a connection
//   of its own to the transaction coordinator, and aiokafka sends InitProducerId on another one than the rest.
// - Each producer id and epoch has its own order. A fenced process may still send requests, and after a restore its epoch can be the
//   higher one. Only the coordinator knows which is current.
// - A coordinator repeats its markers too, and they can also come through a third broker. So it numbers its requests. Releases up to 0.6.0
//   do not, and the order of their connections to the internal listener counts.
// - Produce needs no such rule: the sequence number of a late batch is in use already.
// - The order is kept for the whole broker and for refused requests too, so it outlasts a coordinator that moves away and back. It is not
//   stored, because a restart ends all connections.
// - A broker knows only its own connections. docs/operate/reliability.md names the cases that remain.
import type { ServerConnection } from '../../net/kafka/server.ts'
import type { RpcCaller } from '../../net/rpc/rpc.ts'
import { CloseConnection } from '../handler.ts'

/** A request of a producer. The client must be authorized for the transactional id: else it could have other clients disconnected. */
export interface TransactionalRequest {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** `transaction`: AddPartitionsToTxn, AddOffsetsToTxn and EndTxn. `offsets`: TxnOffsetCommit. */
type RequestKind = 'transaction' | 'offsets'
type Connection = Pick<ServerConnection, 'id'>

/** The process that has made a request, and the connection on which the request has arrived. */
export interface NodeConnection extends Pick<RpcCaller, 'incarnationId' | 'connectionId'> {
  /** Only if a third broker has relayed the request: the offset of the sender's metadata when it made the request. */
  readonly metadataOffset?: number
}

/** The result of a handler for an overtaken request. Nobody waits for a response; a client that does repeats its request. */
export const OVERTAKEN = new CloseConnection('a transactional request arrived after a later one of its producer')

/** The youngest connections that have carried requests of one transactional id. */
interface Youngest {
  /** One for each kind, producer id and epoch. The one that was used last comes last. */
  producers: readonly ProducerConnection[]
  initialization?: {
    readonly connectionId: number
    /** Older connections whose InitProducerId was refused since then. */
    refused?: WeakSet<Connection>
  }
}

interface ProducerConnection extends Omit<TransactionalRequest, 'transactionalId'> {
  readonly kind: RequestKind
  readonly connectionId: number
}

/** Approximate memory of an entry without its transactional id and its producers, and that of each `ProducerConnection`. */
const BYTES = { entry: 200, producer: 80 }
/** The limit for `Youngest.producers`, so that a client that may use one transactional id cannot displace all others. */
const MAX_PRODUCERS = 8
/** Each restart of another broker adds a process. */
const MAX_COORDINATOR_PROCESSES = 1000

export class ConnectionOrder {
  /** By transactional id. The id that was used last comes last. */
  readonly #ids = new Map<string, Youngest>()
  /** The lowest sequence number or connection id with which markers are accepted, by the process of the coordinator. The latest is last. */
  readonly #markers = new Map<string, number>()
  #freeBytes: number

  constructor(o: { readonly maxBytes: number }) {
    this.#freeBytes = o.maxBytes
  }

  /**
   * Notes the request, and returns whether a younger connection has carried one of the same kind, producer and epoch. A handler that waits
   * must ask again afterwards.
   */
  isOvertaken(kind: RequestKind, { transactionalId, producerId, producerEpoch }: TransactionalRequest, { id }: Connection): boolean {
    const youngest = this.#use(transactionalId)
    const before = youngest.producers
    const last = before.find(each => each.kind === kind && each.producerId === producerId && each.producerEpoch === producerEpoch)
    if (last !== undefined && id < last.connectionId) return true
    const noted = { kind, producerId, producerEpoch, connectionId: id }
    youngest.producers = [...before.filter(each => each !== last), noted].slice(-MAX_PRODUCERS)
    this.#reserve(BYTES.producer * (youngest.producers.length - before.length))
    return false
  }

  /**
   * Notes an InitProducerId request, and returns whether the client must repeat it. A late one would fence the producer that sent it. But
   * it looks like the request of a second producer that connected earlier, and kafkajs gives up if that connection is closed. So the
   * request is refused once: only a client that still uses the connection repeats it there.
   */
  mustRepeatInitialization(transactionalId: string, connection: Connection): boolean {
    const youngest = this.#use(transactionalId)
    if (youngest.initialization === undefined || connection.id > youngest.initialization.connectionId)
      youngest.initialization = { connectionId: connection.id }
    const last = youngest.initialization
    if (connection.id === last.connectionId) return false
    last.refused ??= new WeakSet()
    if (last.refused.has(connection)) return false
    last.refused.add(connection)
    return true
  }

  /**
   * Notes a coordinator's request to write markers, and returns whether this request or a later one of that process has arrived before.
   * @param sequence  the number of the request; 0 if it has none
   */
  areMarkersOvertaken({ incarnationId, connectionId }: NodeConnection, sequence: number): boolean {
    const markers = this.#markers
    if ((sequence > 0 ? sequence : connectionId) < (markers.get(incarnationId) ?? 0)) return true
    markers.delete(incarnationId)
    markers.set(incarnationId, sequence > 0 ? sequence + 1 : connectionId)
    if (markers.size > MAX_COORDINATOR_PROCESSES) markers.delete(markers.keys().next().value!)
    return false
  }

  #use(transactionalId: string): Youngest {
    const youngest = this.#ids.get(transactionalId) ?? { producers: [] }
    if (!this.#ids.delete(transactionalId)) this.#reserve(bytesOf(transactionalId, youngest))
    this.#ids.set(transactionalId, youngest)
    return youngest
  }

  /** Forgets the ids that were not used for the longest time, until the bytes are free. */
  #reserve(bytes: number): void {
    this.#freeBytes -= bytes
    for (const [transactionalId, entry] of this.#ids) {
      if (this.#freeBytes >= 0) return
      this.#ids.delete(transactionalId)
      this.#freeBytes += bytesOf(transactionalId, entry)
    }
  }
}

function bytesOf(transactionalId: string, { producers }: Youngest): number {
  return BYTES.entry + BYTES.producer * producers.length + 2 * transactionalId.length
}
