// The authorizer of a node follows the ACLs in the metadata log.
import { authorizerOptions, type Config } from '../../config/config.ts'
import type { Env } from '../../env/env.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'
import { StandardAuthorizer } from '../../security/acl/standard-authorizer.ts'

/** @returns undefined if every client may do everything */
export function openAuthorizer(
  env: Pick<Env, 'logger'>,
  { config, publisher }: { readonly config: Config; readonly publisher: MetadataPublisher },
): StandardAuthorizer | undefined {
  const options = authorizerOptions(config)
  if (options === undefined) return undefined
  const authorizer = new StandardAuthorizer(options)
  const { acls } = publisher.image
  for (const acl of acls.values()) authorizer.acls.add(acl)
  publisher.subscribe({
    applied(changes) {
      for (const change of changes) {
        if (change.type === 'aclCreated') authorizer.acls.add(change.acl)
        else if (change.type === 'aclDeleted') authorizer.acls.remove(change.acl)
      }
    },
  })
  const { superUsers, allowsWithoutAcl, isOlderName } = options
  const note = isOlderName ? { note: `${config['authorizer.class.name']} is treated as Kafka's StandardAuthorizer` } : {}
  env.logger.log('info', 'decides by ACLs what clients may do', { acls: acls.size, superUsers, allowsWithoutAcl, ...note })
  if (acls.size === 0 && superUsers.length === 0 && !allowsWithoutAcl)
    env.logger.log('warn', 'refuses every client', {
      cause: 'there are no ACLs and no super.users',
      advice: 'configure a user who may create ACLs: super.users=User:NAME. Clients that do not log in are User:ANONYMOUS',
    })
  return authorizer
}
