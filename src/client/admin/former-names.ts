// The names that release 0.2.0 gave to some methods of the admin client, such as `admin.acls.create` for `admin.createAcls`.
// They do the same as today's methods, but their error messages have the former name, and an unknown option is only a warning.

import type { TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import { lenient } from '../../util/input/calls.ts'
import { type Acl, type AclFilter, createAcls, deleteAcls, describeAcls, type NewAcl } from './access/acls.ts'
import { alterClientQuotas, type ClientQuota, describeClientQuotas, type QuotaChange } from './access/quotas.ts'
import { addUser, listUsers, type NewUser, type RemoveUserOptions, removeUser, type UserDescription } from './access/users.ts'
import { ADMIN_CALLS } from './arguments.ts'
import { type AdminContext, type AdminOptions, type CheckedCall, checkedCalls } from './call.ts'
import {
  abortHangingTransaction,
  abortTransactions,
  describeTransactions,
  type HangingTransaction,
  listOpenTransactions,
  listTransactions,
  type OpenTransaction,
  type TransactionDescription,
  type TransactionFilter,
  type TransactionListing,
} from './transactions.ts'

const TRANSACTION_CALLS = {
  list: lenient(ADMIN_CALLS.listTransactions.parameters),
  describe: lenient(ADMIN_CALLS.describeTransactions.parameters),
  abort: lenient(ADMIN_CALLS.abortTransactions.parameters),
  listOpen: lenient(ADMIN_CALLS.listOpenTransactions.parameters),
  abortHanging: lenient(ADMIN_CALLS.abortHangingTransaction.parameters),
}

/** `admin.transactions`: former names of methods of `Admin`. */
export class TransactionAdmin {
  readonly #checked: CheckedCall<typeof TRANSACTION_CALLS>

  /** @internal */
  constructor(context: AdminContext) {
    this.#checked = checkedCalls(context, 'admin.transactions', TRANSACTION_CALLS)
  }

  /** The same as `admin.listTransactions`. */
  list(options: AdminOptions & TransactionFilter = {}): Promise<TransactionListing[]> {
    return this.#checked('list', { options }, listTransactions)
  }

  /** The same as `admin.describeTransactions`. */
  describe(transactionalIds: readonly string[], options: AdminOptions = {}): Promise<TransactionDescription[]> {
    return this.#checked('describe', { transactionalIds, options }, describeTransactions)
  }

  /** The same as `admin.abortTransactions`. */
  abort(transactionalIds: readonly string[], options: AdminOptions = {}): Promise<void> {
    return this.#checked('abort', { transactionalIds, options }, abortTransactions)
  }

  /** The same as `admin.listOpenTransactions`. */
  listOpen(partitions: readonly TopicPartition[], options: AdminOptions = {}): Promise<OpenTransaction[]> {
    return this.#checked('listOpen', { partitions, options }, listOpenTransactions)
  }

  /** The same as `admin.abortHangingTransaction`. */
  abortHanging(target: HangingTransaction, options: AdminOptions = {}): Promise<void> {
    return this.#checked('abortHanging', { target, options }, abortHangingTransaction)
  }
}

const ACL_CALLS = {
  list: lenient(ADMIN_CALLS.describeAcls.parameters),
  create: lenient(ADMIN_CALLS.createAcls.parameters),
  delete: lenient(ADMIN_CALLS.deleteAcls.parameters),
}

/** `admin.acls`: former names of methods of `Admin`. */
export class AclAdmin {
  readonly #checked: CheckedCall<typeof ACL_CALLS>

  /** @internal */
  constructor(context: AdminContext) {
    this.#checked = checkedCalls(context, 'admin.acls', ACL_CALLS)
  }

  /** The same as `admin.describeAcls`. */
  list(filter: AclFilter = {}, options: AdminOptions = {}): Promise<Acl[]> {
    return this.#checked('list', { filter, options }, describeAcls)
  }

  /** The same as `admin.createAcls`. */
  create(acls: readonly NewAcl[], options: AdminOptions = {}): Promise<void> {
    return this.#checked('create', { acls, options }, createAcls)
  }

  /** The same as `admin.deleteAcls`. */
  delete(filter: AclFilter, options: AdminOptions = {}): Promise<Acl[]> {
    return this.#checked('delete', { filter, options }, deleteAcls)
  }
}

const QUOTA_CALLS = {
  list: lenient(ADMIN_CALLS.describeClientQuotas.parameters),
  alter: lenient(ADMIN_CALLS.alterClientQuotas.parameters),
}

/** `admin.quotas`: former names of methods of `Admin`. */
export class QuotaAdmin {
  readonly #checked: CheckedCall<typeof QUOTA_CALLS>

  /** @internal */
  constructor(context: AdminContext) {
    this.#checked = checkedCalls(context, 'admin.quotas', QUOTA_CALLS)
  }

  /** The same as `admin.describeClientQuotas`. */
  list(options: AdminOptions = {}): Promise<ClientQuota[]> {
    return this.#checked('list', { options }, describeClientQuotas)
  }

  /** The same as `admin.alterClientQuotas`. */
  alter(changes: readonly QuotaChange[], options: AdminOptions = {}): Promise<void> {
    return this.#checked('alter', { changes, options }, alterClientQuotas)
  }
}

const USER_CALLS = {
  list: lenient(ADMIN_CALLS.listUsers.parameters),
  add: lenient(ADMIN_CALLS.addUser.parameters),
  remove: lenient(ADMIN_CALLS.removeUser.parameters),
}

/** `admin.users`: former names of methods of `Admin`. */
export class UserAdmin {
  readonly #checked: CheckedCall<typeof USER_CALLS>

  /** @internal */
  constructor(context: AdminContext) {
    this.#checked = checkedCalls(context, 'admin.users', USER_CALLS)
  }

  /** The same as `admin.listUsers`. */
  list(options: AdminOptions = {}): Promise<UserDescription[]> {
    return this.#checked('list', { options }, listUsers)
  }

  /** The same as `admin.addUser`. */
  add(user: NewUser, options: AdminOptions = {}): Promise<void> {
    return this.#checked('add', { user, options }, addUser)
  }

  /** The same as `admin.removeUser`. */
  remove(name: string, options: RemoveUserOptions = {}): Promise<void> {
    return this.#checked('remove', { name, options }, removeUser)
  }
}
