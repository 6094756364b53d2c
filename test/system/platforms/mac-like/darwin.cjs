// For --require. It hides /proc, and shows the platform `darwin` to Ottla and its tests.
// Node and other packages still see Linux, because they choose binaries by the platform.
const fs = require('node:fs')

function platformForCaller() {
  const { prepareStackTrace, stackTraceLimit } = Error
  const trace = {}
  Object.assign(Error, { prepareStackTrace: (_, sites) => sites, stackTraceLimit: 1 })
  Error.captureStackTrace(trace, platformForCaller)
  const file = trace.stack[0]?.getFileName?.() ?? 'node:'
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return /^node:|node_modules\/(?!ottla\/dist)/.test(file) ? 'linux' : 'darwin'
}

function hideProc(owner, names) {
  for (const name of names) {
    const real = owner[name]
    owner[name] = (path, ...rest) => real(typeof path === 'string' && /^\/proc(\/|$)/.test(path) ? `/no${path}` : path, ...rest)
  }
}

Object.defineProperty(process, 'platform', { get: platformForCaller })
hideProc(fs, ['existsSync', 'openSync', 'readFileSync', 'readdirSync', 'readlinkSync'])
hideProc(fs.promises, ['readFile', 'readdir'])
require('node:module').syncBuiltinESMExports()
// A test lists the modules that a program has loaded.
delete require.cache[__filename]
