// `ottla quorum add` and `ottla quorum remove`: change the voters of the metadata quorum.
// The leader refuses changes that would leave it without a majority.
import type { Admin, QuorumDescription } from '../../../src/index.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { whole } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'

export interface ChangeOptions extends ClientOptions {
  readonly execute?: true
}

type ChangeType = 'add' | 'remove'

interface Change {
  readonly type: ChangeType
  readonly voter: { readonly nodeId: number; readonly directoryId: string }
}

export async function change(type: ChangeType, text: string, options: ChangeOptions): Promise<void> {
  const id = whole('ID', text, 0)
  await withAdmin(options, async admin => {
    const quorum = await admin.describeMetadataQuorum()
    const wanted = type === 'add' ? additionOf(quorum, id) : removalOf(quorum, id)
    const before = idsOf(quorum)
    const after = type === 'add' ? [...before, id].sort((a, b) => a - b) : before.filter(other => other !== id)
    const executed = options.execute === true
    if (executed) await carryOut(admin, wanted)
    if (options.json) {
      await printJson({ executed, change: type, ...wanted.voter, votersBefore: before, votersAfter: after })
      return
    }
    const handsOver =
      type === 'remove' && quorum.leaderId === id
        ? `Node ${id} is the active controller: it ${executed ? 'handed' : 'hands'} over leadership first.\n`
        : ''
    await print(`${handsOver}Voters ${executed ? 'were' : 'are'} ${before.join(', ')}; ${executed ? 'now' : 'then'} ${strengthOf(after)}\n`)
    if (!executed) await print('\nNothing was changed. To do it, add --execute.\n')
  })
}

function additionOf({ voters, observers }: QuorumDescription, id: number): Change {
  const observer = observers.find(({ nodeId }) => nodeId === id)
  const voter = voters.find(({ nodeId }) => nodeId === id)
  if (voter !== undefined) {
    if (observer === undefined) throw new Error(`node ${id} is already a voter.\nTo list the voters: ottla quorum describe`)
    throw new Error(
      `node ${id} came back with an empty disk, and its old disk still counts as a voter.\nRemove that vote first: ottla quorum remove ${id}`,
    )
  }
  if (observer === undefined || observer.directoryId === null) {
    throw new Error(`node ${id} is not replicating the metadata log.\nStart it first: ottla start --node-id ${id} --join HOST:PORT`)
  }
  return { type: 'add', voter: { nodeId: id, directoryId: observer.directoryId } }
}

function removalOf(quorum: QuorumDescription, id: number): Change {
  const voter = quorum.voters.find(({ nodeId }) => nodeId === id)
  if (voter === undefined || voter.directoryId === null)
    throw new Error(`node ${id} is not a voter. The voters are: ${idsOf(quorum).join(', ')}`)
  if (quorum.voters.length === 1) throw new Error(`node ${id} is the only voter.\nAdd another first: ottla quorum add ID`)
  return { type: 'remove', voter: { nodeId: id, directoryId: voter.directoryId } }
}

async function carryOut(admin: Admin, { type, voter }: Change): Promise<void> {
  try {
    await (type === 'add' ? admin.addRaftVoter(voter) : admin.removeRaftVoter(voter))
  } catch (error) {
    // The answer may have been lost. A retry then fails because the change was already made, so the result is checked.
    const { voters } = await admin.describeMetadataQuorum()
    const votes = voters.some(({ nodeId, directoryId }) => nodeId === voter.nodeId && directoryId === voter.directoryId)
    if (votes !== (type === 'add')) throw error
  }
}

function idsOf({ voters }: QuorumDescription): number[] {
  return voters.map(({ nodeId }) => nodeId).sort((a, b) => a - b)
}

function strengthOf(voters: readonly number[]): string {
  const spare = Math.ceil(voters.length / 2) - 1
  return `${voters.join(', ')}. ${spare === 0 ? 'None' : spare} of ${voters.length} may be down.`
}
