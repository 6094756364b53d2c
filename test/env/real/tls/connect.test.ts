// Node cannot read an option back from a socket, so these tests watch its native calls.
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RealClock } from '../../../../src/env/real/clock.ts'
import { netWithSockets, nodeSocket } from '../../../../src/env/real/given-sockets.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { RealNet } from '../../../../src/env/real/net.ts'
import { realCertificates } from '../../contract/certificates.ts'

const { ca, server: keys } = realCertificates()
const clock = new RealClock()
const realNet = new RealNet(clock, silentLogger)
const kafkaJsNet = netWithSockets(realNet, clock, (address, onConnect) => nodeSocket({ ...address, ssl: { ca }, onConnect }))

test.each([
  ['nodes and clients', realNet],
  ['ottla/kafkajs', kafkaJsNet],
])("TLS connections of %s turn off Nagle's algorithm, and send keep-alive probes", async (_, net) => {
  const server = createServer({ key: keys.key, cert: keys.cert }, accepted => accepted.on('error', () => {}).resume())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const tcp = Object.getPrototypeOf(Reflect.get(server, '_handle'))
  const [setNoDelay, setKeepAlive] = [vi.spyOn(tcp, 'setNoDelay'), vi.spyOn(tcp, 'setKeepAlive')]
  onTestFinished(() => {
    vi.restoreAllMocks()
    server.close()
  })

  const socket = await net.connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, timeoutMs: 20_000, tls: { ca } })
  socket.destroy()

  expect(setNoDelay).toHaveBeenLastCalledWith(true)
  expect(setKeepAlive.mock.lastCall?.slice(0, 2)).toEqual([true, 30])
})
