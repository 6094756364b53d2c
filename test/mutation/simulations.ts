/** The simulations that a planted bug may name as `caughtBy`, with their programs and arguments. */
export const SIMULATIONS: Readonly<Record<string, readonly [script: string, ...args: string[]]>> = {
  seeds: ['dist/sim/main.js', '--twice', '0'],
  'cluster seeds': ['dist/sim/main.js', '--cluster', '--twice', '0'],
  'archive seeds': ['dist/sim/archive/main.js'],
  'tiered seeds': ['dist/sim/tiered/main.js'],
}
