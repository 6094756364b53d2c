// Syncs a file or a folder by its name. Yarn's Plug'n'Play replaces the `FileHandle` of node:fs/promises with one that cannot sync,
// so this uses the calls with descriptors.
import fs from 'node:fs'
import { promisify } from 'node:util'

export async function syncPath(
  path: string,
  { flags, call }: { readonly flags: number; readonly call: 'fsync' | 'fdatasync' },
): Promise<void> {
  const descriptor = await promisify(fs.open)(path, flags)
  try {
    await promisify(fs[call])(descriptor)
  } finally {
    await promisify(fs.close)(descriptor)
  }
}
