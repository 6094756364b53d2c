// The APIs and versions in the ApiVersions response (KIP-896). Advertise only finished APIs: clients enable features by this list.
// Produce is advertised from v0, because librdkafka turns off compression otherwise (KAFKA-18659). As in Kafka, v0 to v2 are not actually
// served: such a request closes the connection.

export interface AdvertisedApi {
  readonly apiKey: number
  readonly minVersion: number
  readonly maxVersion: number
}

export const ADVERTISED: readonly AdvertisedApi[] = [
  /* Produce */ { apiKey: 0, minVersion: 0, maxVersion: 13 },
  /* Fetch */ { apiKey: 1, minVersion: 4, maxVersion: 18 },
  /* ListOffsets */ { apiKey: 2, minVersion: 1, maxVersion: 11 },
  /* Metadata */ { apiKey: 3, minVersion: 0, maxVersion: 13 },
  /* OffsetCommit */ { apiKey: 8, minVersion: 2, maxVersion: 10 },
  /* OffsetFetch */ { apiKey: 9, minVersion: 1, maxVersion: 10 },
  /* FindCoordinator */ { apiKey: 10, minVersion: 0, maxVersion: 6 },
  /* JoinGroup */ { apiKey: 11, minVersion: 0, maxVersion: 9 },
  /* Heartbeat */ { apiKey: 12, minVersion: 0, maxVersion: 4 },
  /* LeaveGroup */ { apiKey: 13, minVersion: 0, maxVersion: 5 },
  /* SyncGroup */ { apiKey: 14, minVersion: 0, maxVersion: 5 },
  /* DescribeGroups */ { apiKey: 15, minVersion: 0, maxVersion: 6 },
  /* ListGroups */ { apiKey: 16, minVersion: 0, maxVersion: 5 },
  /* SaslHandshake */ { apiKey: 17, minVersion: 0, maxVersion: 1 },
  /* ApiVersions */ { apiKey: 18, minVersion: 0, maxVersion: 5 },
  /* CreateTopics */ { apiKey: 19, minVersion: 2, maxVersion: 7 },
  /* DeleteTopics */ { apiKey: 20, minVersion: 1, maxVersion: 6 },
  /* DeleteRecords */ { apiKey: 21, minVersion: 0, maxVersion: 2 },
  /* InitProducerId */ { apiKey: 22, minVersion: 0, maxVersion: 5 },
  /* OffsetForLeaderEpoch */ { apiKey: 23, minVersion: 2, maxVersion: 4 },
  /* AddPartitionsToTxn */ { apiKey: 24, minVersion: 0, maxVersion: 5 },
  /* AddOffsetsToTxn */ { apiKey: 25, minVersion: 0, maxVersion: 4 },
  /* EndTxn */ { apiKey: 26, minVersion: 0, maxVersion: 5 },
  /* WriteTxnMarkers */ { apiKey: 27, minVersion: 1, maxVersion: 2 },
  /* TxnOffsetCommit */ { apiKey: 28, minVersion: 0, maxVersion: 6 },
  /* DescribeAcls */ { apiKey: 29, minVersion: 1, maxVersion: 3 },
  /* CreateAcls */ { apiKey: 30, minVersion: 1, maxVersion: 3 },
  /* DeleteAcls */ { apiKey: 31, minVersion: 1, maxVersion: 3 },
  /* DescribeConfigs */ { apiKey: 32, minVersion: 1, maxVersion: 4 },
  /* AlterConfigs */ { apiKey: 33, minVersion: 0, maxVersion: 2 },
  /* AlterReplicaLogDirs */ { apiKey: 34, minVersion: 1, maxVersion: 2 },
  /* DescribeLogDirs */ { apiKey: 35, minVersion: 1, maxVersion: 5 },
  /* SaslAuthenticate */ { apiKey: 36, minVersion: 0, maxVersion: 2 },
  /* CreatePartitions */ { apiKey: 37, minVersion: 0, maxVersion: 3 },
  /* DeleteGroups */ { apiKey: 42, minVersion: 0, maxVersion: 3 },
  /* ElectLeaders */ { apiKey: 43, minVersion: 0, maxVersion: 2 },
  /* IncrementalAlterConfigs */ { apiKey: 44, minVersion: 0, maxVersion: 1 },
  /* AlterPartitionReassignments */ { apiKey: 45, minVersion: 0, maxVersion: 1 },
  /* ListPartitionReassignments */ { apiKey: 46, minVersion: 0, maxVersion: 0 },
  /* OffsetDelete */ { apiKey: 47, minVersion: 0, maxVersion: 0 },
  /* DescribeClientQuotas */ { apiKey: 48, minVersion: 0, maxVersion: 1 },
  /* AlterClientQuotas */ { apiKey: 49, minVersion: 0, maxVersion: 1 },
  /* DescribeUserScramCredentials */ { apiKey: 50, minVersion: 0, maxVersion: 0 },
  /* AlterUserScramCredentials */ { apiKey: 51, minVersion: 0, maxVersion: 0 },
  /* DescribeQuorum */ { apiKey: 55, minVersion: 0, maxVersion: 2 },
  /* UpdateFeatures */ { apiKey: 57, minVersion: 0, maxVersion: 2 },
  /* DescribeCluster */ { apiKey: 60, minVersion: 0, maxVersion: 2 },
  /* DescribeProducers */ { apiKey: 61, minVersion: 0, maxVersion: 0 },
  /* UnregisterBroker */ { apiKey: 64, minVersion: 0, maxVersion: 0 },
  /* DescribeTransactions */ { apiKey: 65, minVersion: 0, maxVersion: 0 },
  /* ListTransactions */ { apiKey: 66, minVersion: 0, maxVersion: 2 },
  /* ConsumerGroupHeartbeat */ { apiKey: 68, minVersion: 0, maxVersion: 1 },
  /* ConsumerGroupDescribe */ { apiKey: 69, minVersion: 0, maxVersion: 1 },
  /* ListConfigResources */ { apiKey: 74, minVersion: 0, maxVersion: 1 },
  /* DescribeTopicPartitions */ { apiKey: 75, minVersion: 0, maxVersion: 0 },
  /* ShareGroupHeartbeat */ { apiKey: 76, minVersion: 1, maxVersion: 1 },
  /* ShareGroupDescribe */ { apiKey: 77, minVersion: 1, maxVersion: 1 },
  /* ShareFetch */ { apiKey: 78, minVersion: 1, maxVersion: 2 },
  /* ShareAcknowledge */ { apiKey: 79, minVersion: 1, maxVersion: 2 },
  /* AddRaftVoter */ { apiKey: 80, minVersion: 0, maxVersion: 1 },
  /* RemoveRaftVoter */ { apiKey: 81, minVersion: 0, maxVersion: 0 },
  /* InitializeShareGroupState */ { apiKey: 83, minVersion: 0, maxVersion: 0 },
  /* ReadShareGroupState */ { apiKey: 84, minVersion: 0, maxVersion: 0 },
  /* WriteShareGroupState */ { apiKey: 85, minVersion: 0, maxVersion: 1 },
  /* DeleteShareGroupState */ { apiKey: 86, minVersion: 0, maxVersion: 0 },
  /* ReadShareGroupStateSummary */ { apiKey: 87, minVersion: 0, maxVersion: 1 },
  /* StreamsGroupHeartbeat */ { apiKey: 88, minVersion: 0, maxVersion: 1 },
  /* StreamsGroupDescribe */ { apiKey: 89, minVersion: 0, maxVersion: 1 },
  /* DescribeShareGroupOffsets */ { apiKey: 90, minVersion: 0, maxVersion: 1 },
  /* AlterShareGroupOffsets */ { apiKey: 91, minVersion: 0, maxVersion: 0 },
  /* DeleteShareGroupOffsets */ { apiKey: 92, minVersion: 0, maxVersion: 0 },
  /* StreamsGroupTopologyDescriptionUpdate */ { apiKey: 93, minVersion: 0, maxVersion: 0 },
]

