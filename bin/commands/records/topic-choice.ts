// The topics that `ottla consume` reads: names, and patterns such as `orders-*`.
import type { Admin } from '../../../src/index.ts'
import { UsageError } from '../terminal/failure.ts'

/**
 * Parses the arguments for topics. `orders-*` matches names from start to end. `^orders` is a regular expression, as in kcat.
 * @returns the names, or one pattern for all arguments if one of them is a pattern
 * @throws UsageError
 */
export function parseTopics(texts: readonly string[]): readonly string[] | RegExp {
  if (!texts.some(isPattern)) return [...new Set(texts)]
  return new RegExp(texts.map(sourceOf).join('|'))
}

/** No topic name contains these characters. */
function isPattern(text: string): boolean {
  return text.startsWith('^') || text.includes('*')
}

function sourceOf(text: string): string {
  if (text.startsWith('^')) {
    try {
      return `(?:${new RegExp(text).source})`
    } catch (error) {
      throw new UsageError(`'${text}' is not a regular expression: ${(error as Error).message}`)
    }
  }
  if (text.includes('.*')) {
    const start = text.slice(0, text.indexOf('.*'))
    throw new UsageError(
      `'${text}' is ambiguous: write '${start}*' for all topics whose names begin with '${start}', or '^${text}' for a regular expression`,
    )
  }
  return `^${text.replaceAll('.', '\\.').replaceAll('*', '.*')}$`
}

/**
 * Returns the topics that exist.
 * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION for a name that does not exist
 * @throws Error if no topic matches the pattern
 */
export async function findTopics(admin: Admin, topics: readonly string[] | RegExp) {
  if (!(topics instanceof RegExp)) return admin.describeTopics([...topics])
  const found = (await admin.describeTopics(null)).filter(({ name, isInternal }) => !isInternal && topics.test(name))
  if (found.length === 0) throw new Error('No topic matches. To list the topics: ottla topic list')
  return found
}
