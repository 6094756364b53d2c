import { resolve } from 'node:path'
import { expect, test } from 'vitest'
import { folderOf } from '../../../../src/env/real/objects/address.ts'

test.each([
  ['"s3://backups/shop"', 'quotes as part of the value, so remove them'],
  ["'/mnt/backup'", 'quotes as part of the value, so remove them'],
  ['~/backups', 'only a shell expands'],
  ['$HOME/backups', 'contains a variable'],
  ['%BACKUP%\\shop', 'contains a variable'],
  [`/mnt/$\{NAME}/shop`, 'contains a variable'],
  ['nas:/export/shop', 'names another machine'],
  ['me@10.0.0.12:backups', 'names another machine'],
  ['10.0.0.12:9000/bucket', 'names another machine'],
  ['[::1]:/export', 'names another machine'],
  ['s3//bucket', 'is not like s3://'],
  ['s3a://bucket', 'is not like s3://'],
  ['arn:aws:s3:::bucket', 'is not like s3://'],
  ['shop.s3.eu-west-1.amazonaws.com/x', 'is not like s3://'],
  ['file:/mnt/backup', 'is not like file:///'],
  ['gs://bucket', 'AWS_ENDPOINT_URL'],
  ['off', 'leave the setting out'],
  ['--json', 'looks like an option'],
  ['/mnt/backup\r', 'control character'],
  ['"s3://id:hid/den@bucket"', /^(?!.*hid).*quote/],
  ['D:\\backup', 'a Windows path'],
  ['\\\\nas\\share', 'a Windows path'],
])('%j does not become a folder on Linux', (address, cause) => {
  expect(() => folderOf(address, 'linux')).toThrow(cause)
})

test.each([
  ...['/mnt/backup', 'backup', '../backup', './~/backups', './nas:/export', './off', '.backup', 's3', 's3/shop', 'offsite', 'my backups'],
  ...["/mnt/Jo's disk", '/mnt/a:b', 'backups/10:30', 'backup-2026-01-01T10:30', '/mnt/~old', '/mnt/c$/shop', 'file', 'données', '100%'],
])('%j is a folder', address => {
  expect(folderOf(address, 'linux')).toBe(resolve(address))
})

test.each(['D:\\backup', 'd:/backup', 'D:backup', '\\\\nas\\share$\\shop', '\\\\?\\C:\\backup', 'C:\\PROGRA~1\\shop'])(
  '%j is a folder on Windows',
  address => {
    expect(folderOf(address, 'win32')).toBe(resolve(address))
  },
)
