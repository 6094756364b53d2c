// The protocol of the client programs. A program only translates these calls for its client library. The workload decides what is called.
//
// A request is a line of JSON on stdin: `{ id, op, name, …fields }`. `name` identifies a client, and is also its `client.id`.
// The response is a line on stdout: `{ id, result }` or `{ id, error }`.
// The calls of one client run in order, but `send` does not wait for the acknowledgement before the next call begins.

/** Replace the client's defaults. Each program names the settings that get these values. */
export interface ShortTimeouts {
  /** For one request of a producer. */
  readonly requestMs: number
  /** For a record, with all its retries. */
  readonly deliveryMs: number
  /** For a group's session, and for one request of a consumer. */
  readonly sessionMs: number
  readonly heartbeatMs: number
  readonly transactionMs: number
}

/**
 * Without `group`, the client is a producer with acks=all, which is idempotent if the library can do that.
 * With `group`, it is a consumer with read_committed that begins at the earliest offset and commits by itself.
 * With `group` and `transactionalId`, it is both, and commits offsets only in transactions. Its producer starts first. That ends the
 * transaction that an earlier producer has left open, on which the consumer's offsets depend.
 */
export interface ClientOptions {
  readonly bootstrap: string
  readonly group?: string
  readonly topics?: readonly string[]
  readonly transactionalId?: string
  readonly short?: ShortTimeouts | undefined
  /** For TLS and SASL. */
  readonly login?: { readonly caFile: string; readonly user: string; readonly password: string } | undefined
}

export interface OutgoingRecord {
  readonly topic: string
  readonly partition: number
  readonly value: string
}

/** Only a library that sends in turn gets `more`, and only in a transaction. */
export interface SendRequest extends OutgoingRecord {
  /** The values of further records for the same request. */
  readonly more?: readonly string[]
}

export interface PolledRecord extends OutgoingRecord {
  readonly offset: number
}

/** All operations but `open`, whose fields are the `ClientOptions`. A client whose `open` failed is closed too. */
export interface Client {
  /** @returns the offset of the first record; -1 if the library does not report it */
  send(request: SendRequest): Promise<number>
  /** May wait until there are records. Fails only if the consumer does not go on by itself. */
  poll(): Promise<PolledRecord[]>
  begin(): Promise<unknown>
  /** Adds the offsets after the last poll to the transaction. */
  sendOffsets(): Promise<unknown>
  commit(): Promise<unknown>
  abort(): Promise<unknown>
  close(): Promise<unknown>
}
