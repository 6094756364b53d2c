// Asks who listens at an internal address, without the cluster secret: a listener sends its hello before any proof. So the answer is not
// authenticated, and may only be a reason to refuse something.
import { type Env, EnvError, type Socket } from '../../env/env.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import type { RpcIdentity } from './rpc.ts'
import { HELLO, PONG } from './rpc-frames.ts'
import { decodeHello, encodeHello, newNonce } from './rpc-handshake.ts'
import { RpcLink } from './rpc-link.ts'

/** absent: no connection, or no node at its other end. silent: the connection was accepted, and no hello came. */
export type Greeted = RpcIdentity | 'absent' | 'silent'

export async function greet(
  env: Env,
  { self, ...address }: { readonly host: string; readonly port: number; readonly timeoutMs: number; readonly self: RpcIdentity },
): Promise<Greeted> {
  let socket: Socket
  try {
    socket = await env.net.connect(address)
  } catch (error) {
    if (error instanceof EnvError) return 'absent'
    throw error
  }
  return new Promise(resolve => {
    const end = (greeted: Greeted) => {
      resolve(greeted)
      timer.cancel()
      link.destroy(new EnvError('ECANCELED', 'the greeting is over'))
    }
    const timer = env.clock.setTimer(address.timeoutMs, () => end('silent'))
    const link = new RpcLink(env, socket, {
      dialled: true,
      onFrame: ({ kind, payload }) => {
        if (kind === HELLO) end(decodeHello(payload))
        else if (kind !== PONG) throw new ProtocolError('not the handshake of an Ottla node')
      },
      onClose: reason => end(reason instanceof EnvError && reason.code === 'ETIMEDOUT' ? 'silent' : 'absent'),
    })
    link.send(HELLO, 0, 0, [encodeHello(self, newNonce(env.random), { acceptsTls: false })])
  })
}
