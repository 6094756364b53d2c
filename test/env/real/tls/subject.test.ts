import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { subjectOf } from '../../../../src/env/real/tls/subject.ts'

// The certificates were made with openssl. The texts are those of X500Principal.getName() in Java 25.
test.each([
  [
    'numbered',
    'CN=alice,1.2.840.113549.1.9.1=#16066140622e6465,2.5.4.5=#13053132333435,2.5.4.4=#0c034c6565,2.5.4.12=#0c024472,STREET=Main 1',
  ],
  ['signs', String.raw`CN=\ Jürgen\+y\ ,O=A\=B\, \"C\" \#1`],
  ['several', 'CN=a+UID=7,DC=org'],
  ['empty', ''],
])('the subject of %s.pem names the same user as in Kafka', (name, subject) => {
  expect(subjectOf(new X509Certificate(readFileSync(new URL(`subjects/${name}.pem`, import.meta.url))))).toBe(subject)
})

test.each([
  ['T61String', 0x14, Buffer.from('Müller', 'latin1'), 'CN=Müller'],
  ['BMPString', 0x1e, Buffer.from('Łukasz', 'utf16le').swap16(), 'CN=Łukasz'],
])('a name in a %s keeps its letters, so that it is not that of another user', (_, tag, text, subject) => {
  const der = (type: number, ...parts: Buffer[]) => Buffer.concat([Buffer.from([type, Buffer.concat(parts).length]), ...parts])
  const name = der(0x30, der(0x31, der(0x30, der(0x06, Buffer.from([0x55, 4, 3])), der(tag, text))))
  expect(subjectOf({ raw: der(0x30, der(0x30, der(0x02), der(0x30), der(0x30), der(0x30), name)) })).toBe(subject)
})
