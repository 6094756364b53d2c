import { describe, expect, test } from 'vitest'
import { formatAddress, isLoopback, parseAddress, parseBindAddress } from '../../src/util/address.ts'

describe('an address', () => {
  test.each([
    ['localhost', 9092, 'localhost:9092'],
    ['127.0.0.1', 1, '127.0.0.1:1'],
    ['::1', 65535, '[::1]:65535'],
    ['fe80::1%eth0', 9092, '[fe80::1%eth0]:9092'],
    ['::ffff:10.0.0.1', 9092, '[::ffff:10.0.0.1]:9092'],
  ])('of %s port %i is written as %s and read back', (host, port, text) => {
    expect(formatAddress({ host, port })).toBe(text)
    expect(parseAddress(text)).toEqual({ host, port })
  })

  test.each([
    '',
    'localhost',
    ':9092',
    '[]:9092',
    'a:0',
    'a:65536',
    'a:-1',
    '::1:9092',
    '[::1]',
    '[::1:9092',
    'a b:1',
    'me@a:1',
    'http://a:1',
  ])('is not %j', text => {
    expect(parseAddress(text)).toBeUndefined()
  })

  test('to listen on may leave out the host and let the system choose the port', () => {
    expect(parseBindAddress(':0')).toEqual({ host: '', port: 0 })
    expect(parseBindAddress('[::]:0')).toEqual({ host: '::', port: 0 })
    expect(parseBindAddress('::1:0')).toBeUndefined()
  })
})

test('a name that only begins like an address of the loopback is another machine', () => {
  expect(['localhost', '127.0.0.1', '127.1', '::1', '::ffff:127.0.0.2'].filter(host => !isLoopback(host))).toEqual([])
  expect(['127.example.com', '127.0.0.1.example.com', '10.0.0.127'].filter(isLoopback)).toEqual([])
})
