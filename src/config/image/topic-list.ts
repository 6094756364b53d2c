// Reads a list of topics such as `orders:3:1,users:1:1:compact`, as KAFKA_CREATE_TOPICS of the image wurstmeister/kafka has it.
// A topic has a name, the number of its partitions and replicas, and its cleanup policy. Everything after the name may be left out.

export interface ListedTopic {
  readonly name: string
  readonly numPartitions?: number
  readonly replicationFactor?: number
  readonly configs?: Readonly<Record<string, string>>
}

/** @returns the topics, and a sentence about each entry that cannot be read */
export function topicsToCreate(text: string): { readonly topics: readonly ListedTopic[]; readonly refused: readonly string[] } {
  const topics: ListedTopic[] = []
  const refused: string[] = []
  for (const entry of text.split(/[,;\s]+/)) {
    if (entry === '') continue
    const match = /^([A-Za-z0-9._-]+)(?::(\d+))?(?::(\d+))?(?::(?:cleanup\.policy=)?(compact|delete))?$/.exec(entry)
    if (match === null) {
      refused.push(`KAFKA_CREATE_TOPICS contains ${entry}: expected NAME:PARTITIONS:REPLICAS, optionally followed by :compact`)
      continue
    }
    const [, name, partitions, replicas, policy] = match
    topics.push({
      name: name!,
      ...(partitions === undefined ? {} : { numPartitions: Number(partitions) }),
      ...(replicas === undefined ? {} : { replicationFactor: Number(replicas) }),
      ...(policy === undefined ? {} : { configs: { 'cleanup.policy': policy } }),
    })
  }
  return { topics, refused }
}
