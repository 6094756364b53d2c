// Explains why a topic with a valid name cannot be created. Metrics write '.' as '_', so Kafka allows only one of two names that differ in
// nothing else. Metadata answers carry no message, so this looks for the other name among all topics.
import type { Connection } from '../../../net/kafka/connection.ts'
import { INVALID_TOPIC_EXCEPTION } from '../../../protocol/errors.ts'
import { askMetadata } from './ask-metadata.ts'
import type { MetadataAnswer } from './metadata.ts'

/**
 * Adds the reason to each topic that was refused because its name collides with another one.
 * @param o.isKnown  true for topics whose reason was found before
 */
export async function withCollisions(
  connection: Connection,
  answer: MetadataAnswer,
  { isKnown, timeoutMs }: { readonly isKnown: (topic: string) => boolean; readonly timeoutMs: number },
): Promise<MetadataAnswer> {
  const mayCollide = ({ errorCode, topic }: MetadataAnswer['topics'][number]) =>
    errorCode === INVALID_TOPIC_EXCEPTION && /[._]/.test(topic.name) && !isKnown(topic.name)
  if (!answer.topics.some(mayCollide)) return answer
  const { topics } = await askMetadata(connection, null, { allowAutoTopicCreation: false, timeoutMs })
  const names = new Map(topics.map(({ topic }) => [folded(topic.name), topic.name]))
  return {
    ...answer,
    topics: answer.topics.map(entry => {
      const other = mayCollide(entry) ? names.get(folded(entry.topic.name)) : undefined
      if (other === undefined || other === entry.topic.name) return entry
      return { ...entry, reason: `it collides with topic '${other}': names must differ in more than '.' and '_'; choose another name` }
    }),
  }
}

function folded(name: string): string {
  return name.replaceAll('.', '_')
}
