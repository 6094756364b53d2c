// Node's Buffer for a page: the package `buffer`, with the parts that it lacks.
import { Buffer as PageBuffer } from 'buffer/index.js'

type Encoding = 'latin1' | 'utf8' | 'ascii' | 'hex' | 'base64' | 'base64url'

const Bytes = PageBuffer as unknown as typeof Buffer
const { from, isEncoding, prototype } = Bytes
const toText: (this: Buffer, encoding?: Encoding, start?: number, end?: number) => string = prototype.toString

// The package decodes both alphabets as 'base64'.
Object.assign(Bytes, {
  isEncoding: (encoding: string) => encoding === 'base64url' || isEncoding(encoding),
  from: (value: never, encoding: never, length: never) => from(value, (encoding === 'base64url' ? 'base64' : encoding) as never, length),
})

prototype.toString = function (this: Buffer, encoding?: Encoding, start?: number, end?: number): string {
  if (encoding !== 'base64url') return toText.call(this, encoding, start, end)
  return toText.call(this, 'base64', start, end).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
}

// Node has these without documenting them. The codecs and msgpackr use them.
for (const encoding of ['latin1', 'utf8', 'ascii', 'hex'] as const) {
  prototype[`${encoding}Slice`] = function (this: Buffer, start?: number, end?: number): string {
    return toText.call(this, encoding, start, end)
  }
  prototype[`${encoding}Write`] = function (this: Buffer, text: string, start = 0, length = this.length - start): number {
    return this.write(text, start, length, encoding)
  }
}

globalThis.Buffer = Bytes
