// Makes a failed script as short and as plain as it can, while it still has the same kind of violation.
import { shrink } from '../../src/products/simulation/shrink.ts'
import type { SeedOptions } from '../result.ts'
import { SETTLED } from './cluster.ts'
import { type Played, play, violationsOf } from './play.ts'
import { type Script, type Step, textOf } from './script.ts'
import { DEFAULTS, nodeCountOf, type Setup, whyImpossible } from './setup.ts'
import type { StepName } from './steps.ts'

const PLAINER: Partial<Record<StepName, StepName>> = { power: 'kill', torn: 'kill', stop: 'kill', burst: 'write', begin: 'write' }

export async function shortestOf(failed: Played, options: Pick<SeedOptions, 'onWorld'> = {}): Promise<Played> {
  const { what } = violationsOf(failed)[0]!
  let best = failed
  const results = new Map<string, Played | undefined>()
  const fails = async (change: Partial<Script>): Promise<boolean> => {
    const script = { ...best.script, ...change }
    if (!results.has(textOf(script))) {
      const played = await play(script, options)
      results.set(textOf(script), violationsOf(played).some(other => other.what === what) ? played : undefined)
    }
    best = results.get(textOf(script)) ?? best
    return results.get(textOf(script)) !== undefined
  }
  for (let before = ''; before !== textOf(best.script);) {
    before = textOf(best.script)
    await shrink(best.script.steps, steps => fails({ steps }))
    for (const key of Object.keys(best.script.setup) as (keyof Setup)[]) {
      const { setup, steps } = best.script
      const plain = { ...setup, [key]: DEFAULTS[setup.layout][key] }
      const isPossible = whyImpossible(plain) === undefined && steps.every(({ nodeId = 1 }) => nodeId <= nodeCountOf(plain))
      if (plain[key] !== setup[key] && isPossible) await fails({ setup: plain })
    }
    for (const plainer of [withPlainPause, withPlainName])
      for (let i = 0; i < best.script.steps.length; i++) {
        const { steps } = best.script
        if (textOf({ ...best.script, steps: steps.with(i, plainer(steps[i]!)) }) !== textOf(best.script))
          await fails({ steps: steps.with(i, plainer(steps[i]!)) })
      }
  }
  return best
}

const withPlainPause = (step: Step): Step => ({ ...step, pause: SETTLED })
const withPlainName = (step: Step): Step => ({ ...step, name: PLAINER[step.name] ?? step.name })
