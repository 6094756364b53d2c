// SaslAuthenticate: carries one message of a login in each direction. KIP-152, KIP-368.
// - a refused login is SASL_AUTHENTICATION_FAILED after a pause, and the connection ends
// - from version 1 on, the client learns when it has to log in again
import { SaslAuthenticate } from '../../protocol/api/36-sasl-authenticate.ts'
import { ILLEGAL_SASL_STATE } from '../../protocol/errors.ts'
import { adminHandler } from '../handler.ts'
import { takeLoginStep } from '../logins.ts'

const NOTHING = Buffer.alloc(0)

export const saslAuthenticate = adminHandler(SaslAuthenticate, {
  async handle(broker, { authBytes }, context) {
    if (context.session.login === undefined)
      return { errorCode: ILLEGAL_SASL_STATE, errorMessage: 'This listener does not use SASL', authBytes: NOTHING }
    const result = await takeLoginStep(broker, context, { type: 'token', bytes: authBytes })
    if (result.type === 'refuse') context.closeReason = result.message
    if ('errorCode' in result) return { errorCode: result.errorCode, errorMessage: result.message, authBytes: NOTHING }
    const lifetimeMs = result.type === 'loggedIn' ? result.lifetimeMs : 0
    return {
      errorCode: 0,
      errorMessage: null,
      authBytes: 'bytes' in result ? result.bytes : NOTHING,
      sessionLifetimeMs: lifetimeMs === Number.POSITIVE_INFINITY ? 0 : Math.floor(lifetimeMs),
    }
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage, authBytes: NOTHING }),
})
