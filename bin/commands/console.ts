// `ottla console`: shows a cluster in a browser, until a signal ends the command.

import { type ClientOptions, withKafka } from './connection.ts'
import { whole } from './failure.ts'
import { type AllowHostOption, allowedHosts } from './http/allowed-hosts.ts'
import { outliveOutput, print, printJson } from './output.ts'
import { signalled } from './start/signals.ts'

export interface ConsoleOptions extends ClientOptions, AllowHostOption {
  readonly port: string
}

export async function webConsole(options: ConsoleOptions): Promise<void> {
  const port = whole('--port', options.port, 0, 65_535)
  const hosts = allowedHosts(options)
  outliveOutput()
  const signal = signalled()
  await withKafka(options, async kafka => {
    const { serveWebConsole } = await import('../../src/index/http/web-console.ts')
    const server = await serveWebConsole(kafka, port, hosts)
    if (options.json) await printJson({ event: 'ready', url: server.url })
    else await print(`Open ${server.url} in a browser. Ctrl-C ends it.\n`)
    await signal
    await server.close()
  })
}
