// The side of a node process that causes faults for `ottla chaos run`, as its parent requests them.
import { BreakableDoors } from '../chaos/cluster-run/breakable.ts'
import type { BreakableMember, ToMember } from './messages.ts'

/** @returns I/O interfaces that stand in front of the node's real ones and cause the faults */
export function hearFaults({ id, internalPorts, controller }: BreakableMember): BreakableDoors {
  const doors = new BreakableDoors({ id, controller, internalPorts: new Map(internalPorts.map((port, i) => [port, i + 1])) })
  // A node whose disk hangs could never stop in order.
  const heal = () => doors.act('heal', id)
  process.once('disconnect', heal)
  process.on('message', (message: ToMember) => {
    if (message.type === 'fault') doors.act(message.fault, message.node)
    else if (message.type === 'stop') heal()
  })
  return doors
}
