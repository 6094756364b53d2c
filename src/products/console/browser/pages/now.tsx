// The first page: one sentence, then only what needs somebody.
import type { VNode } from 'preact'
import { useReducer } from 'preact/hooks'
import type { Summary } from '../../../operations/state/cluster-state.ts'
import type { ClusterStatus } from '../../http/contract.ts'
import { NodeControls, RepairControl } from '../changes/repairs.tsx'
import { CreateTopicButton } from '../changes/topics.tsx'
import { RateChart } from '../cluster/charts.tsx'
import { Concerns, Events, Headline } from '../cluster/concerns.tsx'
import { Nodes } from '../cluster/nodes.tsx'
import { Surrounded, type Surroundings } from '../cluster/surroundings.tsx'
import { useParameter, withParameters } from '../data/address.ts'
import { markExpected, mayBeExpected, sortedConcerns } from '../data/expected.ts'
import { OFTEN_MS, useRead } from '../data/live.ts'
import { useSession } from '../frame/login.tsx'
import { Button, Command } from '../parts/button.tsx'
import { Panel, Part, useTitle } from '../parts/page.tsx'
import { Empty } from '../parts/status.tsx'
import { count } from '../text/amounts.ts'
import { shellLine } from '../text/typed.ts'

/** Rows of a list before the link that shows all. */
const FIRST_ROWS = 6
const NOT_KNOWN: Summary = {
  severity: 'critical',
  sentence: 'The current state of the cluster is not known. This page shows an earlier state.',
}

export function NowPage(): VNode {
  const read = useRead('/api/cluster/status', {}, OFTEN_MS)
  useTitle('Now')
  const surroundingsOf = (status: ClusterStatus): Surroundings => ({
    nodeControls: nodeId => <NodeControls nodeId={nodeId} status={status} />,
    repairControl: repair => <RepairControl repair={repair} status={status} />,
  })
  return (
    <Part read={read}>
      {status => (
        <Surrounded by={surroundingsOf(status)}>
          <Now status={status} isDisconnected={read.failure !== undefined} />
        </Surrounded>
      )}
    </Part>
  )
}

function Now({ status, isDisconnected }: { readonly status: ClusterStatus; readonly isDisconnected: boolean }): VNode {
  const { summary, open: concerns, expected } = sortedConcerns(status)
  const [, redraw] = useReducer<number, void>(version => version + 1, 0)
  const { nodes, events, rates, counts, parts } = status
  const isOutdated = isDisconnected || parts.nodes.problem?.kind === 'unreachable'
  const all = useParameter('all')
  const first = <Row,>(name: string, rows: readonly Row[]): readonly Row[] => (all === name ? rows : rows.slice(0, FIRST_ROWS))
  const toggle = (name: string, total: number): VNode | false =>
    total > FIRST_ROWS && (
      <a href={withParameters({ all: all === name ? '' : name })}>{all === name ? 'Show fewer' : `Show all ${count(total)}`}</a>
    )
  const concernControl = (id: string): VNode | false => {
    const concern = status.concerns.find(each => each.id === id)!
    const isExpected = expected.includes(concern)
    const mark = (): void => {
      markExpected(status.clusterId, concern, !isExpected)
      redraw()
    }
    return (
      mayBeExpected(concern) && (
        <Button look="plain" onClick={mark}>
          {isExpected ? 'Warn me again' : 'This is expected'}
        </Button>
      )
    )
  }
  const problems = Object.values(parts).flatMap(({ problem }) =>
    problem === null || problem.kind === 'unreachable' ? [] : problem.sentence,
  )
  return (
    <Surrounded by={{ concernControl }}>
      <Headline summary={isDisconnected ? NOT_KNOWN : summary} />
      {concerns.length > 0 && (
        <Panel title="Needs attention" actions={toggle('concerns', concerns.length)}>
          <Concerns concerns={first('concerns', concerns)} />
        </Panel>
      )}
      {parts.topics.updatedAt !== null && counts.topics === 0 && <FirstSteps />}
      {nodes.length > 0 && (
        <Panel title="Brokers" actions={isOutdated && <span class="quiet">as they were last seen</span>}>
          <div class={isOutdated ? 'outdated' : undefined}>
            <Nodes nodes={nodes} />
          </div>
        </Panel>
      )}
      <div class="halves">
        <Panel title="Records written">
          <RateChart rates={rates} />
        </Panel>
        <Panel title="Events" actions={toggle('events', events.length)}>
          {events.length > 0 ? (
            <Events events={first('events', events)} />
          ) : (
            <Empty title="Nothing has happened yet.">Brokers that leave or join, new leaders and new topics will be listed here.</Empty>
          )}
        </Panel>
      </div>
      {expected.length > 0 && (
        <Panel title="Expected" actions={<span class="quiet">only in this browser</span>}>
          <Concerns concerns={expected.map(concern => ({ ...concern, severity: 'ok', repairs: [] }))} />
        </Panel>
      )}
      {problems.length > 0 && (
        <Panel title="Not shown">
          <ul class="evidence quiet">
            {[...new Set(problems)].map(sentence => (
              <li key={sentence}>{sentence}</li>
            ))}
          </ul>
        </Panel>
      )}
    </Surrounded>
  )
}

function FirstSteps(): VNode {
  const { bootstrapServers, connectionArguments } = useSession()
  return (
    <Panel title="First steps">
      <div class="card padded stack">
        <div class="beside">
          <p>
            There is no topic yet. A <strong>topic</strong> is a named list of records. Programs write records to its end, and others read
            them in order.
          </p>
          <CreateTopicButton />
        </div>
        <p>Or connect any Kafka client to {bootstrapServers}. In a terminal:</p>
        <Command command={`echo hello | ${shellLine(['ottla', 'produce', 'greetings', ...connectionArguments])}`} />
      </div>
    </Panel>
  )
}
