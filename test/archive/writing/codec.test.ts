import { expect, test } from 'vitest'
import { askerOf, decodeRequest } from '../../../src/archive/writing/codec.ts'

const round = { epoch: 1, writerId: 'feed0001', number: 4 }
const bytesOf = (value: unknown) => Buffer.from(JSON.stringify(value))

function answered(payload: Buffer) {
  return askerOf({ broker: { request: async () => ({ payload }) } as never })(2, 'resume', { round })
}

test.each([
  ['no JSON', Buffer.from('{"step":')],
  ['null', bytesOf(null)],
  ['no round', bytesOf({ step: 'pause' })],
  ['an epoch as text', bytesOf({ step: 'pause', round: { ...round, epoch: '1' } })],
  ['a time that no date has', bytesOf({ step: 'noted', round, wholeAtMs: 0, newest: { ...round, sequence: 0, timeMs: 1e20 } })],
])('a request with %s is the fault of its sender', (_, payload) => {
  expect(() => decodeRequest(payload)).toThrow(expect.objectContaining({ name: 'ProtocolError' }))
})

test('fields and steps of a later release are passed over', () => {
  expect(decodeRequest(bytesOf({ step: 'pause', round, later: [1] }))).toMatchObject({ step: 'pause', round })
  expect(decodeRequest(bytesOf({ step: 'toString' }))).toBeUndefined()
})

test('an answer of the wrong form counts as none', async () => {
  const answer = { wasPaused: true, exact: [['AQIDBAUGBwgJCgsMDQ4PEA', [0, 1]]], metadataOffset: 7 }
  expect(await answered(bytesOf(answer))).toEqual(answer)
  expect(await answered(bytesOf({ ...answer, exact: [['AQIDBAUGBwgJCgsMDQ4PEA', 0]] }))).toBeUndefined()
  expect(await answered(Buffer.from('{'))).toBeUndefined()
})
