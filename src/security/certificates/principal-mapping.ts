// ssl.principal.mapping.rules: turns the subject of a client's certificate into the name of a user.
// Facts: org.apache.kafka.common.security.ssl.SslPrincipalMapper. The first rule whose pattern matches the whole subject counts.
//   DEFAULT                           the subject as it is
//   RULE:pattern/replacement/         $1 in the replacement is the first group of the pattern
//   RULE:pattern/replacement/L or U   in lower or upper case
// Differs from Kafka: the whole subject is replaced, once. There, a pattern that ends in `.*?` keeps the rest of the subject in the name,
// and RULE:.*/admin/ also fits the empty end, and names the user adminadmin.

/** @returns undefined if no rule fits; the client is then refused */
export type PrincipalMapping = (subject: string) => string | undefined

interface Rule {
  /** Matches the whole subject. */
  readonly whole: RegExp
  readonly replacement: string
  readonly letters: string
}

const RULE = /^RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)$/
/** JavaScript would take these for plain characters, so the rule would silently fit other subjects. */
const ONLY_IN_JAVA = /^(\\[AaEeGHhPpQRVXZz]|&&)$/

/**
 * @param rules  separated by commas; a comma may also stand within a pattern
 * @throws SyntaxError with the rule that cannot be read
 */
export function principalMapping(rules: string): PrincipalMapping {
  const parsed = rules
    .trim()
    .replace(/\s*,$/, '')
    .split(/\s*[,\n]\s*(?=RULE:|DEFAULT\b)/)
    .map(parseRule)
  return subject => {
    const rule = parsed.find(({ whole }) => whole.test(subject))
    if (rule === undefined) return undefined
    const name = subject.replace(rule.whole, rule.replacement)
    return rule.letters === 'L' ? name.toLowerCase() : rule.letters === 'U' ? name.toUpperCase() : name
  }
}

function parseRule(text: string): Rule {
  if (text === 'DEFAULT') return { whole: /^/, replacement: '$&', letters: '' }
  const [, pattern, replacement, letters] = RULE.exec(text) ?? []
  if (pattern === undefined) throw new SyntaxError(`${text} is not a rule: expected DEFAULT or RULE:pattern/replacement/`)
  const foreign = pattern.match(/\\.|&&/g)?.find(part => ONLY_IN_JAVA.test(part))
  if (foreign !== undefined)
    throw new SyntaxError(`${text} uses ${foreign}, which only Java's regular expressions support: write the rule without it`)
  const source = pattern.replace(/^(\^?)\(\?i\)/, '$1')
  const flags = source === pattern ? '' : 'i'
  return {
    whole: new RegExp(`^(?:${source})$`, flags),
    replacement: replacementOf(replacement!),
    letters: letters!,
  }
}

/** In Java, a backslash escapes the next character, $0 is the whole match, and a named group stands in braces. */
function replacementOf(java: string): string {
  return java.replace(/\\(.)|\$0|\$\{(\w+)\}/gs, (_, escaped?: string, group?: string) =>
    escaped === undefined ? (group === undefined ? '$&' : `$<${group}>`) : escaped === '$' ? '$$' : escaped,
  )
}
