// The deserializers that kafka-console-consumer knows by the names of Kafka's classes.
import { ToolError } from '../terminal/failure.ts'

type Read = (bytes: Uint8Array) => string | Uint8Array

const number =
  (length: number, read: (buffer: Buffer) => number | bigint): Read =>
  bytes => {
    if (bytes.length !== length) throw new Error(`expected ${length} bytes, not ${bytes.length}`)
    return String(read(Buffer.from(bytes)))
  }

/** Java prints 1 as 1.0. */
const fraction = (length: number, read: (buffer: Buffer) => number): Read => {
  const text = number(length, read)
  return bytes => String(text(bytes)).replace(/^-?\d+$/, '$&.0')
}

const KNOWN: Readonly<Record<string, Read>> = {
  String: bytes => bytes,
  ByteArray: bytes => bytes,
  Bytes: bytes => bytes,
  Short: number(2, buffer => buffer.readInt16BE()),
  Integer: number(4, buffer => buffer.readInt32BE()),
  Long: number(8, buffer => buffer.readBigInt64BE()),
  Float: fraction(4, buffer => buffer.readFloatBE()),
  Double: fraction(8, buffer => buffer.readDoubleBE()),
}

/** @param className  such as org.apache.kafka.common.serialization.LongDeserializer; undefined: the bytes as they are */
export function deserializer(className = 'String'): Read {
  const name = className.replace(/^org\.apache\.kafka\.common\.serialization\./, '').replace(/Deserializer$/, '')
  const read = KNOWN[name]
  if (read === undefined) throw new ToolError(`${className} is not supported here. Supported: ${Object.keys(KNOWN).join(', ')}`)
  return read
}
