// Ports for servers whose address must be known before they start.
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'

/** The ports lie below those that the system gives out for port 0 and for outgoing connections, so none of these can take one. */
export async function freePorts(count: number, host = '127.0.0.1'): Promise<number[]> {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = randomInt(20_000, 32_000)
    const server = createServer().listen(port, host)
    try {
      await once(server, 'listening')
      await once(server.close(), 'close')
      ports.add(port)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error
    }
  }
  return [...ports]
}

export async function freePort(): Promise<number> {
  return (await freePorts(1))[0]!
}
