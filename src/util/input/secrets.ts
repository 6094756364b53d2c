// Takes secrets out of messages that quote what a user has typed. Code that knows that a value is secret does not quote it at all.
// This is for secrets in unexpected places: in an address, in a mistyped option, in a line that a backslash has joined to another.

const HIDDEN = '(hidden)'
/** The end of a name whose value is secret. */
const NAME = String.raw`(?:password|passwd|passphrase|secret|jaas\.config|keystore\.key|user\.info|[.-]token|[-X']users|\buser_[\w.@-]{1,100})`
/** The examples in our own advice. */
const NO_EXAMPLE = String.raw`(?!"?(?:NAME:|alice:)?(?:SECRET|secret|…|\(hidden\))(?![\w-]))`

const PATTERNS: readonly RegExp[] = [
  new RegExp(String.raw`(://[^\s:/@]{0,200}:)${NO_EXAMPLE}(?!\d+[/,])\S{1,1000}(?=@)`, 'g'),
  // The same without a scheme, before HOST:PORT.
  /((?:^|[\s'",])[\w.%+-]{1,200}:)(?!\/\/)[^\s,]{1,1000}(?=@[\w.-]+:\d)/g,
  // Within single quotes, the value reaches to their end.
  new RegExp(String.raw`((?:^|\s)(?=')[^\s]{0,200}?${NAME}[=:])${NO_EXAMPLE}[^\s'][^\n]{0,2000}(?='(?:[\s:.,]|$))`, 'gi'),
  new RegExp(String.raw`(${NAME}=)${NO_EXAMPLE}(?:"(?:[^"\\\n]|\\.){0,2000}"|[^\s'"]+)`, 'gi'),
  new RegExp(String.raw`(--user[= ]'[^\s:]{1,200}:)${NO_EXAMPLE}(?:'\\''|[^\n'])+`, 'g'),
  new RegExp(String.raw`(--user[= ][^\s:']{1,200}:)${NO_EXAMPLE}[^\s']+`, 'g'),
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----)[\w\s+/=\\]{8,}/g,
]

export function withoutSecrets(message: string): string {
  // Each pattern needs one of these. Most fields of log lines have none.
  if (!/[:=]|-----/.test(message)) return message
  return PATTERNS.reduce((text, pattern) => text.replace(pattern, `$1${HIDDEN}`), message)
}

/** Returns the value of a setting, unless its name says that it is secret. */
export function shownValue(name: string, value: string): string {
  return new RegExp(`${NAME}$`, 'i').test(name) ? HIDDEN : value
}

/** Whether a key of a properties file may be shown. A line without a dotted name may be the rest of a secret from the line before. */
export function isPropertyName(key: string): boolean {
  return /^[a-z][a-z\d_-]*(\.[\w-]+)+$/.test(key)
}
