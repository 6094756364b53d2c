import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Cluster } from '../../../../src/products/testing/cluster.ts'

const WAIT = { timeout: 30_000 }

/** True if the kernel has an established connection from this port to itself. */
function isReserved(port: number): boolean {
  const address = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`
  return readFileSync('/proc/net/tcp', 'utf8').includes(`${address} ${address} 01`)
}

test.runIf(process.platform === 'linux')(
  'a node that is down keeps its port and refuses connections, until its cluster closes (needs Linux)',
  async () => {
    const cluster = await Cluster.open({ nodes: 1 })
    onTestFinished(() => cluster.close())
    const port = Number(cluster.bootstrapServers.split(':')[1])
    for (const end of ['kill', 'stop', 'kill'] as const) {
      if (cluster.nodes[0]!.state !== 'running') await cluster.restart(1)
      expect(isReserved(port)).toBe(false)
      await cluster[end](1)
      await expect.poll(() => isReserved(port), WAIT).toBe(true)
      await expect(once(connect(port, '127.0.0.1'), 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' })
    }
    await cluster.close()
    expect(isReserved(port)).toBe(false)
  },
)
