// DescribeUserScramCredentials: the mechanisms of users that have a SCRAM credential in the metadata log. KIP-554.
// - null or an empty list: all users
// - an unknown user is RESOURCE_NOT_FOUND, one that is asked for twice DUPLICATE_RESOURCE

import { duplicatesOf } from '../../metadata/decide/decision.ts'
import { DescribeUserScramCredentials } from '../../protocol/api/50-describe-user-scram-credentials.ts'
import { DUPLICATE_RESOURCE, NONE, RESOURCE_NOT_FOUND } from '../../protocol/errors.ts'
import { SCRAM } from '../../security/sasl/mechanisms.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'

export const describeUserScramCredentials = handler(DescribeUserScramCredentials, {
  handle(broker, { users }, context) {
    requireOnCluster(context, 'DESCRIBE')
    const stored = new Map<string, { mechanism: number; iterations: number }[]>()
    for (const { name, mechanism, iterations } of broker.image.scramCredentials.values())
      stored.set(name, [...(stored.get(name) ?? []), { mechanism: SCRAM[mechanism].number, iterations }])
    const requested = users?.map(({ name }) => name) ?? []
    const twice = duplicatesOf(requested)
    const results = [...new Set(requested.length === 0 ? stored.keys() : requested)].map(user => {
      const refuse = (errorCode: number, errorMessage: string) => ({ user, errorCode, errorMessage, credentialInfos: [] })
      if (twice.has(user))
        return refuse(DUPLICATE_RESOURCE, `Cannot describe SCRAM credentials for the same user twice in a single request: ${user}`)
      const credentialInfos = stored.get(user)
      if (credentialInfos === undefined)
        return refuse(RESOURCE_NOT_FOUND, `Attempt to describe a user credential that does not exist: ${user}`)
      return { user, errorCode: NONE, errorMessage: null, credentialInfos }
    })
    return { errorCode: NONE, errorMessage: null, results }
  },
  failed: ({ users }, error) => ({ ...error, results: (users ?? []).map(({ name: user }) => ({ user, ...error, credentialInfos: [] })) }),
})
