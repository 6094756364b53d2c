// The command that repeats one experiment of a run, as a user can paste it.
import { shellWord, visible } from '../../../src/util/quote.ts'
import { passwordHider } from './dependency-plan.ts'
import type { ProgramOptions } from './program-plan.ts'

/** These choose the experiments, or the form of the result. */
const LEFT_OUT: readonly string[] = ['only', 'repeat', 'json', 'junit', 'report', 'nodes', 'duration', 'faults']

/** @param experiment  undefined: all */
export function commandAgain(
  command: readonly string[],
  options: ProgramOptions,
  experiment: string | undefined,
  platform = process.platform,
): string {
  // The command goes into reports and the logs of CI, which must not have the password.
  const server = options.disposableServer && { disposableServer: Object.assign(new URL(options.disposableServer), { password: '' }).href }
  const given = Object.entries({ ...options, ...server }).flatMap(([name, value]: [string, string | true | readonly string[]]) => {
    const option = optionOf(name)
    return LEFT_OUT.includes(name) ? [] : value === true ? [option] : [value].flat().flatMap(each => [option, each])
  })
  return ['ottla', 'chaos', 'run', ...given, ...(experiment === undefined ? [] : ['--only', experiment]), '--', ...command]
    .map(passwordHider(options))
    .map(platform === 'win32' ? forWindows : forPosix)
    .join(' ')
}

/** `exactlyOnce` becomes `--exactly-once`. */
export function optionOf(name: string): string {
  return `--${name.replace(/[A-Z]/g, capital => `-${capital.toLowerCase()}`)}`
}

/** A line break or a tab, as in a script for `sh -c`, needs the quotes of bash and zsh that know escapes. */
function forPosix(word: string): string {
  return visible(word) === word ? shellWord(word) : `$'${visible(word.replace(/[\\']/g, '\\$&'))}'`
}

function forWindows(word: string): string {
  return /^[\w@+=:,./\\-]+$/.test(word) ? word : `"${visible(word).replaceAll('"', '""')}"`
}
