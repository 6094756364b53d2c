// A run as a page on which it can be watched. The run is played once more, and the cluster is looked at between its events.

import { changesBetween } from '../console/drawing/changes.ts'
import type { Happening, Moment } from '../console/drawing/moment.ts'
import { recordingPage } from '../testing/moments/recording-page.ts'
import { observerOf } from './cluster/moments.ts'
import { headline } from './messages.ts'
import { type RunResult, runPlan, type Scenario } from './run/run.ts'

/** Looks at equal distances. Each line of the story adds one. */
const LOOKS = 300

export async function reportPage(test: Scenario & { readonly name: string }, result: RunResult): Promise<string> {
  const { plan, failure, story, profile } = result
  const frames = await framesOf(test, result)
  const happenings: Happening[] = [
    ...story.map(({ atMs, text, isFault }): Happening => ({ atMs, severity: isFault ? 'critical' : 'warning', sentence: `${text}.` })),
    ...frames.slice(1).flatMap(({ atMs, moment }, index) => changesBetween(frames[index]!.moment, moment, atMs)),
    { atMs: profile.durationMs, severity: failure ? 'critical' : 'ok', sentence: `The test ${failure ? 'fails' : 'passes'}.` },
  ]
  return recordingPage({
    title: test.name,
    summary: [failure === undefined ? `Seed ${plan.seed} passes.` : headline(result)],
    frames,
    happenings: happenings.sort((a, b) => a.atMs - b.atMs),
    opensAtMs: story.find(({ isFault }) => isFault)?.atMs ?? 0,
  })
}

async function framesOf(test: Scenario, { plan, profile }: RunResult): Promise<{ atMs: number; moment: Moment }[]> {
  const frames: { atMs: number; moment: Moment }[] = []
  await runPlan(test, plan, {
    onBegin(cluster, story) {
      const observer = observerOf(cluster)
      let last = { atMs: Number.NEGATIVE_INFINITY, lines: 0, json: '' }
      cluster.world.afterEvent = () => {
        const { nowMs: atMs, lines } = story
        if (atMs - last.atMs < profile.durationMs / LOOKS && lines.length === last.lines && atMs < profile.durationMs) return
        const moment = observer.look()
        const json = JSON.stringify(moment)
        if (json !== last.json) frames.push({ atMs, moment })
        last = { atMs, lines: lines.length, json }
      }
    },
  })
  return frames
}
