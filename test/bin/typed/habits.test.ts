import { describe, expect, test } from 'vitest'
import { program } from '../../../bin/commands/program.ts'
import { adviceFor } from '../../../bin/commands/typed/habits.ts'

/** Splits a line as a shell does, as far as these tests need it. */
function words(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain!)
}

describe("options of Kafka's tools and of kcat get the command that was meant", () => {
  test.each([
    ['consume --topic orders --from-beginning', 'ottla consume orders --from-beginning'],
    ['consume --topic=orders --max-messages 3 --timeout-ms 5000', 'ottla consume orders -n 3 --idle 5000'],
    ['consume --topic o --property print.key=true --property key.separator=:', 'ottla consume o -k :'],
    ['consume --topic o --property print.key=true', String.raw`ottla consume o -k '\t'`],
    ["consume --include 'orders.*'", "ottla consume '^(orders.*)$'"],
    ['consume -C -b one:9092 -t orders -o beginning -e', 'ottla consume orders -b one:9092 -o beginning -e'],
    ['produce --broker-list one:9092 --topic orders', 'ottla produce orders -b one:9092'],
    ['produce -P -t orders -K : -l file.txt', 'ottla produce orders file.txt -k :'],
    ['topic --create --topic orders --partitions 3', 'ottla topic create orders --partitions 3'],
    ['topic --list', 'ottla topic list'],
    ['topic create --topic orders', 'ottla topic create orders'],
    ['group --describe --group billing', 'ottla group describe billing'],
    ['group --describe --all-groups', 'ottla group lag'],
    [
      'group --reset-offsets --group billing --topic orders --to-earliest --execute',
      'ottla group reset-offsets billing --topic orders --to-earliest --execute',
    ],
    [
      'config --alter --entity-type topics --entity-name orders --add-config retention.ms=1,segment.ms=2',
      'ottla config set retention.ms=1 segment.ms=2 --topic orders',
    ],
    ['config --describe --entity-type brokers --entity-name 1', 'ottla config describe --broker 1'],
    ['config --describe --entity-type brokers --entity-default', 'ottla config describe --brokers'],
    ['config alter --topic t --add-config cleanup.policy=[compact,delete]', 'ottla config set cleanup.policy=compact,delete --topic t'],
    ['config get --entity-type topics --entity-name t', 'ottla config describe --topic t'],
    ['consume --topic t --consumer.config f', 'ottla consume t --command-config f'],
  ])('%s', (typed, meant) => {
    expect(adviceFor(program(), words(typed))).toBe(`In Ottla, use: ${meant}`)
    const [, ...args] = words(meant)
    const command = args.reduce((found, word) => found.commands.find(each => each.name() === word) ?? found, program())
    expect(command.parseOptions(args).unknown).toEqual([])
  })

  test('an option that has no counterpart gets the reason', () => {
    expect(adviceFor(program(), words('topic --list --zookeeper localhost:2181'))).toMatch(/There is no ZooKeeper/)
  })

  test.each(['consume orders --nonsense', 'nonsense', '', 'group delete g --dry-run'])('%j gets no advice', typed => {
    expect(adviceFor(program(), words(typed))).toBeUndefined()
  })
})

test.each([
  ['config get --topic t', '(Did you mean describe?)'],
  ['config alter --topic t a=1', '(Did you mean set?)'],
  ['quota get', '(Did you mean list?)'],
  ['node status', '(Did you mean list?)'],
  ['group reset g', '(Did you mean reset-offsets?)'],
  ['tpoic list', '(Did you mean topic?)'],
  ['status', '(Did you mean cluster status?)'],
  ['node restart 1', 'The commands are: list, kill'],
  ['config delete --topic t x', 'ottla config set --topic NAME KEY='],
  ['config --alter --entity-type users --entity-name ann --add-config a=1', 'ottla kafka-configs'],
  ['group --reset-offsets --all-groups --to-latest', 'ottla kafka-consumer-groups'],
])('advice names only a command that exists and does what was meant: %s', (typed, advice) => {
  expect(adviceFor(program(), words(typed))).toContain(advice)
})
