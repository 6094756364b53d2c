// The command of --encode. One process serves all experiments of a run, so its start costs no time in any of them.
import { PassThrough } from 'node:stream'
import type { Launcher } from '../../../src/index/command-line/processes.ts'
import { type Encode, encodedIn, recordLine } from '../../../src/products/chaos/program-run/traffic/encoding.ts'
import { shellProgram } from '../run/program.ts'

const LIMIT_MS = 60_000
const QUOTED_LINES = 5
const QUOTED_CHARACTERS = 300

export class EncodeCommand {
  readonly #input = new PassThrough()
  /** The response to each line. A command may add a time or a nonce, and all experiments must get the same input. */
  readonly #known = new Map<string, ReturnType<Encode>>()
  #last: Promise<unknown> = Promise.resolve()
  /** Set while a response is awaited. */
  #onResponse: ((line: string) => void) | undefined
  #errorLines: readonly string[] = []
  #failure: Error | undefined

  /** The launcher ends the process. */
  constructor(launcher: Launcher, line: string, variables: NodeJS.ProcessEnv) {
    const onLine = (text: string, isError: boolean) => {
      if (isError) this.#errorLines = [...this.#errorLines, text.trim().slice(0, QUOTED_CHARACTERS)].slice(-QUOTED_LINES)
      else if (this.#onResponse === undefined) this.#fail('has printed more lines than it has read')
      else this.#onResponse(text)
    }
    const { ended } = launcher.start({
      program: shellProgram(line, variables),
      variables,
      input: this.#input,
      mayLeaveProcesses: false,
      onLine,
    })
    void ended.then(({ code, signal }) => this.#fail(`exited with ${signal ?? `exit code ${code}`} before the end of its input`))
  }

  /** After a failure, each call rejects with it. */
  readonly encode: Encode = (record, topic) => {
    const line = recordLine(record, topic)
    const earlier = this.#known.get(line)
    const encoded = this.#last.then(() => earlier ?? this.#request(line, record))
    this.#known.set(line, encoded)
    this.#last = encoded
    return encoded
  }

  async #request(line: string, record: Parameters<Encode>[0]): ReturnType<Encode> {
    if (this.#failure !== undefined) throw this.#failure
    const timer = setTimeout(() => this.#fail(`has printed no line within ${LIMIT_MS / 1000} s. It must flush after each line`), LIMIT_MS)
    const response = await new Promise<string>(resolve => {
      this.#onResponse = text => {
        this.#onResponse = undefined
        resolve(text)
      }
      this.#input.write(`${line}\n`)
    })
    clearTimeout(timer)
    try {
      return encodedIn(response, record)
    } catch (cause) {
      if (response === '') throw this.#failure
      throw new Error(`the command of --encode has printed '${response.slice(0, QUOTED_CHARACTERS)}': ${(cause as Error).message}`, {
        cause,
      })
    }
  }

  #fail(reason: string): void {
    const said = this.#errorLines.length === 0 ? '' : `. It printed: ${this.#errorLines.join(' / ')}`
    this.#failure ??= new Error(`the command of --encode ${reason}${said}`)
    this.#onResponse?.('')
  }
}
