// Finds the command that was meant by a word that is none. Similar letters are not enough: `get` is no misspelt `set`.
import type { Command } from 'commander'
import { nearestName } from '../../../src/index/settings.ts'

/** Words that mean the same, and our commands for them. The first one that exists counts. */
const SYNONYMS: readonly (readonly [words: readonly string[], commands: readonly string[]])[] = [
  [
    ['get', 'show', 'info', 'view', 'inspect', 'status', 'state', 'describe'],
    ['describe', 'list'],
  ],
  [
    ['ls', 'list'],
    ['list', 'describe'],
  ],
  [
    ['alter', 'update', 'edit', 'change', 'modify', 'put'],
    ['set', 'alter'],
  ],
  [
    ['add', 'create', 'new', 'make'],
    ['create', 'add', 'set'],
  ],
  [
    ['remove', 'delete', 'rm', 'del', 'drop'],
    ['delete', 'remove'],
  ],
]

/** Returns the subcommand of `parent` that has this name, or that was meant by it. */
export function meantCommand(parent: Command, word: string): Command | undefined {
  const commands = new Map(visibleCommands(parent).map(command => [command.name(), command]))
  if (commands.has(word)) return commands.get(word)
  const typed = word.toLowerCase()
  const synonyms = SYNONYMS.find(([words]) => words.includes(typed))?.[1]
  if (synonyms !== undefined) return synonyms.map(name => commands.get(name)).find(command => command !== undefined)
  const similar = [...commands.keys()].filter(name => name[0] === typed[0])
  const letters = (text: string) => [...text].sort().join('')
  const fitting = similar.filter(name => name.startsWith(typed) || letters(name) === letters(typed))
  return commands.get((fitting.length === 1 ? fitting[0] : nearestName(typed, similar)) ?? '')
}

/** Returns advice about the first word of a command line that should be a command and is none; undefined if there is no such word. */
export function aboutUnknownCommand(ottla: Command, args: readonly string[]): string | undefined {
  let parent = ottla
  for (const word of args) {
    if (parent.commands.length === 0 || word.startsWith('-')) return undefined
    const meant = meantCommand(parent, word)
    if (meant === undefined) {
      if (parent === ottla) return aboutMissingParent(ottla, word)
      if (parent.name() === 'config' && /^(delete|remove|rm|unset|reset)$/.test(word))
        return 'To restore the default of a setting, give it no value: ottla config set --topic NAME KEY='
      const names = visibleCommands(parent).map(command => command.name())
      return `The commands are: ${names.join(', ')}`
    }
    if (meant.name() !== word) return `(Did you mean ${meant.name()}?)`
    parent = meant
  }
  return undefined
}

/** `ottla describe` may be that of several parents. `ottla status` is `ottla cluster status`, because few clusters have an archive. */
function aboutMissingParent(ottla: Command, word: string): string | undefined {
  if (word === 'status') return '(Did you mean cluster status?)'
  const parents = ottla.commands.filter(({ commands }) => commands.some(command => command.name() === word))
  return parents.length === 0 ? undefined : `(Did you mean ${parents.map(parent => `${parent.name()} ${word}`).join(' or ')}?)`
}

function visibleCommands(parent: Command): Command[] {
  const commands = parent.createHelp().visibleCommands(parent)
  return commands.filter(command => command.name() !== 'help')
}
