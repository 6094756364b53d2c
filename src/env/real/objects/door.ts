// Chooses a store by its address. The code of a store is loaded when the first one of its kind is opened.

import { EnvError } from '../../env.ts'
import type { Objects } from '../../objects.ts'

export const realObjects: Objects = {
  async open(address) {
    // One letter before the colon is a drive of Windows.
    const scheme = /^(s3(?=:)|[a-z][a-z\d+.-]+(?=:\/\/))/i.exec(address)?.[0].toLowerCase()
    if (scheme === 's3') return (await import('./s3-store.ts')).openS3(address, { variables: process.env })
    if (scheme === undefined || scheme === 'file') return (await import('./folder.ts')).openFolder(address)
    throw new EnvError(
      'EINVAL',
      `a store of objects is s3://bucket/prefix or the path of a folder, not ${scheme}://. For a server other than AWS, set AWS_ENDPOINT_URL`,
    )
  },
}
