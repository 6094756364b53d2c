// Real sockets in a program that survives uncaught exceptions, as test runners and many services do.
import { execFileSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { built } from '../../../build/root.ts'

const from = (path: string) => JSON.stringify(pathToFileURL(built(path)).href)

/** Sends three long frames, each when the one before has arrived. Prints what the receiver holds of them in the end. */
function received(afterFrame: string): unknown {
  const program = `
    import { RealClock } from ${from('src/env/real/clock.js')}
    import { RealNet } from ${from('src/env/real/net.js')}
    import { FrameReader } from ${from('src/net/kafka/frames.js')}
    process.on('uncaughtException', error => { if (error.message !== 'of the program') process.exit(1) })
    const net = new RealNet(new RealClock(), { log() {} })
    const frames = []
    const end = how => {
      console.log(JSON.stringify([...frames.map(frame => [...new Set(frame)]), how]))
      process.exit(0)
    }
    const send = () => client.write([Buffer.from([0, 1, 0, 0]), Buffer.alloc(65_536, frames.length + 1)])
    const { port } = await net.listen({ host: '127.0.0.1', port: 0, onConnection(socket) {
      const reader = new FrameReader(1 << 20, undefined, () => true)
      const onFrame = frame => {
        setImmediate(frames.push(frame) === 3 ? () => end('open') : send)
        ${afterFrame}
      }
      socket.handle({ data: chunk => reader.push(chunk, onFrame), space: () => reader.space, close: () => end('closed') })
    } })
    const client = await net.connect({ host: '127.0.0.1', port, timeoutMs: 10_000 })
    client.handle({ data() {}, close() {} })
    send()`
  return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8', timeout: 20_000 }))
}

test('an exception in a tick after a read changes no frame, and the connection goes on', () => {
  expect(received("process.nextTick(() => { throw new Error('of the program') })")).toEqual([[1], [2], [3], 'open'])
})

test('an exception in the receiver changes no frame, and closes the connection', () => {
  expect(received("throw new Error('of the program')")).toEqual([[1], 'closed'])
})
