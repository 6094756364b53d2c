// Follows one connection between the program and Postgres after its login, and puts the faults of an experiment into it. No I/O.
// Source: https://www.postgresql.org/docs/current/protocol-flow.html
// - The server itself must fail, so that its transaction is truly aborted. So a refused statement is replaced by one that fails, and then
//   the text of the error is replaced.
// - Outside a transaction, the statement is its own commit, which is complete at ReadyForQuery. A driver may already believe
//   CommandComplete, so that waits for the next message.
// - After an error, the server skips all messages up to Sync. During COPY FROM, it ignores Sync.
import { NO_ANSWER } from '../../story/events.ts'
import type { DependencySetting, Fault, Watcher } from '../dependency.ts'
import { nextStatement, statementsIn, writeOf } from './statements.ts'
import { errorMessage, FROM_CLIENT, FROM_SERVER, fieldsOf, IDLE, type Message, message, readBind, readString } from './wire.ts'

/** The messages to pass on, or the reason why there are none. After `hang`, the same message must be given again. */
export type Passing = readonly Message[] | Exclude<Fault, { type: 'error' }>

interface Sent {
  readonly sql: string
  readonly ids: string[]
  /** See `writeOf`. */
  readonly write: string | undefined
  /** The index in the text of a Query; undefined for Execute. */
  readonly start?: number | undefined
  /** Takes the place of the server's error. */
  error?: Message
}

/** No statement and no portal has this name. */
const MISSING = 'ottla_fault'
const FUNCTION_CALL = 'F'
const BEGINS = /^(begin|start\s+transaction)\b|^(commit|end|rollback|abort)\b.*\band\s+chain\b/is
const COMMITS = /^(commit|end)\b/i
const ENDS = /^(commit|end|abort|rollback(?!.*\bto\b))\b/is
const EMPTIES = /^(drop\s+(table|schema)|truncate)\b/i
const COMPLETIONS: readonly string[] = [FROM_SERVER.complete, FROM_SERVER.emptyQuery, FROM_SERVER.suspended]
const CUT = { type: 'cut' } as const

export class Conversation {
  readonly #watcher: Watcher
  readonly #idsIn: DependencySetting['idsIn']
  /** The texts of prepared statements, by name. */
  readonly #prepared = new Map<string, string>()
  readonly #portals = new Map<string, Sent>()
  /** The responses that the server owes, in their order. */
  #owed: (Sent | 'ready')[] = []
  /** The writes that the client has sent in its transaction; undefined outside of one. */
  #open: readonly string[] | undefined
  /** The writes that have changed rows, and are not committed. */
  readonly #written = new Set<string>()
  /** The text of the last Parse, until the server is ready again. Drivers that prepare first get their error there. */
  #preparing: string | undefined
  /** A CommandComplete that waits for the next message. */
  #held: { readonly sent: Sent; readonly completion: Message } | undefined

  constructor(watcher: Watcher, idsIn: DependencySetting['idsIn']) {
    this.#watcher = watcher
    this.#idsIn = idsIn
  }

  fromClient(given: Message): Passing {
    const { type, body } = given
    if (type === '') return CUT
    if (type === FROM_CLIENT.query) return this.#query(given)
    if (type === FROM_CLIENT.execute) return this.#execute(given)
    if (type === FROM_CLIENT.sync || type === FUNCTION_CALL) this.#owed.push('ready')
    if (type === FROM_CLIENT.copyData) this.#owed.findLast(each => each !== 'ready')?.ids.push(...this.#idsIn([body]))
    if (type === FROM_CLIENT.parse) {
      const [name, rest] = readString(body)
      this.#preparing = nextStatement(readString(rest)[0], 0)?.sql ?? ''
      this.#prepared.set(name, this.#preparing)
    }
    if (type === FROM_CLIENT.bind) {
      const { portal, name, parameters } = readBind(body)
      this.#portals.set(portal, this.#sentOf(this.#prepared.get(name) ?? '', parameters))
    }
    if (type === FROM_CLIENT.close) {
      const [target] = readString(body)
      const names = target.startsWith('S') ? this.#prepared : this.#portals
      names.delete(target.slice(1))
    }
    return [given]
  }

