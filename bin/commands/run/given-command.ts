// Checks the command that a user has given after `--`, for `ottla run` and `ottla chaos run`.
import { UsageError } from '../terminal/failure.ts'

/**
 * @param o.ottla  the words before the options
 * @param o.example  options and a command
 * @throws UsageError
 */
export function refuseMisplaced(command: readonly string[], o: { readonly ottla: string; readonly example: string }): void {
  if (command.length === 0 || command[0] === '') throw new UsageError(`give the command after --, as in: ${o.ottla} ${o.example}`)
  // Without the two dashes, `ottla run pytest -n 4` would take the command's option for its own.
  if (process.argv.slice(-command.length).join('\0') !== command.join('\0'))
    throw new UsageError(`put -- before the command, and the options of ottla before that: ${o.ottla} [options] -- ${command[0]} …`)
}

/**
 * @param names  the values of --env
 * @throws UsageError
 */
export function refuseWrongNames(names: readonly string[]): void {
  const wrong = names.find(name => !/^[^\s=,]+$/.test(name))
  if (wrong !== undefined)
    throw new UsageError(
      `--env is '${wrong}': expected only a name; repeat --env for more. Each variable gets the addresses of the brokers`,
    )
}

/**
 * Says why a command could not be started.
 * @param ottla  the words before the options
 */
export function cannotRun(
  name: string,
  { code, message }: { readonly code?: string | undefined; readonly message: string },
  ottla: string,
): string {
  return `cannot run ${name}: ${code === 'ENOENT' ? whyMissing(name, ottla) : code === 'EACCES' ? 'it is not executable' : message}`
}

function whyMissing(name: string, ottla: string): string {
  if (/\s/.test(name)) return `there is no such command. Give its words without quotes, or use a shell: ${ottla} -- sh -c '…'`
  if (/^\w+=/.test(name)) return `there is no such command. Set variables before \`${ottla}\``
  return /[\\/]/.test(name) ? 'there is no such file, or its first line names a missing interpreter' : 'there is no such command in PATH'
}
