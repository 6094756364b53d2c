// dist/bundle/simulation.cjs: the simulated world, the sandbox and the runs of `ottla/simulation`. It takes all other modules, such as
// the broker, from the program (bin/bundled.ts). So the package has one broker, and the program does not grow by the simulation.
// dist/bundle/typescript.cjs: the compiler for programs in TypeScript. The first such file of a simulation loads it.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, relative } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { minifySync } from 'rolldown/utils'
import { SIMULATION } from './entry-points.ts'

const OWN = ['src/products/simulation/', 'src/env/virtual/']
const COMPILER = './typescript.cjs'
const TAKEN = 'of-the-program:'

export interface SimulationScript {
  readonly code: string
  /** The text of dist/bundle/typescript.cjs. */
  readonly compiler: string
  /** Paths of the bundled modules. */
  readonly modules: readonly string[]
  /** The modules that the program must offer, as seen from the root. */
  readonly taken: readonly string[]
}

/** @param root  the folder of the project */
export async function bundleSimulation(root: string, onwarn: (warning: { readonly message: string }) => void): Promise<SimulationScript> {
  const taken = new Set<string>()
  const plugin: Plugin = {
    name: 'taken-from-the-program',
    load: id =>
      id === join(root, 'src/products/simulation/sandbox/modules/compiler.ts')
        ? `export const compiler = () => require('${COMPILER}')`
        : null,
    resolveId(id, importer) {
      if (id === COMPILER) return { id, external: true }
      if (importer === undefined || !id.startsWith('.')) return null
      const path = relative(root, join(importer, '..', id)).replaceAll('\\', '/')
      if (!path.startsWith('src/') || OWN.some(folder => path.startsWith(folder))) return null
      taken.add(path)
      return { id: TAKEN + path, external: true }
    },
  }
  const input = join(root, SIMULATION.source)
  const build = await rolldown({ cwd: root, input, platform: 'node', transform: { target: 'node26' }, plugins: [plugin], onwarn })
  const { output } = await build.generate({ format: 'cjs', comments: false, codeSplitting: false, dynamicImportInCjs: false })
  await build.close()
  const [{ code, moduleIds }] = output
  const compiler = createRequire(input).resolve('typescript-6')
  return {
    code: code.replaceAll(`require("${TAKEN}`, 'require("../bin/bundled.js").part("'),
    compiler: minifySync(compiler, readFileSync(compiler, 'utf8'), { compress: false, mangle: true }).code,
    modules: [...moduleIds, compiler],
    taken: [...taken].sort(),
  }
}