  fromServer(given: Message): readonly Message[] | typeof CUT {
    const { type, body } = given
    const [first] = this.#owed
    if (type === '') return CUT
    if (type === FROM_SERVER.ready) {
      const isIdle = body.toString() === IDLE
      this.#preparing = undefined
      this.#owed.splice(0, this.#owed.indexOf('ready') + 1)
      if (this.#owed.length === 0) this.#open = isIdle ? undefined : (this.#open ?? [])
      return isIdle && this.#isCutAfterCommit() ? CUT : [...this.#release(), given]
    }
    const released = this.#release()
    if (type === FROM_SERVER.error) return [...released, this.#failed(given)]
    if (first === undefined || first === 'ready') return [...released, given]
    if (type === FROM_SERVER.copyIn && first.start === undefined && this.#owed[1] === 'ready') this.#owed.splice(1, 1)
    if (!COMPLETIONS.includes(type)) return [...released, given]
    this.#owed.shift()
    this.#held = { sent: first, completion: given }
    if (first.write !== undefined && rowCountOf(given) !== 0) this.#written.add(first.write)
    if (ENDS.test(first.sql) && readString(body)[0] !== 'COMMIT') this.#written.clear()
    if (COMMITS.test(first.sql) && this.#isCutAfterCommit()) return CUT
    return this.#written.size > 0 && this.#owed[0] === 'ready' ? released : [...released, ...this.#release()]
  }

  /** To be called when the connection has ended. */
  end(): void {
    if (this.#held !== undefined) this.#note(this.#held.sent, { rowCount: rowCountOf(this.#held.completion), isAnswerLost: true })
    for (const sent of this.#owed.splice(0)) if (sent !== 'ready') this.#note(sent, { error: NO_ANSWER })
    this.#held = undefined
  }

  #query(given: Message): Passing {
    // Each byte is one character, so the text keeps its bytes in any encoding.
    const spans = statementsIn(given.body.toString('latin1', 0, given.body.length - 1))
    const all = spans.map(({ sql, start }): Sent => ({ ...this.#sentOf(Buffer.from(sql, 'latin1').toString(), []), start }))
    const fault = this.#send(all)
    if (fault !== undefined) return fault
    this.#owed.push('ready')
    const refused = all.find(({ error }) => error !== undefined)
    return [refused === undefined ? given : message(given.type, given.body.subarray(0, refused.start), `EXECUTE ${MISSING}`)]
  }

  #execute(given: Message): Passing {
    const sent = { ...(this.#portals.get(readString(given.body)[0]) ?? this.#sentOf('', [])) }
    return this.#send([sent]) ?? [sent.error === undefined ? given : message(given.type, MISSING, 0)]
  }

  /** Asks the experiment about each statement. Nothing changes if one hangs. */
  #send(all: readonly Sent[]): Exclude<Fault, { type: 'error' }> | undefined {
    let open = this.#open
    let fault: Fault | undefined
    for (const sent of all) {
      const own = sent.write === undefined ? [] : [sent.write]
      const committed = open === undefined ? own : COMMITS.test(sent.sql) ? open : []
      if (own.length > 0) fault = this.#watcher.faultAt({ step: 'write', subjects: own })
      if (committed.length > 0) fault ??= this.#watcher.faultAt({ step: 'before commit', subjects: committed })
      if (fault?.type === 'hang') return fault
      if (fault?.type === 'error') sent.error = errorMessage('ERROR', fault.code, fault.text)
      if (fault !== undefined) break
      open = BEGINS.test(sent.sql) ? [] : ENDS.test(sent.sql) ? undefined : open && [...new Set([...open, ...own])]
    }
    this.#open = open
    for (const sent of all) this.#owed.push(sent)
    return fault?.type === 'cut' ? fault : undefined
  }

  #failed(error: Message): Message {
    const end = this.#owed.indexOf('ready')
    const [first, ...skipped] = this.#owed.splice(0, end === -1 ? this.#owed.length : end) as Sent[]
    const shown = (fieldsOf(error)['M']?.includes(MISSING) && first?.error) || error
    const { M: text = '', C: code } = fieldsOf(shown)
    if (first !== undefined) this.#note({ ...first, ids: [first, ...skipped].flatMap(({ ids }) => ids) }, { error: text, code })
    else if (this.#preparing !== undefined) this.#note({ sql: this.#preparing, ids: [], write: undefined }, { error: text, code })
    if (this.#open === undefined) this.#written.clear()
    return shown
  }

  #isCutAfterCommit(): boolean {
    const subjects = [...this.#written]
    this.#written.clear()
    return subjects.length > 0 && this.#watcher.faultAt({ step: 'after commit', subjects }) !== undefined
  }

  #release(): Message[] {
    if (this.#held === undefined) return []
    const { sent, completion } = this.#held
    const isUndone = COMMITS.test(sent.sql) && readString(completion.body)[0] === 'ROLLBACK'
    this.#held = undefined
    this.#note(sent, isUndone ? { error: 'the transaction was rolled back' } : { rowCount: rowCountOf(completion) })
    return [completion]
  }

  #sentOf(sql: string, parameters: readonly (Buffer | null)[]): Sent {
    const ids = [...this.#idsIn([Buffer.from(sql), ...parameters])]
    return { sql, ids, write: writeOf(sql, ids.length > 0) }
  }

  /** Polls and health checks would fill the log. */
  #note(
    { sql, ids, write }: Sent,
    end: { rowCount?: number | undefined; error?: string; code?: string | undefined; isAnswerLost?: true },
  ): void {
    if (ids.length > 0 || write !== undefined || end.error !== undefined || [BEGINS, ENDS, EMPTIES].some(kind => kind.test(sql)))
      this.#watcher.note({ type: 'statement', sql, ids, subject: write, ...end })
  }
}

function rowCountOf({ body }: Message): number | undefined {
  const digits = / (\d+)$/.exec(readString(body)[0])?.[1]
  return digits === undefined ? undefined : Number(digits)
}
