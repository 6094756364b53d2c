// `ottla consume -f`: formats records by a template with the tokens of kcat.
import type { ConsumedRecord } from '../../../src/index.ts'
import { UsageError } from '../terminal/failure.ts'
import { recordPart } from '../terminal/output.ts'
import { separatorBytes } from './separator.ts'

type Token = (record: ConsumedRecord) => Uint8Array | string

const TOKENS: Readonly<Record<string, Token>> = {
  s: ({ value }) => value ?? '',
  S: ({ value }) => String(value?.length ?? -1),
  R: ({ value }) => {
    const length = Buffer.alloc(4)
    length.writeInt32BE(value?.length ?? -1)
    return length
  },
  k: ({ key }) => key ?? '',
  K: ({ key }) => String(key?.length ?? -1),
  t: ({ topic }) => topic,
  p: ({ partition }) => String(partition),
  o: ({ offset }) => String(offset),
  T: ({ timestamp }) => String(timestamp),
  h: ({ headers }) =>
    Buffer.concat(headers.flatMap(({ key, value }, i) => [Buffer.from(`${i === 0 ? '' : ','}${key}=`), value ?? Buffer.from('NULL')])),
  '%': () => '%',
}

/**
 * Compiles a template. Nothing is added to it, so most templates end with \n.
 * @param nullText  stands for null keys and values
 * @throws UsageError for a token that does not exist
 */
export function templateOf(template: string, nullText: string): (record: ConsumedRecord) => Uint8Array[] {
  const absent = Buffer.from(nullText)
  const parts = template.split(/(%.?)/s).map((part, i): ((record: ConsumedRecord) => Uint8Array) => {
    if (i % 2 === 0) {
      const literal = separatorBytes(part)
      return () => literal
    }
    const name = part.slice(1)
    const token = Object.hasOwn(TOKENS, name) ? TOKENS[name]! : undefined
    if (token === undefined)
      throw new UsageError(
        `-f has the unknown token ${part}: the tokens are ${Object.keys(TOKENS)
          .map(each => `%${each}`)
          .join(' ')}`,
      )
    if (name !== 's' && name !== 'k') return record => recordPart(token(record))
    return record => ((name === 's' ? record.value : record.key) === null ? absent : recordPart(token(record)))
  })
  return record => parts.map(part => part(record))
}
