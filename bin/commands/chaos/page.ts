// The result of a chaos run of a program as a page, in the words of the terminal.

import type { ExperimentResult, RunResult } from '../../../src/products/chaos/program-run/result.ts'
import type { RunSettings } from '../../../src/products/chaos/program-run/subject.ts'
import { programRunPage } from '../../../src/products/chaos/report/program-page.ts'
import { shellWord } from '../../../src/util/quote.ts'
import { findingOf, gapsOf, labelOf, surveyLines, titleOf, verdictOf } from './result-text.ts'

export interface PageParts {
  readonly command: readonly string[]
  readonly settings: RunSettings
  /** Returns the command that repeats an experiment. */
  again(result: ExperimentResult): string
}

export function pageOf(run: RunResult, { command, settings, again }: PageParts): string {
  return programRunPage({
    title: [verdictOf(run), ...gapsOf(run)].join(' '),
    places: surveyLines(run.experiments[0]!, settings),
    command: command.map(shellWord).join(' '),
    hints: run.hints.map(({ text }) => text),
    experiments: run.experiments.map(result => {
      const { outcome, breaksPromise, story, timeline, brokersSaw, output } = result
      const severity = breaksPromise || outcome === 'does-not-work' ? 'critical' : outcome === 'ok' ? 'ok' : 'warning'
      const words = { title: titleOf(result, settings), label: labelOf(result), finding: findingOf(result, settings) }
      return { ...words, severity, story, timeline, brokersSaw, output, again: again(result) }
    }),
  })
}
