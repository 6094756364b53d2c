// The findings that do not fail the matrix: Apache Kafka shows them too, or the client has a bug that no broker can avoid.
// A listed finding need not occur, because most of them depend on timing.
import type { FaultName } from './faults.ts'
import type { Finding } from './judge.ts'
import { LIBRARIES, type LibraryName, type Profile } from './libraries.ts'
import type { Cell, CellName } from './round.ts'

export interface Excuse {
  /** Default: both. */
  readonly broker?: 'kafka'
  readonly libraries: readonly LibraryName[]
  /** Default: both. */
  readonly profile?: Profile
  /** Default: all. */
  readonly faults?: readonly FaultName[]
  readonly kinds: readonly Finding['kind'][]
  /** For the manual. It names the place in the client's source. */
  readonly reason: string
}

export const EXCUSES: readonly Excuse[] = [
  {
    libraries: ['kafka-python'],
    kinds: ['copier stalled'],
    reason:
      '**kafka-python hangs in a transaction** if its coordinator refuses a connection. `_maybe_send_pending_request` in `kafka/producer/sender.py` then drops the request, and the call waits for it without a limit.',
  },
  {
    libraries: ['librdkafka', 'java-3.8', 'java-4.4'],
    profile: 'short',
    kinds: ['duplicated', 'inconsistent offset'],
    reason:
      '**librdkafka and Java store records twice** if a record reaches `delivery.timeout.ms` while a later batch waits for its retry. They then begin a new producer epoch, and send that batch with new sequence numbers, although it may be stored (`rd_kafka_toppar_producer_serve` in `rdkafka_broker.c`; `handleFailedBatch` in `TransactionManager.java`).',
  },
  {
    libraries: ['platformatic'],
    kinds: ['copier stalled'],
    reason:
      '**@platformatic/kafka hangs in `addOffset`** when the coordinator of the group moves. A record carries the coordinator that its consumer knew at the fetch, which may be none. `addOffset` finds no such broker, and throws inside a callback, so the call never ends (`kTransactionCommitOffset` in `clients/producer/producer.js`).',
  },
  {
    libraries: ['platformatic'],
    kinds: ['counted twice'],
    reason:
      '**@platformatic/kafka returns records twice** without a rebalance, and the copier then copies them twice. When a leader moves, it can have two fetches of one partition under way, and returns the records of both (`#fetch` and `#pushRecords` in `clients/consumer/messages-stream.js`).',
  },
  {
    libraries: ['aiokafka', 'kafkajs'],
    kinds: ['counted twice'],
    reason:
      "**aiokafka and kafkajs copy records twice** if the consumer loses its session while a transaction is open. They lack KIP-447: the offsets of a transaction name no generation, and the consumer does not wait for them when it joins again (`TxnOffsetCommitHandler` in `aiokafka/producer/sender.py`; `sendOffsets` in kafkajs's `producer/eosManager/index.js`).",
  },
  {
    libraries: ['franz-go-1.21', 'franz-go', 'kafkajs', 'sarama', 'aiokafka', 'platformatic', 'kafka-go'],
    faults: ['pause-40'],
    kinds: ['producer stalled', 'consumer stalled', 'copier stalled'],
    reason:
      '**Several clients keep trying a paused broker**, whose kernel still accepts connections. So they wait for several timeouts in a row. franz-go looks for another broker only when a connection is refused (`handleReqClientErr` in `sink.go`). kafkajs, Sarama and aiokafka may ask the paused broker for metadata (`findConnectedBroker` in `cluster/brokerPool.js`; `LeastLoadedBroker` in `client.go`; `_metadata_update` in `client.py`). @platformatic/kafka and kafka-go always ask it if it is their first bootstrap server (`kGetBootstrapConnection` in `clients/base/base.js`; `makeConnect` in `consumergroup.go`).',
  },
  {
    libraries: ['kafka-go', 'sarama', 'platformatic', 'franz-go-1.21', 'franz-go'],
    faults: ['cut-40'],
    kinds: ['producer stalled', 'consumer stalled', 'copier stalled'],
    reason:
      "**Several clients can be slow to leave a leader that is cut off**, because they may ask that same broker for metadata, several times in a row. kafka-go asks by a timer of up to 6 s (`discover` in `transport.go`), franz-go at most every 5 s (`broker` in `client.go`), and Sarama's consumer 2 s after an error (`LeastLoadedBroker` in `client.go`). @platformatic/kafka, and the consumer of kafka-go, stay with it if it is their first bootstrap server.",
  },
  {
    libraries: ['kafkajs'],
    profile: 'short',
    faults: ['cut-40'],
    kinds: ['producer stalled', 'consumer stalled', 'copier stalled'],
    reason:
      '**kafkajs can be slow to leave a leader that is cut off.** It asks a random broker for metadata (`findConnectedBroker` in `cluster/brokerPool.js`), and doubles its pause each time that it picks the old leader. A low `retry.maxRetryTime` limits the pause.',
  },
  {
    libraries: ['librdkafka'],
    faults: ['pause-40', 'kill-two-3', 'kill-two-40', 'pause-two-3', 'pause-two-40'],
    kinds: ['copier stalled'],
    reason:
      '**librdkafka hangs in `send_offsets_to_transaction`** if the coordinator of the group leaves the metadata before the producer has found the next one (`rd_kafka_coord_req_fsm` in `rdkafka_coord.c`). Ottla lists a broker that has gone for 10 s more. That is too short for a request that waits at a paused broker, and for a producer that sends no offsets in that time. A producer that loses all its connections, which can happen while two nodes are down, forgets the brokers by itself.',
  },
  {
    libraries: ['java-4.4'],
    profile: 'short',
    faults: ['pause-40'],
    kinds: ['producer stalled'],
    reason:
      "**Java's producer can keep trying a paused leader** if it has no connection to another broker. Each timeout of a new connection counts as a failed update of the metadata, and the producer connects to that leader again before the next update is due (`handleServerDisconnect` in `NetworkClient.java`).",
  },
  {
    libraries: ['kafkajs'],
    profile: 'short',
    faults: ['shut-down-40'],
    kinds: ['copier stalled'],
    reason:
      '**kafkajs slows down in transactions after a broker has shut down.** It looks for its coordinator at a random broker of its last metadata, and doubles its pause each time that it picks the stopped one (`withBroker` in `cluster/brokerPool.js`). On Apache Kafka it does so too. A low `retry.maxRetryTime` limits the pause.',
  },
  {
    broker: 'kafka',
    libraries: ['kafkajs', 'franz-go-1.21'],
    kinds: ['lost', 'inconsistent offset'],
    reason:
      '**On Apache Kafka, kafkajs and franz-go 1.21.5 lose acknowledged records.** They give the sequence numbers of a failed batch to new records, although that batch may be stored (`producer/sendMessages.js`; `failAllRecords` in `sink.go`). Kafka takes the new records for a duplicate. Ottla compares the records, and refuses them.',
  },
  {
    broker: 'kafka',
    libraries: ['java-3.8', 'librdkafka', 'platformatic', 'sarama', 'kafka-python', 'aiokafka'],
    faults: ['late-requests'],
    kinds: ['aborted read', 'intermediate read', 'torn transaction', 'counted twice', 'not counted', 'lost'],
    reason:
      '**On Apache Kafka, a late request hits the next transaction** of a client that lacks the protocol of KIP-890 (KAFKA-17754). Ottla refuses a request that its repetition has overtaken.',
  },
  {
    broker: 'kafka',
    libraries: ['librdkafka'],
    kinds: ['copier stalled'],
    reason:
      '**On Apache Kafka, librdkafka hangs in `send_offsets_to_transaction` under other faults too**, because a broker leaves the metadata as soon as it is fenced.',
  },
  {
    broker: 'kafka',
    libraries: Object.keys(LIBRARIES) as LibraryName[],
    faults: ['cut-40'],
    kinds: ['producer stalled', 'consumer stalled', 'copier stalled'],
    reason:
      '**On Apache Kafka, a leader that is cut off keeps its clients**, because it does not learn of its successor. Ottla sends them away when its lease has been over for 2 s.',
  },
  {
    broker: 'kafka',
    libraries: Object.keys(LIBRARIES) as LibraryName[],
    faults: ['failed-reads-40', 'cut-link-40'],
    kinds: ['producer stalled', 'consumer stalled', 'copier stalled'],
    reason:
      '**On Apache Kafka, a leader that fails reads keeps its partitions**, and a follower behind a cut link holds up writes for 30 s. Ottla replaces that leader, and drops that follower, within seconds.',
  },
]

export function excuseFor({ broker, library, profile, fault }: CellName, kind: Finding['kind'], excuses = EXCUSES): Excuse | undefined {
  return excuses.find(
    each =>
      (each.broker ?? broker) === broker &&
      each.libraries.includes(library) &&
      (each.profile ?? profile) === profile &&
      (each.faults?.includes(fault) ?? true) &&
      each.kinds.includes(kind),
  )
}

/** A cell that could not tell never passes. */
export function passes(cell: Cell, excuses = EXCUSES): boolean {
  return cell.outcome === 'holds' || (cell.outcome === 'violated' && cell.findings.every(finding => excuseFor(cell, finding.kind, excuses)))
}
