// For --require, in a Node that a script starts through qemu or musl's loader.
const fs = require('node:fs')

// Child processes must start through the same script.
process.execPath = process.env.NODE_WRAPPER

// The packages of the codecs recognise musl by this file.
const { readFileSync } = fs
if (process.env.LIBC === 'musl') fs.readFileSync = (path, ...rest) => (path === '/usr/bin/ldd' ? 'musl' : readFileSync(path, ...rest))
