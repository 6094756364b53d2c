// Breaks lines between words, so that a terminal does not break them inside words. Pure.

/** A command that is to be copied stays on one line. */
const COMMAND = /^\s*(\$ )?(ottla|npx|npm|node|docker|systemctl|export) [^A-Z]/
/** A sentence may end with such a command: "To list the groups: ottla group list". */
const BEFORE_COMMAND = /(?<=:) (?=ottla [a-z])/
/** The start of a line up to the text that hangs: its indentation, a mark of a list, or a first column. */
const LEAD = /^\s*(- |\S+( \S+)? {2,}(?=\S))?/
const LEAST_TEXT_WIDTH = 30

/** @param width  in columns; 0 leaves the text as it is */
export function wrapped(text: string, width: number): string {
  if (width < LEAST_TEXT_WIDTH || text.length <= width) return text
  return text.replace(/^.+$/gm, line => wrappedLine(line, width))
}

function wrappedLine(line: string, width: number): string {
  if (line.length <= width || COMMAND.test(line) || line.includes('\t')) return line
  const lead = LEAD.exec(line)![0]
  const indent = ' '.repeat(lead.length <= width - LEAST_TEXT_WIDTH ? lead.length : 0)
  const commandAt = line.search(BEFORE_COMMAND)
  if (commandAt !== -1) return `${wrappedLine(line.slice(0, commandAt), width)}\n${indent} ${line.slice(commandAt)}`
  const lines = [line.slice(0, indent.length)]
  for (const word of line.slice(indent.length).match(/ *\S+/g) ?? []) {
    const last = lines.at(-1)!
    if (last.length + word.length <= width || last.length === indent.length) lines[lines.length - 1] += word
    else lines.push(indent + word.trimStart())
  }
  return lines.join('\n')
}
