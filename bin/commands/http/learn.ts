// `ottla learn`: runs three brokers, a producer and a group in memory, and shows them in a browser, until a signal ends the command.
import { spawn } from 'node:child_process'
import { startPlayground } from '../../../src/index/http/learn.ts'
import { whole } from '../terminal/failure.ts'
import { outliveOutput, print, printJson } from '../terminal/output.ts'
import { signalled } from '../terminal/signals.ts'

export interface LearnOptions {
  readonly port: string
  readonly open: boolean
  readonly json?: true
}

const OPENERS: Partial<Record<NodeJS.Platform, string>> = { darwin: 'open', win32: 'explorer.exe' }

export async function learn(options: LearnOptions): Promise<void> {
  const port = whole('--port', options.port, 0, 65_535)
  outliveOutput()
  const signal = signalled()
  const { url, bootstrapServers, close } = await startPlayground({ port })
  try {
    if (options.json) await printJson({ event: 'ready', url, bootstrapServers })
    else
      await print(`See Kafka work: ${url}\nYour own clients can connect to ${bootstrapServers}\nAll data is in memory. Ctrl-C stops it.\n`)
    if (options.open && !options.json && process.stdout.isTTY) openInBrowser(url)
    await signal
  } finally {
    await close()
  }
}

/** On a machine without a browser nothing happens, and the printed address remains. */
function openInBrowser(url: string): void {
  spawn(OPENERS[process.platform] ?? 'xdg-open', [url], { stdio: 'ignore', detached: true })
    .on('error', () => {})
    .unref()
}
