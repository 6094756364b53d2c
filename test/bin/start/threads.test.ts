// The entry point sets the size of libuv's pool, and the schedule of the disk reads the same variable. Needs `npm run build`.
import { readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { CLI } from '../../harness/broker.ts'

test.each([
  { given: undefined, size: '16' },
  { given: '8', size: '8' },
])('with UV_THREADPOOL_SIZE $given, a node and its forked members have $size threads', ({ given, size }) => {
  const env = { UV_THREADPOOL_SIZE: given }
  const seen: Record<string, string | undefined> = {}
  const note = (name: string) => () => void (seen[name] = env.UV_THREADPOOL_SIZE)
  runInNewContext(readFileSync(CLI, 'utf8'), {
    process: { env, versions: process.versions, argv: ['node', 'ottla', 'start'] },
    require: () => ({ forkMembers: note('forked'), commandLine: () => ({ run: note('own') }) }),
    exports: {},
  })
  expect(seen).toStrictEqual({ own: size, forked: size })
})
