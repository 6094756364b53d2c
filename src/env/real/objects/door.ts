// Chooses a store by its address. The code of a store is loaded when the first one of its kind is opened.

import type { Objects } from '../../objects.ts'

export const realObjects: Objects = {
  async open(address) {
    const folder = (await import('./address.ts')).folderOf(address)
    if (folder === undefined) return (await import('./s3-store.ts')).openS3(address, { variables: process.env })
    return (await import('./folder.ts')).openFolder(folder)
  },
}
