// Runs the command that the command line names, and turns its result into a message and an exit code.
import type { ChildProcess } from 'node:child_process'
import { type Command, CommanderError } from 'commander'
import { program, programOfStart } from './program.ts'
import { explain, OK, USAGE } from './terminal/failure.ts'
import { formatHelp } from './terminal/help.ts'
import { finish, keepLines, warn } from './terminal/output.ts'

/** Errors for which an option of another tool may be the cause. */
const MISTYPED = new Set(['commander.unknownOption', 'commander.missingArgument', 'commander.excessArguments', 'commander.unknownCommand'])

async function advise(error: CommanderError): Promise<void> {
  if (!MISTYPED.has(error.code)) return
  const advice = (await import('./typed/habits.ts')).adviceFor(program(), process.argv.slice(2))
  if (advice !== undefined) warn(advice)
}

function unknownHelp(error: CommanderError): number {
  // commander has already said what was wrong
  return error.exitCode === 0 ? OK : USAGE
}

/** `help group lag` as `group lag --help`, because commander's own `help` takes only the first name. */
function asHelpOption(typed: readonly string[]): readonly string[] {
  const [first, ...names] = typed
  return first === 'help' && names.length > 1 ? [...names, '--help'] : typed
}

async function main(forked: readonly ChildProcess[]): Promise<number> {
  const tool = process.argv[2]?.startsWith('kafka-') ? (await import('./kafka-tools/tools.ts')).kafkaTool(process.argv[2]) : undefined
  if (tool !== undefined) {
    keepLines()
    return awake(() => tool(process.argv.slice(3)))
  }
  const ottla = process.argv[2] === 'start' ? programOfStart(forked) : program(forked)
  const strict = (command: Command): void => {
    const takesCommand = command.usage().includes('-- <command')
    command.exitOverride().showHelpAfterError(`(${takesCommand ? 'put -- before the command; ' : ''}--help shows the usage)`)
    // For a command, `advise` makes the suggestion: commander would answer `get` with `set`.
    command.configureOutput({ outputError: text => warn(text.includes('unknown command') ? text.split('\n')[0]! : text.trimEnd()) })
    for (const sub of command.commands) strict(sub)
  }
  strict(ottla)
  formatHelp(ottla)
  try {
    await awake(() => ottla.parseAsync(asHelpOption(process.argv.slice(2)), { from: 'user' }))
    return typeof process.exitCode === 'number' ? process.exitCode : OK
  } catch (error) {
    if (error instanceof CommanderError) {
      await advise(error)
      return unknownHelp(error)
    }
    const { message, exitCode } = explain(error)
    warn(`ottla: ${message}`)
    return exitCode
  }
}

/**
 * Keeps the process alive until the command ends. Timers of the client library do not, and between two attempts a client has nothing else
 * pending.
 */
async function awake<T>(command: () => Promise<T>): Promise<T> {
  const alive = setInterval(() => {}, 2 ** 30)
  try {
    return await command()
  } finally {
    clearInterval(alive)
  }
}

/**
 * Runs the command of this process's command line, and ends the process.
 * @param forked  processes that can become the nodes of `start -n` (bin/members.ts)
 */
export async function run(forked: readonly ChildProcess[] = []): Promise<void> {
  await finish(await main(forked))
}
