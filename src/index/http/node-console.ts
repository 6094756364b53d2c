// Serves the console of a node over HTTP, if `http.listener` is set.

import type { Clock } from '../../env/env.ts'
import { hostsOf } from '../../env/http.ts'
import { processReadings } from '../../env/real/http/process-readings.ts'
import { type HttpServer, serveHttp } from '../../env/real/http/server.ts'
import { Console } from '../../node/monitoring/endpoints.ts'
import { parseServiceAddress } from '../../util/address.ts'

export interface ServedConsole {
  readonly console: Console
  readonly server: HttpServer
}

/** @throws EnvError if the address cannot be used */
export async function openConsole(clock: Clock, address: string, allowedHosts: readonly string[] = []): Promise<ServedConsole> {
  const place = parseServiceAddress(address)!
  const readings = processReadings(clock)
  const console = new Console(clock, { readProcess: readings.take, hosts: hostsOf(place.host, allowedHosts) })
  const server = await serveHttp(console.answer, place).catch(error => {
    readings.end()
    throw error
  })
  return { console, server: { ...server, close: () => server.close().finally(readings.end) } }
}
