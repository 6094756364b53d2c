/**
 * Copies bytes that stay in memory for long into one block of their own. A small view would keep all of its block alive, such as a whole
 * request or a slab of Node's buffer pool.
 */
export function keepTogether(views: readonly Uint8Array[]): Buffer[] {
  const block = Buffer.allocUnsafeSlow(views.reduce((sum, { length }) => sum + length, 0))
  let end = 0
  return views.map(view => {
    block.set(view, end)
    end += view.length
    return block.subarray(end - view.length, end)
  })
}
