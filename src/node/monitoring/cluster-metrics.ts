// Metrics of the cluster's metadata, as a controller reports them, and of the quorum that agrees on it.
import { isDemoted, type MetadataImage } from '../../metadata/image/image.ts'
import type { MetricsPage } from '../../metrics/page.ts'
import type { RaftDriver } from '../../raft/driver.ts'

export function putCluster(page: MetricsPage, { brokers, topics, offset }: MetadataImage, quorum: RaftDriver): void {
  const sums = { partitions: 0, offline: 0, imbalanced: 0 }
  for (const { partitions } of topics.values())
    for (const { leader, replicas } of partitions) {
      sums.partitions++
      if (leader === -1) sums.offline++
      else if (leader !== replicas[0]) sums.imbalanced++
    }
  const fenced = [...brokers.values()].filter(broker => broker.fenced).length
  page.put('kafka_controller_kafkacontroller_activecontrollercount', Number(quorum.isLeader))
  page.put('kafka_controller_kafkacontroller_activebrokercount', brokers.size - fenced)
  page.put('kafka_controller_kafkacontroller_fencedbrokercount', fenced)
  page.put('kafka_controller_kafkacontroller_globaltopiccount', topics.size)
  page.put('kafka_controller_kafkacontroller_globalpartitioncount', sums.partitions)
  page.put('kafka_controller_kafkacontroller_offlinepartitionscount', sums.offline)
  page.put('kafka_controller_kafkacontroller_preferredreplicaimbalancecount', sums.imbalanced)
  page.put('kafka_controller_kafkacontroller_lastappliedrecordoffset', offset - 1)
  page.put('kafka_controller_kafkacontroller_lastcommittedrecordoffset', quorum.committedOffset - 1)
  page.put('kafka_brokers', brokers.size - fenced)
  for (const broker of brokers.values())
    for (const reason of ['disk', 'network'])
      page.put('ottla_broker_demoted', Number(isDemoted(broker) && broker.demotion?.reason === reason), { broker: broker.brokerId, reason })
}

export function putQuorum(page: MetricsPage, quorum: RaftDriver): void {
  page.put('kafka_server_raftmetrics_current_state', 1, { current_state: stateOf(quorum) })
  page.put('kafka_server_raftmetrics_current_vote', quorum.votedFor)
  page.put('kafka_server_raftmetrics_current_leader', quorum.leaderId)
  page.put('kafka_server_raftmetrics_current_epoch', quorum.epoch)
  page.put('kafka_server_raftmetrics_high_watermark', quorum.committedOffset)
  page.put('kafka_server_raftmetrics_log_end_offset', quorum.logEndOffset)
}

/** Kafka's word for the role. */
function stateOf({ role, votedFor }: RaftDriver): string {
  return votedFor !== -1 && (role === 'unattached' || role === 'prospective') ? `${role}-voted` : role
}
