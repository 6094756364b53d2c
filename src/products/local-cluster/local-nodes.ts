// Lets the console start and stop the nodes of `ottla start -n`, by the same requests to their parent as `ottla node`.
import type { LocalCluster } from '../console/http/context.ts'
import { readClusterFile } from './cluster-file.ts'
import { askParent, type ControlAnswer, type ControlRequest } from './control.ts'

/** @param directory  absolute */
export function localClusterIn(directory: string): LocalCluster {
  const ask = async (request: ControlRequest): Promise<ControlAnswer> => {
    const running = readClusterFile(directory)?.running
    return (running && (await askParent(running, request))) ?? { error: `The cluster in ${directory} is not running.` }
  }
  return {
    directory,
    async nodes() {
      // The directory may have been deleted meanwhile. The rest of the status does not depend on it.
      const answer = await ask({ action: 'list', nodes: [] }).catch((error: Error) => ({ error: error.message }))
      return 'error' in answer ? [] : answer.nodes.map(({ id: nodeId, state }) => ({ nodeId, state }))
    },
    async act(action, nodeId) {
      const answer = await ask({ action, nodes: [nodeId] })
      if ('error' in answer) throw new Error(answer.error)
      const { state, pid } = answer.nodes[0]!
      if (action === 'start' && pid === null) throw new Error(`Node ${nodeId} did not start (${state}): its log says why.`)
    },
  }
}
