// SaslHandshake: the client names the mechanism by which it logs in. KIP-43, KIP-152.
// - a mechanism that is not enabled is UNSUPPORTED_SASL_MECHANISM with the enabled ones, and the connection ends
// - after version 0, tokens follow without headers (src/broker/logins.ts)
// - on a listener without SASL: ILLEGAL_SASL_STATE. Such a client can never succeed, so a warning is logged
import { SaslHandshake } from '../../protocol/api/17-sasl-handshake.ts'
import { ILLEGAL_SASL_STATE, NONE } from '../../protocol/errors.ts'
import type { Login } from '../../security/sasl/login.ts'
import type { AdminNode } from '../broker.ts'
import { adminHandler, type RequestContext } from '../handler.ts'
import { takeLoginStep } from '../logins.ts'

export const saslHandshake = adminHandler(SaslHandshake, {
  handle(broker, { mechanism }, context) {
    const { login } = context.session
    if (login !== undefined) return chooseMechanism(broker, login, mechanism, context)
    context.closeReason = 'the client tried to log in with SASL, but this listener does not use SASL'
    context.connection.warn(context.closeReason, 'set security.protocol=PLAINTEXT (or SSL) in the client')
    return { errorCode: ILLEGAL_SASL_STATE, mechanisms: [] }
  },
  failed: (_request, { errorCode }) => ({ errorCode, mechanisms: [] }),
})

async function chooseMechanism(broker: AdminNode, { rules }: Login, mechanism: string, context: RequestContext) {
  const result = await takeLoginStep(broker, context, { type: 'handshake', mechanism, version: context.version })
  if (result.type === 'refuse') context.closeReason = result.message
  return { errorCode: 'errorCode' in result ? result.errorCode : NONE, mechanisms: [...rules.mechanisms] }
}
