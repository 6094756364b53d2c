// npm run sim:budget -- --seeds A..B | --seed N [--trace]
// Simulates clusters with disk budgets (simulation.ts). The last line is a summary.
import { parseArgs } from 'node:util'
import { add, type Sum } from '../summary.ts'
import { simulateBudget } from './simulation.ts'

const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '1..20' }, seed: { type: 'string' }, trace: { type: 'boolean', default: false } },
})
const [, first, last] = /^(\d+)\.\.(\d+)$/.exec(values.seed === undefined ? values.seeds : `${values.seed}..${values.seed}`) ?? []
if (first === undefined || last === undefined) throw new Error('--seeds takes A..B')

const sum: Sum = {}
const failed: number[] = []
for (let seed = Number(first); seed <= Number(last); seed++) {
  const { counts, failure } = await simulateBudget(seed, values.trace ? { trace: line => console.log(line) } : {})
  add(sum, { seeds: 1, ...counts })
  if (failure === undefined) continue
  failed.push(seed)
  console.log(`seed ${seed} failed: ${failure}\n  replay: npm run sim:budget -- --seed ${seed} --trace`)
}
const facts = Object.entries(sum).map(([name, count]) => `${count} ${name}`)
console.log(`${facts.join(', ')}; ${failed.length === 0 ? 'all good' : `${failed.length} FAILED: ${failed.join(' ')}`}`)
process.exitCode = failed.length === 0 ? 0 : 1
