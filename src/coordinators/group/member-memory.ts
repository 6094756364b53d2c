/** The memory for the members of all groups of a node. */
export interface MemberMemory {
  heldBytes: number
  readonly maxBytes: number
}

/** About how many bytes of memory a member takes besides its names, protocols and partitions. */
export const MEMBER_BYTES = 1000

export function hasMemoryFor({ heldBytes, maxBytes }: MemberMemory, bytes: number): boolean {
  return heldBytes + bytes <= maxBytes
}
