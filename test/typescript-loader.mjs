// Lets a Node that cannot run our TypeScript import it, in the workers of Vitest (vitest.config.ts).
// Node loads this file twice: for `--import`, and in the thread of its module hooks.
import { readFileSync } from 'node:fs'
import { register } from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'

if (isMainThread) register(import.meta.url)

const OPTIONS = { target: 'node20.19', sourcemap: true, tsconfig: false, typescript: { onlyRemoveTypeImports: true } }
/** A compiled `using` imports a function from this package, which exists only inside Rolldown. */
const RUNTIME = '@oxc-project/runtime/'

export async function resolve(specifier, context, nextResolve) {
  if (/^\..*\.ts$/.test(specifier)) return { url: new URL(specifier, context.parentURL).href, shortCircuit: true }
  if (specifier.startsWith(RUNTIME)) return { url: `rolldown:${specifier}`, shortCircuit: true }
  return nextResolve(specifier, context)
}

export async function load(url, context, nextLoad) {
  const { protocol, pathname } = new URL(url)
  if (protocol === 'rolldown:') return { format: 'module', source: await bundle(pathname), shortCircuit: true }
  if (pathname.endsWith('.ts')) return { format: 'module', source: await compile(fileURLToPath(url)), shortCircuit: true }
  return nextLoad(url, context)
}

async function bundle(input) {
  const { build } = await import('rolldown')
  return (await build({ input, write: false })).output[0].code
}

let compiler

async function compile(path) {
  const { transformSync } = await (compiler ??= import('rolldown/utils'))
  const { code, map, errors } = transformSync(path, readFileSync(path, 'utf8'), OPTIONS)
  if (errors.length > 0) throw new SyntaxError(errors[0].message)
  const sourceMap = Buffer.from(JSON.stringify({ ...map, sourcesContent: undefined })).toString('base64')
  return `${code}\n//# sourceMappingURL=data:application/json;base64,${sourceMap}`
}
