/**
 * Works on the items in their order, on at most `count` at a time. After a failure no further item is begun.
 * @throws the first error, when no work is under way any more. So the caller may clean up at once
 */
export async function forEachAtOnce<T>(items: readonly T[], count: number, work: (item: T) => Promise<void>): Promise<void> {
  const failures: unknown[] = []
  let next = 0
  const worker = async (): Promise<void> => {
    try {
      while (next < items.length && failures.length === 0) await work(items[next++]!)
    } catch (error) {
      failures.push(error)
    }
  }
  await Promise.all(Array.from({ length: count }, worker))
  if (failures.length > 0) throw failures[0]
}
