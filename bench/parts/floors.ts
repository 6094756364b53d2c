// The least that some rows of bench/README.md can cost on this machine: processes of Node that pass messages on and do nothing
// else.
// - a record on its way: from a client to a leader, from there to two followers, and back
// - an idle node: it gets and sends small messages, as often as a node of a quiet cluster does
//   npm run build -- --harnesses && node dist/bench/parts/floors.js
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { fileURLToPath } from 'node:url'

const RECORDS = 5000
const WARM_UP = 1000
const RECORD = Buffer.alloc(200)
/** Messages a second that wake a follower in a quiet cluster of three nodes. */
const WAKES = 22
const IDLE_MS = 20_000

interface Running {
  readonly port: number
  /** Ends the process. @returns the percentage of a core that it used since its start */
  stop(): Promise<number>
}

/** Starts a process that answers each message when all the others have. */
async function startNode(others: readonly number[]): Promise<Running> {
  const child = fork(fileURLToPath(import.meta.url), ['node', ...others.map(String)])
  const [port] = (await once(child, 'message')) as [number]
  const stop = async () => {
    child.send('stop')
    const [used] = (await once(child, 'message')) as [number]
    child.kill()
    return used
  }
  return { port, stop }
}

function serve(others: readonly number[]): void {
  const sockets = others.map(openSocket)
  const server = createServer(client => {
    client.setNoDelay(true)
    let missing = 0
    const answered = () => {
      if (--missing === 0) client.write(RECORD)
    }
    for (const socket of sockets) onRecord(socket, answered)
    onRecord(client, () => {
      missing = sockets.length
      if (missing === 0) client.write(RECORD)
      for (const socket of sockets) socket.write(RECORD)
    })
  })
  const [cpu, begun] = [process.cpuUsage(), performance.now()]
  process.on('message', () => {
    const { user, system } = process.cpuUsage(cpu)
    process.send!((user + system) / 10 / (performance.now() - begun))
  })
  server.listen(0, '127.0.0.1', () => process.send!((server.address() as { port: number }).port))
}

function openSocket(port: number): Socket {
  return connect({ port, host: '127.0.0.1', noDelay: true })
}

/** Calls back for each whole record. */
function onRecord(socket: Socket, taken: () => void): void {
  let bytes = 0
  socket.on('data', chunk => {
    for (bytes += chunk.length; bytes >= RECORD.length; bytes -= RECORD.length) taken()
  })
}

async function roundTrips(): Promise<void> {
  const followers = [await startNode([]), await startNode([])]
  const leader = await startNode(followers.map(({ port }) => port))
  const socket = openSocket(leader.port)
  let arrived = () => {}
  onRecord(socket, () => arrived())
  const times: number[] = []
  for (let i = 0; i < WARM_UP + RECORDS; i++) {
    const begun = performance.now()
    await new Promise<void>(resolve => {
      arrived = resolve
      socket.write(RECORD)
    })
    if (i >= WARM_UP) times.push(performance.now() - begun)
  }
  times.sort((a, b) => a - b)
  const at = (share: number) => `${times[Math.floor(RECORDS * share)]!.toFixed(2)} ms`
  process.stdout.write(`client → leader → two followers and back: p50 ${at(0.5)}, p99 ${at(0.99)}, p99.9 ${at(0.999)}\n`)
  socket.destroy()
  for (const node of [leader, ...followers]) await node.stop()
}

async function idle(): Promise<void> {
  const node = await startNode([])
  const socket = openSocket(node.port)
  const timer = setInterval(() => socket.write(RECORD), 1000 / WAKES)
  await new Promise(resolve => setTimeout(resolve, IDLE_MS))
  const used = await node.stop()
  clearInterval(timer)
  socket.destroy()
  process.stdout.write(`a process that answers ${WAKES} messages a second: ${used.toFixed(2)} % of a core\n`)
}

if (process.argv[2] === 'node') serve(process.argv.slice(3).map(Number))
else {
  await roundTrips()
  await idle()
}
