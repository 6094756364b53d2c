// Writes `meta.properties`, the identity of the directory in Kafka's format. Only Kafka's tools read it: `kafka-metadata-quorum
// add-controller` takes the directory id from it. The identity in `meta` is the valid one, and the file is written again if it differs.
// Source: org.apache.kafka.metadata.properties.MetaProperties, version 1.

import { type Disk, type Env, EnvError } from '../../env/env.ts'
import { flushFile, isMissing, writeFile } from '../../env/files.ts'
import type { Identity } from './identity.ts'

export const META_PROPERTIES = 'meta.properties'
/** A hidden name, because a crash may leave this file. */
const UNFINISHED = '.meta.properties.new'
const MAX_BYTES = 4096

/** For a node that belongs to a cluster. Settles when the file is on disk. If the disk refuses it, a warning is logged. */
export async function writeMetaProperties(
  { disk, logger }: Env,
  directory: string,
  identity: Pick<Identity, 'clusterId' | 'nodeId' | 'directoryId'>,
): Promise<void> {
  const { clusterId, nodeId, directoryId } = identity
  const path = `${directory}/${META_PROPERTIES}`
  const text = `version=1\ncluster.id=${clusterId}\nnode.id=${nodeId}\ndirectory.id=${directoryId}\n`
  try {
    if ((await read(disk, path)) === text) return
    const unfinished = `${directory}/${UNFINISHED}`
    await disk.remove(unfinished)
    await write(disk, unfinished, Buffer.from(text))
    await disk.rename(unfinished, path)
    await disk.syncDirectory(directory)
  } catch (error) {
    if (!(error instanceof EnvError)) throw error
    logger.log('warn', 'failed to write the identity for tools', { path, error })
  }
}

/** Undefined if the file does not exist. */
async function read(disk: Disk, path: string): Promise<string | undefined> {
  try {
    const file = await disk.open(path, 'read')
    try {
      return (await file.read(0, MAX_BYTES)).toString()
    } finally {
      await file.close()
    }
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

async function write(disk: Disk, path: string, bytes: Buffer): Promise<void> {
  const file = await disk.open(path, 'create')
  try {
    await writeFile(file, bytes, 0)
    await flushFile(file)
  } finally {
    await file.close()
  }
}
