#!/usr/bin/env node
// Entry point of the command line. It is CommonJS on purpose (bin/package.json): it loads faster than an ES module, and does not use
// libuv's thread pool, whose size is fixed at first use. A node uses 16 threads for its disk; a client command needs only the default.
// This file uses no syntax that Node 12 lacks (`??`, `?.`), so that old releases get as far as this check.
// compiled-script.ts has the same check for programs that import Ottla.
if (Number.parseInt(process.versions.node, 10) < 26 && !process.versions['bun'] && !process.versions['deno']) {
  process.stderr.write(`ottla: this command needs Node 26 or later, and this is Node ${process.versions.node}.\n`)
  process.exit(1)
}
// Everybody on the machine can read the command line of a process, so secrets are removed from it.
const SECRET_SETTING = /^((?:-X|--[\w.-]+=)?(?:\d+:)?[\w.-]*(?:users|secret|password|jaas\.config|keystore\.key|user\.info)=).*/is
const SCRAM_CREDENTIAL = /(SCRAM-SHA-\d+=).*/is
const URL_WITH_PASSWORD = /(:\/\/[^:/]*:).*@/is
const addsUser = process.argv[2] === 'user' && process.argv[3] === 'add'
const title = process.argv.map((arg, i, all) => {
  const before = all[i - 1] || ''
  const isUser = before === '--user' || arg.startsWith('--user=') || (addsUser && i > 3 && !before.startsWith('-'))
  return isUser
    ? arg.replace(/:.*/s, ':')
    : arg.replace(SECRET_SETTING, '$1').replace(SCRAM_CREDENTIAL, '$1').replace(URL_WITH_PASSWORD, '$1@')
})
if (title.join() !== process.argv.join()) process.title = title.join(' ')
// Compose files and CI jobs replace a missing value by nothing, so an empty variable is not set.
for (const name of ['OTTLA_BOOTSTRAP_SERVER', 'OTTLA_DATA', 'OTTLA_USER', 'OTTLA_PASSWORD', 'UV_THREADPOOL_SIZE', 'NO_COLOR']) {
  if ((process.env[name] || '').trim() === '') delete process.env[name]
}
const isStart = process.argv[2] === 'start'
if (isStart && !process.env['UV_THREADPOOL_SIZE']) process.env['UV_THREADPOOL_SIZE'] = '16'
type Forked = import('node:child_process').ChildProcess[]
const { forkMembers }: { forkMembers(args: readonly string[]): Forked } = require('./members.js')
const forked = forkMembers(process.argv.slice(2))
const { commandLine }: { commandLine(isStart: boolean): { run(forked: Forked): Promise<void> } } = require('./bundled.js')
void commandLine(isStart).run(forked)
