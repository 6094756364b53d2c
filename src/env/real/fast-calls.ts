// Node 26 can abort in a direct call from optimised code to a built-in function such as `Buffer.copy`, with the message
// "Lazy deopt after a fast API call with return value is unsupported" (nodejs/node#66870). An ordinary call takes a few nanoseconds more.

const AFFECTED_NODE = 26

/** V8's flags apply to the whole process, so this is only for processes that are Ottla's own. Call it before any code is optimised. */
export function avoidFastCalls(): void {
  if (Number.parseInt(process.versions.node, 10) !== AFFECTED_NODE) return
  process.getBuiltinModule('node:v8').setFlagsFromString('--no-turbo-fast-api-calls')
}
