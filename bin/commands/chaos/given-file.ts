// Reads the files that the options of a chaos run name.
import { readFileSync } from 'node:fs'
import { decodeText } from '../../../src/util/saved-text.ts'
import { UsageError } from '../terminal/failure.ts'

const OF_CONTENT = ['SampleError', 'SqlFileError', 'TextError']
const REASONS: Readonly<Record<string, string>> = { ENOENT: 'there is no such file', EISDIR: 'it is a folder' }

/** @param advice  for a sample that does not fit a schema @throws UsageError */
export function fromFile<T>(option: string, path: string, parse: (text: string) => T, advice = ''): T {
  try {
    return parse(decodeText(readFileSync(path)))
  } catch (cause) {
    const { name, code, message } = cause as NodeJS.ErrnoException
    if (code === undefined && !OF_CONTENT.includes(name)) throw cause
    throw new UsageError(`${option} ${path}: ${REASONS[code ?? ''] ?? message}${message.includes('does not fit') ? advice : ''}`, { cause })
  }
}
