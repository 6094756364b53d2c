// Serves the pages that show a cluster, to browsers on this machine.
import type { KafkaClient } from '../../console/web/cluster.ts'
import { WebConsole } from '../../console/web/web-console.ts'
import { RealClock } from '../../env/real/clock.ts'
import { type HttpServer, serveHttp } from '../../env/real/http/server.ts'

/** @throws EnvError if the port cannot be used */
export function serveWebConsole(kafka: KafkaClient, port: number, hosts: readonly string[] = []): Promise<HttpServer> {
  return serveHttp(new WebConsole(new RealClock(), kafka, hosts).answer, { host: '127.0.0.1', port })
}
