import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { subjectOf } from '../../../src/env/real/tls/subject.ts'

// The certificates were made with openssl. The texts are those of X500Principal.getName() in Java 17.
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
