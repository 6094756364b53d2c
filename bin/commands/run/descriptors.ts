// The file descriptors above 2 that our caller has passed, such as those of make's jobserver. Node would close them for a child.
import { fstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** Must be called before this process opens files or sockets. Only Linux shows them all; elsewhere these are the ones of make. */
export function inheritedDescriptors(): number[] {
  if (process.platform === 'win32') return []
  const ofMake = /--jobserver-(?:auth|fds)=(\d+),(\d+)/.exec(process.env['MAKEFLAGS'] ?? '')?.slice(1) ?? []
  const open = descriptorsOf('self')
  if (open.length === 0) return ofMake.map(Number).filter(fd => orUndefined(() => fstatSync(fd).isFIFO()))
  const ofParent = new Set(descriptorsOf(String(process.ppid)).map(({ target }) => target))
  // Node's own descriptors are those of its event loops, a spare one, and pipes of which it alone has both ends.
  const isNodes = ({ target, mode }: Descriptor) =>
    target.startsWith('anon_inode:') ||
    (target === '/dev/null' && mode === '0') ||
    (target.startsWith('pipe:') && !ofParent.has(target) && open.some(other => other.target === target && other.mode !== mode))
  return open.filter(each => each.fd > 2 && !isNodes(each)).map(({ fd }) => fd)
}

interface Descriptor {
  readonly fd: number
  readonly target: string
  /** The last octal digit of its flags: read, write, or both. */
  readonly mode: string | undefined
}

function descriptorsOf(pid: string): Descriptor[] {
  const describe = (name: string): Descriptor => ({
    fd: Number(name),
    target: readlinkSync(`/proc/${pid}/fd/${name}`),
    mode: /^flags:\s*\d*(\d)$/m.exec(readFileSync(`/proc/${pid}/fdinfo/${name}`, 'latin1'))?.[1],
  })
  return (orUndefined(() => readdirSync(`/proc/${pid}/fd`)) ?? []).flatMap(name => orUndefined(() => describe(name)) ?? [])
}

/** A descriptor may be closed meanwhile, and /proc may be missing or hidden. */
function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
