// All test suites of other projects that a package registry serves. They run against a cluster on localhost:9092 and up.
import type { Suite } from './suite.ts'
import { GO_SUITES } from './suites/go.ts'
import { NPM_SUITES } from './suites/npm.ts'
import { PYTHON_SUITES } from './suites/python.ts'
import { RUST_SUITES } from './suites/rust.ts'

export const SUITES: readonly Suite[] = [...NPM_SUITES, ...GO_SUITES, ...PYTHON_SUITES, ...RUST_SUITES]
