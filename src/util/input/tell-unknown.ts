// Warns a program that it passes an option without effect. It is no error, because such a program may have worked for years.
import { plainText } from '../quote.ts'
import type { TellUnknown, UnknownField } from './shape.ts'

interface Logger {
  log(level: 'warn', event: string, fields: Readonly<Record<string, unknown>>): void
}

/** Warning code for `node --disable-warning` and for listeners of `process.on('warning')`. */
export const UNKNOWN_OPTION = 'OTTLA_UNKNOWN_OPTION'

/** Options already reported, per logger, so that each is reported once. */
const reported = new WeakMap<object, Set<string>>()

/** Reports to the program's logger or, without one, as a process warning. */
export function tellUnknownTo(logger: Logger | undefined): TellUnknown {
  return (call, field) => {
    const key = `${call} ${field.name}`
    const known = reported.get(logger ?? process) ?? new Set()
    if (known.has(key)) return
    reported.set(logger ?? process, known.add(key))
    if (logger === undefined) process.emitWarning(sentence(call, field), { type: 'OttlaWarning', code: UNKNOWN_OPTION })
    else logger.log('warn', 'ignored an unknown option', { call, option: field.name, advice: field.advice })
  }
}

function sentence(call: string, { name, advice = '' }: UnknownField): string {
  return `${call}: there is no option ${plainText(name)}, so it has no effect. ${advice}`.trimEnd()
}
