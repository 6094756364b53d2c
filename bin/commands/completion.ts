// Shell completion. The shell's function runs `ottla complete -- WORDS` and offers the lines that it prints.
// So commands, options and the names of topics and groups are always those of this release and of the cluster in use.
import type { Command, Option } from 'commander'
import { visible } from '../../src/util/quote.ts'
import { withAdmin } from './connection/connection.ts'
import { UsageError } from './terminal/failure.ts'
import { print } from './terminal/output.ts'

const ANSWER_TIMEOUT_MS = 700

/** Clients choose the names of groups, so they must be quoted. zsh and fish do that by themselves. */
const SCRIPTS: Readonly<Record<string, string>> = {
  bash: `_ottla() {
  local words=("\${COMP_WORDS[@]:1:COMP_CWORD}") cur="\${COMP_WORDS[COMP_CWORD]}" line
  COMPREPLY=()
  while IFS= read -r line; do
    printf -v line %q "$line"
    [[ "$line" == "$cur"* ]] && COMPREPLY+=("$line")
  done < <(ottla complete -- "\${words[@]}" 2>/dev/null)
}
complete -o default -F _ottla ottla
`,
  zsh: `#compdef ottla
_ottla() {
  local -a found
  found=("\${(@f)$(ottla complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if (( \${#found[1]} )); then compadd -- "\${found[@]}"; else _files; fi
}
compdef _ottla ottla
`,
  fish: `complete -c ottla -f -a '(ottla complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'
`,
}

/** Prints the script for a shell. */
export async function completion(shell: string): Promise<void> {
  const script = Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined
  if (script === undefined) throw new UsageError(`no completion for '${shell}': expected ${Object.keys(SCRIPTS).join(', ')}`)
  await print(script)
}

/** A name in the cluster that an argument or an option stands for. */
type NameKind = 'topic' | 'group'

export interface Candidates {
  readonly words: readonly string[]
  readonly names: NameKind | undefined
}

/**
 * Returns the possible next words.
 * @param words  all words after `ottla`, the last one is being typed and may be empty
 */
export function candidates(ottla: Command, words: readonly string[]): Candidates {
  const typed = words.at(-1) ?? ''
  let command = ottla
  let argumentCount = 0
  let open: Option | undefined
  for (const word of words.slice(0, -1)) {
    if (open !== undefined) open = undefined
    else if (word.startsWith('-')) {
      const option = command.options.find(({ long, short }) => long === word || short === word)
      open = option?.required ? option : undefined
    } else {
      const sub = argumentCount === 0 ? command.commands.find(each => each.name() === word) : undefined
      if (sub === undefined) argumentCount++
      else command = sub
    }
  }
  if (open !== undefined) return { words: open.argChoices ?? [], names: nameKindOf(open.long ?? '') }
  if (typed.startsWith('-')) {
    return {
      words: [...command.options.filter(({ hidden }) => !hidden).map(({ long, short }) => long ?? short!), '--help'],
      names: undefined,
    }
  }
  if (command.commands.length > 0)
    return {
      words: command
        .createHelp()
        .visibleCommands(command)
        .map(each => each.name()),
      names: undefined,
    }
  const next = command.registeredArguments[argumentCount] ?? command.registeredArguments.findLast(({ variadic }) => variadic)
  if (next === undefined) return { words: [], names: undefined }
  const parent = command.parent?.name() ?? ''
  return { words: next.argChoices ?? [], names: command.name() === 'create' ? undefined : nameKindOf(next.name(), parent) }
}

function nameKindOf(name: string, parent = ''): NameKind | undefined {
  if (name === 'topic' || name === '--topic' || (parent === 'topic' && name === 'name')) return 'topic'
  return name === '--group' || (parent === 'group' && name === 'id') ? 'group' : undefined
}

/** Prints the possible next words, a line each. Prints no names if no broker answers soon. */
export async function complete(ottla: Command, words: readonly string[]): Promise<void> {
  const { words: fixed, names } = candidates(ottla, words)
  const found = [...fixed]
  if (names !== undefined) {
    const address = words[words.findIndex(word => word === '-b' || word === '--bootstrap-server') + 1]
    const options = words.some(word => word === '-b' || word === '--bootstrap-server') && address ? { bootstrapServer: address } : {}
    const bootstrapServer = options.bootstrapServer ?? process.env['OTTLA_BOOTSTRAP_SERVER']
    await withAdmin(
      bootstrapServer ? { bootstrapServer } : {},
      async admin => {
        if (names === 'topic') found.push(...(await admin.describeTopics(null)).filter(topic => !topic.isInternal).map(({ name }) => name))
        else found.push(...(await admin.listGroups()).map(({ groupId }) => groupId))
      },
      { answerTimeoutMs: ANSWER_TIMEOUT_MS },
    ).catch(() => undefined)
  }
  // A name with control characters cannot be offered as it is, and its escaped form is another name.
  const offered = found.filter(word => visible(word) === word)
  await print(offered.map(word => `${word}\n`).join(''))
}
