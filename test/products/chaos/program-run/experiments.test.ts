// Each experiment on virtual time, with a mistake that it must find. Whole runs of correct programs are in whole-runs.exam.ts.
import { expect, test, vi } from 'vitest'
import type { ExperimentName, Outcome } from '../../../../src/products/chaos/program-run/result.ts'
import { slowTest, testSeries } from '../../../series.ts'
import { careful, hasty, invoiceOf, orderOf, sink, storingAtDelivery, subscribed, transactional } from './programs.ts'
import { type Options, outcomesOf, type Program, runVirtually, SPARSE } from './virtual-run.ts'

vi.setConfig({ testTimeout: 120_000 })

const CHECKED = { out: [], hasCheck: true }
const NOT_IDEMPOTENT = { idempotent: false }

testSeries<[ExperimentName, Outcome, string | undefined, Program, Options]>([
  ['kill-while-writing', 'lost', 'commit-before-acknowledgement', hasty(1000), {}],
  ['kill-before-commit', 'twice', 'offsets-outside-transaction', transactional({ commits: 'outside' }), { exactlyOnce: true }],
  ['kill-before-first-commit', 'lost', 'starts-at-latest', careful({ consumer: { autoOffsetReset: 'latest' } }), {}],
  ['kill-after-commit', 'lost', 'commit-before-work', sink({ flushMs: 500, commitsFirst: true }), CHECKED],
  ['lost-answer', 'twice', 'retry-without-idempotence', careful({ producer: NOT_IDEMPOTENT }), { exactlyOnce: true }],
  ['stop', 'lost', 'unfinished-at-stop', hasty(1000), {}],
  ['aborted-input', 'aborted', 'reads-aborted', careful({ consumer: { isolationLevel: 'read_uncommitted' } }), { exactlyOnce: true }],
])('%s finds that records are %s, because of %s', async (name, outcome, cause, program, options) => {
  const result = await runVirtually(program, { ...options, only: [name] })
  expect(outcomesOf(result)).toEqual({ 'without-faults': 'ok', [name]: outcome })
  expect(result.experiments[1]!.story?.cause?.name).toBe(cause)
  expect(result.verdict).toBe('broken')
})

test('the careful twin keeps the promise when it is killed, and the result is plain JSON', async () => {
  const result = await runVirtually(careful(), { only: ['kill-while-writing', 'kill-before-commit'] })
  expect(outcomesOf(result)).toEqual({ 'without-faults': 'ok', 'kill-while-writing': 'ok', 'kill-before-commit': 'twice' })
  expect(result).toMatchObject({ verdict: 'kept', experiments: [{ inputs: 50, outputs: 50 }, {}, { breaksPromise: false }] })
  expect(JSON.parse(JSON.stringify(result))).toEqual(result)
})

slowTest.each([
  [false, 'lost', 'commit-before-acknowledgement'],
  [true, 'twice', 'work-repeated'],
])(
  'a program that stores offsets at each acknowledgement (up to the oldest open write: %s) is %s if one partition waits',
  async (...row) => {
    const [waitsForEarlier, outcome, cause] = row
    const { experiments } = await runVirtually(storingAtDelivery({ waitsForEarlier }), { only: ['one-partition-waits'] })
    expect(experiments[1]).toMatchObject({ outcome, story: { cause: { name: cause } } })
  },
)

slowTest('one partition cannot wait alone if the program writes to no other', async () => {
  const program = careful({ outputs: order => [{ ...invoiceOf(order), key: Buffer.from('all') }] })
  const { experiments } = await runVirtually(program, { only: ['one-partition-waits'] })
  expect(experiments[1]).toMatchObject({ outcome: 'cannot-aim', detail: 'all its writes go to one partition' })
})

slowTest('a program that sends each input to its dead letters does not work', async () => {
  const result = await runVirtually(careful({ outputs: order => [invoiceOf(order, 'trash')] }), { ...SPARSE, out: ['invoices', 'trash'] })
  const detail = expect.stringMatching(
    /^no id of an input has appeared in invoices .* 0 outputs in invoices, [\d,]+ outputs in trash.*--sample/,
  )
  expect(result).toMatchObject({ verdict: 'does-not-work', experiments: [{ detail }] })
})

slowTest('a refusal hits the usual results, also if most lines of the sample become dead letters', async () => {
  const sample = [0, 0, 0, 5].map(total => JSON.stringify({ id: 1, total })).join('\n')
  const program = careful({
    outputs: order => [invoiceOf(order, orderOf(order).total > 0 ? 'invoices' : 'trash')],
    onError: order => orderOf(order).total > 0 || Promise.reject(new Error('a dead letter is refused')),
  })
  const { experiments } = await runVirtually(program, { ...SPARSE, sample, out: ['invoices', 'trash'], only: ['write-refused'] })
  expect(experiments).toMatchObject([{ outcome: 'ok', outputsByTopic: { invoices: 12 } }, { outcome: 'lost' }])
})

slowTest.each([
  ['works again', false, { outcome: expect.stringMatching(/^(ok|twice)$/) }],
  ['takes only its error path', true, { outcome: 'stuck', detail: expect.stringContaining('none has appeared in the output of --check') }],
])('a program with --check and a topic for bad lines is judged by its table if it %s after a restart', async (_, breaks, expected) => {
  const sample = [5, 5, 0].map(total => JSON.stringify({ id: 1, total })).join('\n')
  const program: Program = async process => {
    const [consumer, producer] = [subscribed(process), process.kafka.producer()]
    for (;;) {
      const orders = await consumer.poll({ maxWaitMs: 500 })
      for (const order of orders) {
        if (orderOf(order).total > 0 && !(breaks && process.number > 1)) process.table.push(String(order.value))
        else await producer.send(invoiceOf(order, 'parking-lot'))
      }
      if (orders.length > 0) await consumer.commit()
    }
  }
  const { experiments } = await runVirtually(program, { ...SPARSE, sample, out: ['parking-lot'], hasCheck: true, only: ['stop'] })
  expect(experiments).toMatchObject([{ outcome: 'ok' }, expected])
})

slowTest('--ordered is undecided if no two outputs have an order', async () => {
  const program = careful({ outputs: order => [0, 1].map(partition => ({ ...invoiceOf(order), partition })) })
  const result = await runVirtually(program, { ordered: true })
  expect(result).toMatchObject({ verdict: 'undecided', experiments: [{ detail: expect.stringContaining('nothing to compare') }] })
})

test('a run in which no experiment could aim is undecided', async () => {
  const result = await runVirtually(sink({ flushMs: 500 }), { ...CHECKED, only: ['leader-dies'], repeat: 2 })
  const unaimed = { outcome: 'cannot-aim', detail: 'it writes nothing to Kafka' }
  expect(result).toMatchObject({
    verdict: 'undecided',
    experiments: [{ outcome: 'ok' }, { ...unaimed, round: 1 }, { ...unaimed, round: 2 }],
  })
})

test('a program that crashes at its start does not work, and its output is shown', async () => {
  const result = await runVirtually(() => Promise.reject(new Error('no such table')))
  const detail = 'it has exited 3 times, the last time with exit code 1'
  expect(result).toMatchObject({ verdict: 'does-not-work', experiments: [{ outcome: 'does-not-work', detail }] })
  expect(result.experiments[0]!.output).toContain('Error: no such table')
})

test('a signal ends the run', async () => {
  const controller = new AbortController()
  const onProgress = ({ outputs }: { outputs: number }) => outputs > 0 && controller.abort(new Error('enough'))
  await expect(runVirtually(careful(), { listener: { signal: controller.signal, onProgress } })).rejects.toThrow('enough')
})
