// A client library behind its agent process (agents/*.ts).

import { built } from '../../../../build/root.ts'
import { AgentProcess } from '../../../harness/process.ts'
import type { Client, ProduceOptions, TopicAdmin, TopicConfigs } from '../client-contract.ts'
import type { CompatRecord, Speech } from '../records.ts'

export interface LibraryOptions {
  readonly name: 'kafkajs' | 'platformatic' | 'librdkafka'
  readonly version: string
  /** Directory that contains node_modules. */
  readonly packages: string
  readonly bootstrap: string
  readonly speech: Speech
  readonly reads: boolean
  readonly configs: boolean
}

export async function openLibrary(options: LibraryOptions): Promise<Client> {
  const script = built(`test/system/compat/agents/${options.name}.js`)
  const agent = new AgentProcess({
    command: process.execPath,
    args: [script, options.bootstrap, options.packages],
    env: { KAFKAJS_NO_PARTITIONER_WARNING: '1' },
  })
  const call = (op: string, fields: object) => agent.call(op, fields, 40_000)
  await call('ready', {})
  const admin: TopicAdmin = {
    createTopic: async (topic, partitions, configs) => void (await call('createTopic', { topic, partitions, configs })),
    partitionCount: async topic => (await call('partitionCount', { topic })) as number,
    addPartitions: async (topic, total) => void (await call('addPartitions', { topic, total })),
    deleteTopic: async topic => void (await call('deleteTopic', { topic })),
    listTopics: async () => (await call('listTopics', {})) as string[],
  }
  const configs: TopicConfigs = {
    describe: async (topic, key) => (await call('describeConfig', { topic, key })) as string | null,
    set: async (topic, key, value) => void (await call('setConfig', { topic, key, value })),
  }
  return {
    name: options.name,
    version: options.version,
    speech: options.speech,
    setsTimestamps: true,
    produce: async (produce: ProduceOptions) => void (await call('produce', { partition: 0, ...produce })),
    offsetAt: async (topic, timestamp) => (await call('offsetAt', { topic, timestamp })) as number,
    ...(options.reads
      ? {
          read: async (topic: string, offset: number, count: number) => (await call('read', { topic, offset, count })) as CompatRecord[],
        }
      : {}),
    admin,
    ...(options.configs ? { configs } : {}),
    close: () => agent.close(),
  }
}
