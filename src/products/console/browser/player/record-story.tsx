// The story of a record as a numbered list, with its cause and the output that belongs to it.
import type { VNode } from 'preact'
import type { ComparedRows, DrawnStory } from '../../../operations/drawing/timeline.ts'
import { seconds } from '../drawing/legend.tsx'
import { Notice } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'

const COMPARED: readonly Column<ComparedRows[number]>[] = [
  { title: 'Row', cell: ({ row }) => row },
  { title: 'After the fault', cell: ({ actual }) => <strong>{actual}</strong> },
  { title: 'Without faults', cell: ({ expected }) => expected },
]

/** @param props.onChoose  makes each time a button */
export function RecordStory({ story, onChoose }: { readonly story: DrawnStory; readonly onChoose?: (atMs: number) => void }): VNode {
  const [cause, ...advice] = story.conclusions
  return (
    <section class="stack">
      <h2>{story.title}</h2>
      {story.rows !== undefined && (
        <Table label="Rows that differ" columns={COMPARED} rows={story.rows} keyOf={row => story.rows!.indexOf(row)} />
      )}
      <ol class="clauses">
        {story.clauses.map((clause, index) => (
          <li key={clause}>
            <span class="number">{index + 1}</span>
            {onChoose === undefined ? (
              <span class="figure quiet">{seconds(clause.atMs)}</span>
            ) : (
              <button type="button" class="button plain figure" onClick={() => onChoose(clause.atMs)}>
                {seconds(clause.atMs)}
              </button>
            )}
            <span>{clause.text}</span>
          </li>
        ))}
      </ol>
      {cause !== undefined && (
        <Notice>
          <p>
            <strong>{cause}</strong>
          </p>
          {advice.map(text => (
            <p key={text}>{text}</p>
          ))}
        </Notice>
      )}
      <Lines title="It printed" lines={story.output.map(({ atMs, process, text }) => `${seconds(atMs)}  ${process}: ${text}`)} />
    </section>
  )
}

export function Lines({ title, lines }: { readonly title: string; readonly lines: readonly string[] }): VNode | null {
  if (lines.length === 0) return null
  return (
    <div class="stack tight">
      <h3>{title}</h3>
      <pre class="card printed">{lines.join('\n')}</pre>
    </div>
  )
}
