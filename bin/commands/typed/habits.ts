// Translates options of Kafka's own tools and of kcat into Ottla's. `ottla consume --topic orders` is refused with the command that was
// meant: `ottla consume orders`.
import type { Command, Option } from 'commander'
import { aboutUnknownCommand, meantCommand } from './meant-command.ts'

/** Translation of one foreign option. */
type Translation =
  | { readonly type: 'argument' | 'nothing' }
  | { readonly type: 'subcommand'; readonly name: string }
  | { readonly type: 'options'; readonly texts: (value: string) => readonly string[] }
  | { readonly type: 'refused'; readonly why: string }

interface Foreign {
  readonly takesValue: boolean
  readonly translation: Translation
}

const argument: Foreign = { takesValue: true, translation: { type: 'argument' } }
const nothing: Foreign = { takesValue: false, translation: { type: 'nothing' } }
const option = (name: string): Foreign => ({ takesValue: true, translation: { type: 'options', texts: value => [name, value] } })
const options = (texts: (value: string) => readonly string[]): Foreign => ({ takesValue: true, translation: { type: 'options', texts } })
const subcommand = (name: string): Foreign => ({ takesValue: false, translation: { type: 'subcommand', name } })
const refused = (why: string, takesValue = true): Foreign => ({ takesValue, translation: { type: 'refused', why } })

const COMMON: Readonly<Record<string, Foreign>> = {
  '--broker-list': option('-b'),
  '--bootstrap-servers': option('-b'),
  '--zookeeper': refused('There is no ZooKeeper. Give the address of a broker: -b HOST:PORT'),
}

const PROPERTY_OPTIONS = (value: string): readonly string[] => {
  const [, key, text] = /^(?:print|parse)?\.?(key\.separator|key)=(.*)$/s.exec(value) ?? []
  if (key === 'key.separator') return ['-k', text!]
  return key === 'key' && text === 'true' ? ['-k', '\\t'] : []
}

const SUBCOMMANDS = Object.fromEntries(
  ['create', 'list', 'describe', 'alter', 'delete', 'reset-offsets', 'delete-offsets'].map(name => [`--${name}`, subcommand(name)]),
)

/** Advice for options that cannot be translated. */
const KAFKAS_TOOL: Readonly<Record<string, string>> = {
  topic: "Kafka's options work with: ottla kafka-topics",
  group: "Kafka's options work with: ottla kafka-consumer-groups",
  config: "Kafka's options work with: ottla kafka-configs. For users and quotas there are also: ottla user, ottla quota",
  consume: "Kafka's options work with: ottla kafka-console-consumer",
  produce: "Kafka's options work with: ottla kafka-console-producer",
}

/** Foreign options by the command for which they were typed. */
const FOREIGN: Readonly<Record<string, Readonly<Record<string, Foreign>>>> = {
  consume: {
    '--topic': argument,
    '-t': argument,
    '-C': nothing,
    '-q': nothing,
    '-u': nothing,
    '--include': options(value => [`^(${value})$`]),
    '--whitelist': options(value => [`^(${value})$`]),
    '--max-messages': option('-n'),
    '-c': option('-n'),
    '--timeout-ms': option('--idle'),
    '-G': option('-g'),
    '-K': option('-k'),
    '-J': options(() => ['--json']),
    '--property': options(PROPERTY_OPTIONS),
    '--formatter-property': options(PROPERTY_OPTIONS),
    '--consumer.config': option('--command-config'),
    '--consumer-property': refused('Client settings are options of this command. To see them, add --help'),
  },
  produce: {
    '--topic': argument,
    '-t': argument,
    '-P': nothing,
    '-l': nothing,
    '--sync': nothing,
    '-K': option('-k'),
    '--request-required-acks': option('--acks'),
    '--compression-codec': option('--compression'),
    '--property': options(PROPERTY_OPTIONS),
    '--reader-property': options(PROPERTY_OPTIONS),
    '--producer.config': option('--command-config'),
    '--producer-property': refused('Client settings are options of this command. To see them, add --help'),
  },
  topic: { ...SUBCOMMANDS, '--topic': argument, '--config': option('-X') },
  group: { '--all-groups': subcommand('lag'), ...SUBCOMMANDS, '--group': argument, '--dry-run': nothing },
  config: {
    '--describe': subcommand('describe'),
    '--alter': subcommand('set'),
    '--add-config': options(value => (value.match(/(?:\[[^\]]*\]|[^,[])+/g) ?? []).map(text => text.replace(/=\[(.*)\]$/s, '=$1'))),
    '--delete-config': options(value => value.split(',').map(key => `${key}=`)),
  },
}

