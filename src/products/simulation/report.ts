// A run as a page on which it can be watched. The run is played once more, and the cluster is looked at between its events.

import { environmentVariable } from '../../env/real/process.ts'
import { hashText } from '../../env/virtual/random.ts'
import { recordingPage } from '../chaos/report/recording-page.ts'
import type { LogEvent } from '../chaos/story/events.ts'
import { EventIndex } from '../chaos/story/life.ts'
import { timelineOf } from '../chaos/story/timeline.ts'
import { changesBetween } from '../operations/drawing/changes.ts'
import type { ClusterFrame, DrawnMember, Happening } from '../operations/drawing/cluster-frame.ts'
import type { DrawnStory } from '../operations/drawing/timeline.ts'
import { observerOf } from './cluster/observer.ts'
import type { SimulatedTest } from './explore.ts'
import type { Plan } from './faults.ts'
import { headline } from './messages.ts'
import { type RunResult, runPlan, type Scenario } from './run/run.ts'
import { seconds } from './run/story.ts'
import { parentProcessId, readText, writeText } from './sandbox/test-file.ts'

/** Frames at equal distances. Each line of the story adds one. */
const MAX_FRAMES = 300
/** The page ends this long after the last thing that has happened. */
const AFTERMATH_MS = 1000

/** The last line of a page. `command` is the parent process, which the workers of a test runner have in common. */
const MARK = /<!-- (?<outcome>failed|passed) run of test (?<test>\d+) in command (?<command>\d+) -->\n$/

/**
 * Writes the page that `OTTLA_REPORT` asks for.
 * @returns its path, or for a failed run the reason why there is none; undefined if none is asked for
 */
export async function writeReport(test: SimulatedTest, result: RunResult, harm?: DrawnStory): Promise<string | undefined> {
  const file = environmentVariable('OTTLA_REPORT')
  if (!file) return undefined
  const page = await reportPage(test, result, harm)
  const outcome = result.failure === undefined ? 'passed' : 'failed'
  const own = { outcome, test: String(hashText(`${test.file} ${test.key}`)), command: String(parentProcessId()) }
  try {
    return writeText(freePath(file, own), `${page}<!-- ${outcome} run of test ${own.test} in command ${own.command} -->\n`)
  } catch (error) {
    if (result.failure === undefined) throw error
    return `it could not be written: ${(error as Error).message}`
  }
}

/** The first failed test of a command gets the file itself. The pages of other tests go to `run-2.html`, `run-3.html` and so on. */
function freePath(file: string, own: Readonly<Record<'outcome' | 'test' | 'command', string>>): string {
  for (let number = 1; ; number++) {
    const path = number === 1 ? file : file.replace(/(\.[^./\\]*)?$/, `-${number}$1`)
    const { outcome, test, command } = MARK.exec(readText(path) ?? '')?.groups ?? {}
    if (command !== own.command || test === own.test || (outcome === 'passed' && own.outcome === 'failed')) return path
  }
}

async function reportPage(test: SimulatedTest, result: RunResult, harm: DrawnStory | undefined): Promise<string> {
  const { plan, failure, story, profile } = result
  const { events } = result.log ?? (await runPlan(test, plan, { isLogging: true })).log!
  const lastMs = Math.max(events.findLast(isWork)?.atMs ?? 0, story.at(-1)?.atMs ?? 0)
  const endMs = Math.min(profile.durationMs, lastMs + AFTERMATH_MS)
  const frames = await framesOf(test, plan, { endMs, times: harm?.clauses.map(({ atMs }) => atMs) ?? [] })
  const outcome = failure === undefined ? 'passes' : 'fails'
  const ending =
    endMs === profile.durationMs
      ? `The test ${outcome}.`
      : `No more work is done until the test ${outcome} at ${seconds(profile.durationMs)}.`
  const happenings: Happening[] = [
    ...story.map(({ atMs, text, isFault }): Happening => ({ atMs, severity: isFault ? 'critical' : 'warning', sentence: `${text}.` })),
    ...frames.slice(1).flatMap(({ atMs, moment }, index) => changesBetween(frames[index]!.moment, moment, atMs)),
    { atMs: Math.max(endMs, frames.at(-1)?.atMs ?? 0), severity: failure ? 'critical' : 'ok', sentence: ending },
  ]
  return recordingPage({
    title: test.name,
    summary: [failure === undefined ? `Seed ${plan.seed} passes.` : headline(result)],
    frames,
    happenings: happenings.sort((a, b) => a.atMs - b.atMs),
    opensAtMs: story.find(({ isFault }) => isFault)?.atMs ?? 0,
    timeline: timelineOf(
      events.filter(({ atMs }) => atMs <= endMs),
      harm,
      endMs,
    ),
    story: harm,
  })
}

/** A program that is stuck may go on printing, and polling its database. */
function isWork(event: LogEvent): boolean {
  return event.type === 'statement' ? /^\s*(insert|update|delete)/i.test(event.sql) && event.rowCount !== 0 : event.type !== 'output'
}

/** @param times  each of them gets a frame */
async function framesOf(
  test: Scenario,
  plan: Plan,
  { endMs, times }: { endMs: number; times: readonly number[] },
): Promise<{ atMs: number; moment: ClusterFrame }[]> {
  const frames: { atMs: number; moment: ClusterFrame }[] = []
  await runPlan(test, plan, {
    isLogging: true,
    onBegin(cluster, story) {
      const observer = observerOf(cluster)
      let last = { atMs: Number.NEGATIVE_INFINITY, lines: 0, json: '' }
      cluster.world.afterEvent = () => {
        const { nowMs: atMs, lines } = story
        const isDue = atMs - last.atMs >= endMs / MAX_FRAMES || lines.length !== last.lines || atMs === endMs || times.includes(atMs)
        if (atMs > endMs || !isDue) return
        const frame = withProcesses(observer.poll(), story.log!.events)
        const json = JSON.stringify(frame)
        if (json !== last.json) frames.push({ atMs, moment: frame })
        last = { atMs, lines: lines.length, json }
      }
    },
  })
  return frames
}

/** Calls the members of groups by their processes, and shows those as dead whose process has ended. */
function withProcesses(frame: ClusterFrame, events: readonly LogEvent[]): ClusterFrame {
  const facts = new EventIndex(events, { endsProcesses: false })
  const drawn = (member: DrawnMember): DrawnMember => {
    const join = facts.of('member').find(({ memberId }) => memberId === member.memberId)
    return join === undefined ? member : { ...member, clientId: join.process, ...(facts.endAfter(join) && { condition: 'dead' }) }
  }
  return { ...frame, groups: frame.groups.map(group => ({ ...group, members: group.members.map(drawn) })) }
}
