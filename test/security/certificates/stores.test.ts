import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { tlsKeys } from '../../../src/security/certificates/settings.ts'
import { readKeyStore, readTrustStore } from '../../../src/security/certificates/stores.ts'

// Made with keytool and openssl. legacy.p12 has RC2 and 3DES, as stores of Java 8 have. short.p12 is too weak on purpose.
const store = (name: string) => readFile(new URL(`./stores/${name}`, import.meta.url))
const settings = (values: Record<string, string>) => tlsKeys(key => values[key], store)

test.each(['rsa', 'ec', 'legacy'])('%s.p12 has a private key with its certificate', async name => {
  const { key, cert } = await readKeyStore(await store(`${name}.p12`), 'secret')
  const certificate = new X509Certificate(cert)
  expect(certificate.subject).toBe(`CN=${name === 'ec' ? 'ec' : 'rsa'}`)
  expect(certificate.checkPrivateKey(createPrivateKey(key))).toBe(true)
})

test('a trust store needs no private key', async () => {
  const trusted = await readTrustStore(await store('trust.p12'), 'secret')
  expect(new X509Certificate(trusted).subject).toBe('CN=ec')
  await expect(readKeyStore(await store('trust.p12'), 'secret')).rejects.toThrow('contains no private key')
})

test.each([
  [
    { 'ssl.keystore.location': 'ec.p12', 'ssl.keystore.password': 'wrong' },
    'ssl.keystore.location (ec.p12) cannot be opened: the password is wrong',
  ],
  [{ 'ssl.keystore.location': 'ec.p12' }, 'ssl.keystore.location (ec.p12) needs a password'],
  [{ 'ssl.truststore.location': 'trust.jks' }, /only Java reads\. Convert it: keytool -importkeystore .* -deststoretype PKCS12/],
  [{ 'ssl.truststore.location': 'nothing.p12' }, /ssl\.truststore\.location cannot be read: .*ENOENT/],
  [{ 'ssl.truststore.certificates': 'ca.pem' }, 'ssl.truststore.certificates contains no certificate'],
  [{ 'ssl.keystore.key': 'x' }, 'ssl.keystore.key and ssl.keystore.certificate.chain belong together'],
  [{ 'ssl.enabled.protocols': 'TLSv1.1' }, 'TLSv1.2 and TLSv1.3 are supported'],
])('%o is refused with the reason', async (values, reason) => {
  await expect(settings(values as unknown as Record<string, string>)).rejects.toThrow(reason)
})

const withWindowsLineEnds = (bytes: Buffer) => Buffer.from(bytes.toString('latin1').replaceAll('\n', '\r\n'), 'latin1')

test.each<[string, (bytes: Buffer) => Uint8Array, string]>([
  ['whose line ends git has converted', withWindowsLineEnds, 'had its line endings converted, for example by git on Windows'],
  ['that was saved as text', bytes => Buffer.from(bytes.toString('utf8')), 'was saved as text'],
  ['that was saved as Latin-1 text', bytes => Buffer.from(bytes.toString('latin1')), 'was saved as text'],
  ['without its end', bytes => bytes.subarray(0, 500), 'is incomplete: it has 500 of'],
  ['in base64', bytes => Buffer.from(bytes.toString('base64')), 'Decode it first: base64 -d'],
  ['that is empty', () => Buffer.alloc(0), 'is empty'],
])('a PKCS#12 file %s is refused with the reason', async (_, change, reason) => {
  for (const name of ['rsa.p12', 'ec.p12', 'legacy.p12'])
    await expect(readKeyStore(change(await store(name)), 'secret')).rejects.toThrow(reason)
})

test('a certificate in binary form is refused with the command that converts it', async () => {
  const { raw } = new X509Certificate(await readTrustStore(await store('trust.p12'), 'secret'))
  await expect(readTrustStore(raw, undefined)).rejects.toThrow('openssl x509 -inform der')
})

test('PEM text may stand on one line, as in a .properties file', async () => {
  const { key, cert } = await readKeyStore(await store('ec.p12'), 'secret')
  const onOneLine = (text: string) => text.trim().replace(/\n/g, ' ')
  const keys = await settings({ 'ssl.keystore.key': onOneLine(key), 'ssl.keystore.certificate.chain': onOneLine(cert) })
  expect(keys).toMatchObject({ key, cert })
})

test('PEM text may be saved as UTF-16', async () => {
  const { key, cert } = await readKeyStore(await store('ec.p12'), 'secret')
  expect(await readKeyStore(Buffer.from(`\ufeff${key}${cert}`, 'utf16le'), undefined)).toMatchObject({ key, cert })
})

test.each([
  ['', ['TLSv1.2', 'TLSv1.3']],
  ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_EMPTY_RENEGOTIATION_INFO_SCSV', ['TLSv1.2']],
  ['ECDHE-RSA-AES128-GCM-SHA256', ['TLSv1.2']],
  ['TLS_AES_256_GCM_SHA384', ['TLSv1.3']],
  ['TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', ['TLSv1.2', 'TLSv1.3']],
])('the cipher suites %j allow only the versions %j', async (suites, versions) => {
  expect(await settings({ 'ssl.cipher.suites': suites })).toMatchObject({ versions })
})

test('cipher suites that no enabled version has are refused', async () => {
  await expect(settings({ 'ssl.cipher.suites': 'TLS_AES_256_GCM_SHA384', 'ssl.enabled.protocols': 'TLSv1.2' })).rejects.toThrow(
    'ssl.cipher.suites has only suites for TLSv1.3, but ssl.enabled.protocols allows only TLSv1.2',
  )
})

test('cipher suites may have the names of Java', async () => {
  const java =
    'TLS_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_128_CBC_SHA,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256'
  const { ciphers } = await settings({ 'ssl.cipher.suites': java })
  expect(ciphers).toBe('TLS_AES_256_GCM_SHA384:ECDHE-RSA-AES128-GCM-SHA256:AES128-SHA:ECDHE-ECDSA-CHACHA20-POLY1305')
})
