// The page of a chaos run of a program: its experiments, and the story and the processes of the chosen one.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { ProgramReport, ReportedExperiment } from '../../../operations/drawing/timeline.ts'
import { Badge, Notice } from '../parts/status.tsx'
import { Processes } from './processes.tsx'
import { Lines, RecordStory } from './record-story.tsx'

export function ProgramRun({ title, command, experiments, hints, places = [] }: ProgramReport): VNode {
  const worst = experiments.find(({ severity }) => severity === 'critical') ?? experiments.find(({ severity }) => severity === 'warning')
  const [chosen, setChosen] = useState(worst ?? experiments[0])
  const choose = (experiment: ReportedExperiment): void => {
    setChosen(experiment)
    // On a narrow screen the experiment stands below the list.
    document.querySelector('.experiment > header')?.scrollIntoView({ block: 'nearest' })
  }
  return (
    <main class="sheet-of-drawing">
      <header class="stack tight">
        <h1>{title}</h1>
        <p class="quiet mono lines">{command}</p>
      </header>
      <div class="program-run">
        <div class="stack">
          <ul class="card divided experiments" aria-label="Experiments">
            {experiments.map(experiment => (
              <li key={experiment}>
                <button type="button" aria-pressed={experiment === chosen} onClick={() => choose(experiment)}>
                  <Badge severity={experiment.severity}>{experiment.label}</Badge>
                  <span>{experiment.title}</span>
                  <span class="quiet small">{experiment.finding}</span>
                </button>
              </li>
            ))}
          </ul>
          <Lines title="Places" lines={places} />
          {hints.length > 0 && <h2>Hints</h2>}
          {hints.map(text => (
            <Notice key={text} severity="warning">
              <p>{text}</p>
            </Notice>
          ))}
        </div>
        {chosen !== undefined && <Experiment key={chosen} {...chosen} />}
      </div>
    </main>
  )
}

function Experiment({ title, finding, story, timeline, brokersSaw, output, again }: ReportedExperiment): VNode {
  return (
    <article class="stack experiment">
      <header>
        <h2>{title}</h2>
        <p class="quiet">{finding}</p>
      </header>
      {story !== undefined && <RecordStory story={story} />}
      <Lines title="The brokers saw" lines={brokersSaw} />
      <Lines title="Its last output" lines={output} />
      {timeline !== undefined && timeline.lanes.length > 0 && <Processes timeline={timeline} story={story} />}
      <Lines title="Again" lines={[again]} />
    </article>
  )
}
