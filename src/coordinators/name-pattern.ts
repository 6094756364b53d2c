// Regular expressions for names of topics and transactional ids, in the syntax of RE2, which Kafka's brokers use (KIP-848, KIP-1152).
// re2js matches in time that grows with the length of the name times the size of the expression. But it lets an expression grow to a
// million steps, and may take seconds to read one. So we differ from Kafka: an expression of a client has the limits below.
// Facts: https://github.com/google/re2/wiki/Syntax; RE2J.
//
// The bundle evaluates re2js when one of its names is first used (build/program.ts), so none is used at the top of this file.
import { RE2JSSyntaxException, RE2Set } from 're2js'

/** An expression has about one step for each character, repetitions multiplied. A match takes each step once for each character. */
const MAX_STEPS = 5000
const MAX_DEPTH = 1000
/** RE2 refuses a larger count itself. */
const MAX_REPEAT = 1000
/** The most memory for the states that speed up the matches of one expression. */
const CACHE_BYTES = 1024 * 1024

/** The message says what is wrong, in the words of RE2. */
export class PatternError extends Error {
  override readonly name = 'PatternError'
}

export interface NamePattern {
  /** Number of steps: the most work for a character. */
  readonly size: number
  /** Whether the whole name matches. */
  matches(name: string): boolean
}

/** @throws PatternError */
export function compilePattern(text: string): NamePattern {
  if (depthOf(text) > MAX_DEPTH) throw new PatternError('expression nests too deeply')
  if (readingSteps(text) > MAX_STEPS) throw new PatternError('expression too large')
  // Unlike a single expression, a set is read first and compiled later, so its size is known before it takes memory.
  const set = new RE2Set(RE2Set.ANCHOR_BOTH, 0, CACHE_BYTES)
  try {
    set.add(text)
  } catch (cause) {
    throw cause instanceof RE2JSSyntaxException ? new PatternError(problemOf(cause), { cause }) : cause
  }
  const size = stepsOf(set.regexps[0])
  if (size > MAX_STEPS) throw new PatternError('expression too large')
  return { size, matches: name => set.match(name).length > 0 }
}

// ---------------------------------------------------------------------------------------------------------------------------------- limits

function depthOf(text: string): number {
  let depth = 0
  let deepest = 0
  for (const [token] of text.matchAll(/\\.|[()]/gs)) {
    if (token === '(') deepest = Math.max(deepest, ++depth)
    else if (token === ')') depth--
  }
  return deepest
}

/** A class with a name, such as `\pL`, is copied from a table of hundreds of ranges. */
const NAMED_CLASS_STEPS = 10
/** If case is ignored, each code point of a range is looked up, up to the last one that has another case. */
const CODE_POINTS_PER_STEP = 400
const LAST_CASED_CODE_POINT = 0x1e943

/** The work for those parts of the text that take much longer to read than a character. */
function readingSteps(text: string): number {
  let steps = NAMED_CLASS_STEPS * (text.match(/\\[pP]|\[:/g)?.length ?? 0)
  for (const [, count] of text.matchAll(/(?<!\\x)\{(?:\d+,)?(\d+),?\}/g)) if (Number(count) <= MAX_REPEAT) steps += Number(count)
  if (!/\(\?[msU]*i/.test(text)) return steps
  for (const [, hex, char] of text.matchAll(/-(?:\\x\{([\dA-Fa-f]+)\}|\\?(\P{ASCII}))/gu)) {
    const end = hex === undefined ? char!.codePointAt(0)! : Number.parseInt(hex, 16)
    steps += Math.min(end, LAST_CASED_CODE_POINT) / CODE_POINTS_PER_STEP
  }
  return steps
}

/** A part of an expression as re2js has read it. A repeated part is the same object several times. */
interface Part {
  readonly op: number
  readonly subs: readonly Part[]
  readonly runes: ArrayLike<number>
}

/** The `op` of a part whose `runes` are a text. */
const LITERAL = 2

/** Stops counting beyond MAX_STEPS. */
function stepsOf(expression: Part): number {
  let steps = 0
  const parts = [expression]
  while (parts.length > 0 && steps <= MAX_STEPS) {
    const { op, subs, runes } = parts.pop()!
    if (subs.length <= 1) steps += op === LITERAL ? runes.length : 1
    for (const part of subs) parts.push(part)
  }
  return steps
}

// -------------------------------------------------------------------------------------------------------------------------------- messages

/** Names the wrong part of the expression, if it is a small one. The answer to the client has the whole expression already. */
function problemOf({ error, input }: RE2JSSyntaxException): string {
  if (input === null) return error
  switch (error) {
    case 'missing closing )':
    case 'missing closing ]':
    case 'unexpected )':
      return error
    // RE2 takes a look behind, `(?<=a)`, for a group with a wrong name.
    case 'invalid named capture':
    case 'invalid or unsupported Perl syntax':
      return 'invalid or unsupported Perl syntax'
    case 'missing argument to repetition operator':
      return `${error}: \`${input[0]}\``
    // The input has both operators.
    case 'invalid nested repetition operator':
      return `${error}: \`${input.replace(/^(?:\{.*?\}|.)\??/, '')[0]}\``
    default:
      return `${error}: \`${input}\``
  }
}
