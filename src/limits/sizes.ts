// Sizes in bytes as people type and read them: 10GB, 512KiB, 1.5 TB.

const TYPED = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i?b|i)?|b)$/i
const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB']

/**
 * GB counts in powers of 1000, GiB in powers of 1024. A letter alone, as in 10G, counts in powers of 1024, as it does for df, Docker and
 * systemd.
 * @returns bytes; undefined if the text is no size, such as a number without a unit
 */
export function parseSize(text: string): number | undefined {
  const match = TYPED.exec(text)
  if (match === null) return undefined
  const [, count, prefix, ending = ''] = match
  const power = prefix === undefined ? 0 : 1 + 'kmgt'.indexOf(prefix.toLowerCase())
  const bytes = Math.round(Number(count) * (ending.toLowerCase() === 'b' ? 1000 : 1024) ** power)
  return Number.isSafeInteger(bytes) ? bytes : undefined
}

/** In powers of 1000, with about three digits. Null becomes the empty text. */
export function sizeText(bytes: number | null): string {
  if (bytes === null) return ''
  let value = bytes
  let unit = 0
  while (value >= 999.5 && unit < UNITS.length - 1) {
    value /= 1000
    unit++
  }
  return `${unit === 0 || value >= 99.95 ? Math.round(value) : value.toFixed(1)} ${UNITS[unit]}`
}

/** A part of a disk: a number of bytes, or a share of its size above 0 and up to 1. */
export type PartOfDisk = { readonly bytes: number } | { readonly share: number }

/** Reads `20GB`, `80%` or a number of bytes. @returns undefined for any other text */
export function parsePartOfDisk(text: string): PartOfDisk | undefined {
  const percent = /^(\d+(?:\.\d+)?) ?%$/.exec(text)?.[1]
  if (percent !== undefined) return Number(percent) > 0 && Number(percent) <= 100 ? { share: Number(percent) / 100 } : undefined
  const bytes = parseSize(/^\d+$/.test(text) ? `${text}B` : text)
  return bytes === undefined ? undefined : { bytes }
}
