// The facts about a node that only Ottla reports, for `ottla cluster status`. They travel in tagged fields of Kafka's messages, and only
// to clients that ask for them: in DescribeLogDirs from a broker that serves, and in ApiVersions from a node that waits for others.

export interface NodeReport {
  /** The reporting node, and the others that it knows. */
  readonly releases: readonly NodeRelease[]
  /** The longest recent flush in milliseconds; 0 if the disk is not slow. */
  readonly slowFlushMs: number
  readonly certificates: readonly CertificateEnd[]
  /** Bytes in `logs/set-aside`. */
  readonly setAsideBytes: number
}

export interface NodeRelease {
  readonly nodeId: number
  /** As `ottla --version` prints it, such as `0.3.0+1a2b3c4`. Releases before 0.3.0 have no build. */
  readonly release: string
}

/** The certificate that a listener shows to clients. */
export interface CertificateEnd {
  readonly listener: string
  /** Milliseconds since 1970. */
  readonly endsAt: number
  /** 'valid', 'ends soon' or 'ended', by the clock of the node. */
  readonly state: string
}

/** A node that waits for other nodes answers only this client. */
export const WAIT_CLIENT_ID = 'ottla-status'

/** The release of a node that does not name its own. @param maxLevel  the highest level of ottla.version that the node supports */
export function olderRelease(maxLevel: number): string {
  return maxLevel < 3 ? '0.1.0' : '0.2.0'
}
