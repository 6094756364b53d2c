// The protocols (partition assignors, for consumers) that members support, and the choice of one that all members support. Members list
// them in order of preference. If a request lists a name twice, the first one counts.
import { keepTogether } from '../../../util/kept-bytes.ts'

/** Metadata by name of the protocol. The group does not interpret the metadata. */
export type Protocols = ReadonlyMap<string, Buffer>

/** About how many bytes of memory an entry takes besides its name and metadata. */
const ENTRY_BYTES = 128

/** The metadata are views of the request. */
export function readProtocols(listed: readonly { readonly name: string; readonly metadata: Buffer }[]): Protocols {
  const protocols = new Map<string, Buffer>()
  for (const { name, metadata } of listed) if (!protocols.has(name)) protocols.set(name, metadata)
  return protocols
}

export function protocolsBytes(protocols: Protocols): number {
  let sum = 0
  for (const [name, metadata] of protocols) sum += ENTRY_BYTES + name.length + metadata.length
  return sum
}

/** Copies the metadata, so that a member does not keep its request in memory. */
export function keepProtocols(protocols: Protocols): Protocols {
  const copies = keepTogether([...protocols.values()])
  return new Map([...protocols.keys()].map((name, i) => [name, copies[i]!]))
}

export function keepBytes(bytes: Buffer): Buffer {
  return keepTogether([bytes])[0]!
}

/** Whether both have the same names in the same order, with the same metadata. */
export function sameProtocols(a: Protocols, b: Protocols): boolean {
  if (a.size !== b.size) return false
  const others = b.entries()
  for (const [name, metadata] of a) {
    const [otherName, otherMetadata] = others.next().value!
    if (name !== otherName || !metadata.equals(otherMetadata)) return false
  }
  return true
}

/** Counts the members that support each protocol. */
export class Support {
  readonly #counts = new Map<string, number>()

  add(protocols: Protocols): void {
    for (const name of protocols.keys()) this.#counts.set(name, this.count(name) + 1)
  }

  remove(protocols: Protocols): void {
    for (const name of protocols.keys()) {
      const count = this.count(name) - 1
      if (count === 0) this.#counts.delete(name)
      else this.#counts.set(name, count)
    }
  }

  count(name: string): number {
    return this.#counts.get(name) ?? 0
  }

  /**
   * Each member votes for the first of its protocols that all members support. The protocol with the most votes wins. If several have the
   * same number of votes, the one that got its first vote earliest wins; Kafka takes any of them.
   * @returns undefined: no protocol is supported by all members
   */
  elect(members: readonly Protocols[]): string | undefined {
    const votes = new Map<string, number>()
    for (const protocols of members) {
      for (const name of protocols.keys()) {
        if (this.count(name) !== members.length) continue
        votes.set(name, (votes.get(name) ?? 0) + 1)
        break
      }
    }
    let elected: string | undefined
    for (const [name, count] of votes) if (elected === undefined || count > votes.get(elected)!) elected = name
    return elected
  }
}
