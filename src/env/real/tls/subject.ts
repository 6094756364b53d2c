// The subject of a certificate as Java prints it (RFC 2253): "CN=alice,OU=Orders,C=DE". ACLs that were written for Kafka have this text.
// Facts: javax.security.auth.x500.X500Principal.getName(). Node's own text has other names and escapes, and lacks the encoded values.
import { isUtf8 } from 'node:buffer'
import { X509Certificate } from 'node:crypto'
import { type CertificateNames, EnvError, type TlsKeys } from '../../env.ts'
import { secureOptions } from './keys.ts'

/** Attributes that Java prints by name. The others are printed by number, with their encoded value. */
const NAMES: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
}
/** The tags of values that Java prints as text: UTF8String, PrintableString, T61String, IA5String, GeneralString, BMPString. */
const TEXTS: readonly number[] = [0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1e]
const BMP_STRING = 0x1e
const VERSION_TAG = 0xa0
/** After the version come the serial number, the algorithm, the issuer and the validity. */
const SUBJECT_INDEX = 4

/** One value of ASN.1. */
interface Element {
  /** Tag, length and content. */
  readonly encoded: Buffer
  readonly content: Buffer
}

/** @throws EnvError EINVAL if there is no certificate, or it cannot be used */
export function namesOf(keys: TlsKeys): CertificateNames {
  if (keys.cert === undefined) throw new EnvError('EINVAL', 'there is no certificate')
  secureOptions(keys)
  const certificate = new X509Certificate(keys.cert)
  const validity = { startsAt: Date.parse(certificate.validFrom), endsAt: Date.parse(certificate.validTo) }
  return { subject: subjectOf(certificate), alternatives: certificate.subjectAltName?.split(', ') ?? [], validity }
}

export function subjectOf({ raw }: Pick<X509Certificate, 'raw'>): string {
  const [signed] = elementsIn(elementAt(raw))
  const subject = elementsIn(signed!).filter(({ encoded }) => encoded[0] !== VERSION_TAG)[SUBJECT_INDEX]!
  // The most general part is stored first, and printed last.
  const parts = elementsIn(subject).reverse()
  return parts.map(part => elementsIn(part).map(attributeText).join('+')).join(',')
}

function attributeText(attribute: Element): string {
  const [type, value] = elementsIn(attribute) as [Element, Element]
  const number = dottedNumber(type.content)
  const name = NAMES[number]
  if (name === undefined || !TEXTS.includes(value.encoded[0]!)) return `${name ?? number}=#${value.encoded.toString('hex')}`
  const text = textOf(value)
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
  return `${name}=${text.replace(/^[ \r]+|[ \r]+$/g, blanks => blanks.replace(/[ \r]/g, '\\$&'))}`
}

/** Not every text is UTF-8. If all were read so, Müller and Möller in Latin-1 would be the same user. */
function textOf({ encoded, content }: Element): string {
  if (encoded[0] === BMP_STRING && content.length % 2 === 0) return Buffer.from(content).swap16().toString('utf16le')
  return content.toString(isUtf8(content) ? 'utf8' : 'latin1')
}

/** Each number has 7 bits a byte, and the first one holds two. */
function dottedNumber(content: Buffer): string {
  const numbers: bigint[] = []
  let number = 0n
  for (const byte of content) {
    number = (number << 7n) | BigInt(byte & 0x7f)
    if (byte >= 0x80) continue
    numbers.push(number)
    number = 0n
  }
  const [both = 0n, ...rest] = numbers
  const first = both < 80n ? both / 40n : 2n
  return [first, both - first * 40n, ...rest].join('.')
}

/** OpenSSL has parsed these bytes before, so they are well-formed. Its parser also takes BER's contents that end with two zeros. */
function elementAt(bytes: Buffer): Element {
  const length = bytes[1] ?? 0
  const start = length > 0x80 ? 2 + length - 0x80 : 2
  if (length === 0x80) {
    let end = start
    while (bytes[end]) end += elementAt(bytes.subarray(end)).encoded.length
    return { encoded: bytes.subarray(0, end + 2), content: bytes.subarray(start, end) }
  }
  const end = start + (length < 0x80 ? length : bytes.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0))
  return { encoded: bytes.subarray(0, end), content: bytes.subarray(start, end) }
}

function elementsIn({ content }: Element): Element[] {
  const elements: Element[] = []
  for (let at = 0; at < content.length; at += elements.at(-1)!.encoded.length) elements.push(elementAt(content.subarray(at)))
  return elements
}
