// `ottla start` of the build that is recorded.
import { type Broker, cliOf, startBroker } from '../../harness/broker.ts'

export const start = (build: string, args: readonly string[]): Promise<Broker> => startBroker(args, 120_000, { cli: cliOf(build) })

export const end = (broker: Broker, signal: NodeJS.Signals): Promise<unknown> => (signal === 'SIGKILL' ? broker.kill() : broker.stop())

export function flagsFor(config: Readonly<Record<string, string>>): string[] {
  return Object.entries(config).flatMap(([key, value]) => ['--set', `${key}=${value}`])
}
