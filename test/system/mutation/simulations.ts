/** The simulations that a planted bug may name as `caughtBy`, with their programs and arguments. */
export const SIMULATIONS: Readonly<Record<string, readonly [script: string, ...args: string[]]>> = {
  seeds: ['dist/fuzz/main.js', '--twice', '0'],
  'cluster seeds': ['dist/fuzz/main.js', '--cluster', '--twice', '0'],
  'limping seeds': ['dist/fuzz/main.js', '--limping', '--twice', '0'],
  'liveness seeds': ['dist/fuzz/main.js', '--liveness', '--twice', '0'],
  'raft seeds': ['dist/fuzz/raft/main.js', '--twice', '0'],
  'archive seeds': ['dist/fuzz/archive/main.js'],
  'tiered seeds': ['dist/fuzz/tiered/main.js'],
}