/**
 * Returns advice for a command line that was refused and has an option of another tool, or a command that does not exist.
 * @param args  arguments without the names of the program and its script
 * @returns undefined if there is nothing to say
 */
export function adviceFor(ottla: Command, args: readonly string[]): string | undefined {
  return translated(ottla, args) ?? aboutUnknownCommand(ottla, args)
}

/** @returns undefined if no option is known from another tool */
function translated(ottla: Command, args: readonly string[]): string | undefined {
  const [name = '', ...rest] = args
  const table = { ...COMMON, ...FOREIGN[name] }
  let command = ottla.commands.find(each => each.name() === name)
  if (command === undefined) return undefined
  const path = ['ottla', name]
  const plain: string[] = []
  const given: string[] = []
  let foreignCount = rest.includes('--entity-type') ? 1 : 0
  const enter = (sub: string) => {
    const found = meantCommand(command!, sub)
    if (found === undefined) return false
    command = found
    path.push(found.name())
    return true
  }
  const words = entityOption(name, rest)
  if (words === undefined) return KAFKAS_TOOL[name]
  // Names of subcommands come first, because they decide which options are our own.
  for (const [flag, { translation }] of Object.entries(table)) {
    if (translation.type === 'subcommand' && words.includes(flag) && path.length === 2) enter(translation.name)
  }
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!
    const [flag = '', inline] = word.startsWith('--') ? splitAtEqualSign(word) : [word]
    const own = command.options.find(each => each.long === flag || each.short === flag)
    const foreign = own === undefined && Object.hasOwn(table, flag) ? table[flag] : undefined
    if (foreign !== undefined) {
      foreignCount++
      const value = foreign.takesValue ? (inline ?? words[++i] ?? 'VALUE') : ''
      const { translation } = foreign
      if (translation.type === 'refused') return translation.why
      if (translation.type === 'subcommand' && !isDoneBy(translation.name, command)) return KAFKAS_TOOL[name]
      if (flag === '--dry-run' && command.name() !== 'reset-offsets') return undefined
      if (translation.type === 'argument') plain.push(value)
      if (translation.type === 'options') {
        const texts = translation.texts(value)
        if (texts[0]?.startsWith('-')) given.push(...texts)
        else plain.push(...texts)
      }
    } else if (own !== undefined) {
      given.push(word)
      if (takesValue(own) && inline === undefined && i + 1 < words.length) given.push(words[++i]!)
    } else if (plain.length > 0 || !enter(word)) plain.push(word)
  }
  if (foreignCount === 0) return undefined
  if (command.commands.length > 0 || plain.some(word => word.startsWith('--'))) return KAFKAS_TOOL[name]
  return `In Ottla, use: ${[...path, ...plain, ...withoutRepeats(given)].map(shellQuoted).join(' ')}`
}

/** `group lag` describes all groups. */
function isDoneBy(wanted: string, command: Command): boolean {
  return wanted === command.name() || (wanted === 'describe' && command.name() === 'lag')
}

/** `--entity-type topics --entity-name orders` is `--topic orders`. Returns undefined for a type that `ottla config` does not have. */
function entityOption(name: string, words: readonly string[]): readonly string[] | undefined {
  const type = words[words.indexOf('--entity-type') + 1]
  if (name !== 'config' || !words.includes('--entity-type') || type === undefined) return words
  if (!/^(topic|broker)s?$/.test(type)) return undefined
  const kept = words.filter((word, i) => word !== '--entity-type' && words[i - 1] !== '--entity-type')
  const ours: Readonly<Record<string, string>> = { '--entity-name': `--${type.replace(/s$/, '')}`, '--entity-default': '--brokers' }
  return kept.map(word => (Object.hasOwn(ours, word) ? ours[word]! : word))
}

function splitAtEqualSign(word: string): [flag: string, value?: string] {
  const at = word.indexOf('=')
  return at < 0 ? [word] : [word.slice(0, at), word.slice(at + 1)]
}

function takesValue({ required, optional }: Option): boolean {
  return required || optional
}

/** `--property print.key=true --property key.separator=:` gives -k twice: the last one counts. */
function withoutRepeats(given: readonly string[]): readonly string[] {
  const last = given.lastIndexOf('-k')
  return given.filter((word, i) => !(word === '-k' && i !== last) && !(given[i - 1] === '-k' && i - 1 !== last))
}

function shellQuoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`
}