const INIT_PRODUCER_ID = 22

/** The APIs that are advertised when unstable.api.versions.enable is true. */
export const WITH_UNSTABLE = ADVERTISED.map(api => (api.apiKey === INIT_PRODUCER_ID ? { ...api, maxVersion: 6 } : api))

const CONSUMER_GROUP_APIS: readonly number[] = [68, 69]
const SHARE_GROUP_APIS: readonly number[] = [76, 77, 78, 79, 83, 84, 85, 86, 87, 90, 91, 92]
const STREAMS_GROUP_APIS: readonly number[] = [88, 89, 93]

/** Returns the APIs to advertise. Newer group APIs stay hidden until the cluster enables them, since older nodes may not know them. */
export function advertisedApis(o: {
  readonly allowsConsumerProtocol: boolean
  readonly allowsShareGroups: boolean
  readonly allowsStreamsGroups: boolean
  readonly allowsUnstable: boolean
}): readonly AdvertisedApi[] {
  const hidden = [
    ...(o.allowsConsumerProtocol ? [] : CONSUMER_GROUP_APIS),
    ...(o.allowsShareGroups ? [] : SHARE_GROUP_APIS),
    ...(o.allowsStreamsGroups ? [] : STREAMS_GROUP_APIS),
  ]
  const all = o.allowsUnstable ? WITH_UNSTABLE : ADVERTISED
  return hidden.length === 0 ? all : all.filter(({ apiKey }) => !hidden.includes(apiKey))
}
