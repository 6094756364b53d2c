// npm run prove -- mistakes: each mistake of examples/mistakes must be found, and its repaired twin must pass.

import { parseArgs } from 'node:util'
import { reportCounts } from '../../../../build/counts.ts'
import { killLeftovers } from '../../../harness/process.ts'
import { attempt, PROGRAMS } from './programs.ts'

const HELP = `npm run prove -- mistakes [options]
  --only WORD    the programs whose names contain this, such as 03
  --find N       seeds within which each mistake must be found (default 100)
  --pass N       seeds that each repaired program must pass (default 300)
  --twice        run each seed twice, and compare the traces
  --stories      print the story of each mistake
`

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    find: { type: 'string', default: '100' },
    pass: { type: 'string', default: '300' },
    twice: { type: 'boolean', default: false },
    stories: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
})
if (values.help) {
  process.stdout.write(HELP)
  process.exit(0)
}

process.on('exit', killLeftovers)
for (const program of PROGRAMS.filter(name => name.includes(values.only))) {
  const begun = performance.now()
  const mistaken = await attempt(program, { isRepaired: false, seeds: Number(values.find), twice: values.twice })
  const repaired = await attempt(program, { isRepaired: true, seeds: Number(values.pass), twice: values.twice })
  const found = mistaken.seed === undefined ? 'NOT FOUND' : `found by seed ${mistaken.seed}`
  const twin = repaired.hasPassed ? `passes ${values.pass} seeds` : 'FAILS'
  process.stdout.write(`${program}: ${found}; repaired, it ${twin}; ${((performance.now() - begun) / 1000).toFixed(0)} s\n`)
  if (values.stories || mistaken.seed === undefined) process.stdout.write(mistaken.output)
  if (!repaired.hasPassed) process.stdout.write(repaired.output)
  if (mistaken.seed === undefined || !repaired.hasPassed) process.exitCode = 1
  else reportCounts({ bugs: 1 })
}
