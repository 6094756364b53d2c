// The dashboard for Grafana asks only for what nodes report.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { METRICS, type MetricDefinition } from '../../src/metrics/table.ts'

interface Panel {
  readonly title: string
  readonly datasource?: { readonly uid: string }
  readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[]
}

const dashboard: { panels: Panel[]; templating: { list: { name: string; query: string }[] } } = JSON.parse(
  readFileSync(new URL('../../docs/grafana-dashboard.json', import.meta.url), 'utf8'),
)
const panels = dashboard.panels.filter(({ targets }) => targets !== undefined)
/** Prometheus adds the metric `up`, and the labels `job` and `instance`. */
const KNOWN: Readonly<Record<string, MetricDefinition>> = { ...METRICS, up: { type: 'gauge', help: '', labels: [] } }
const GROUPING = /\b(?:by|on) \(([^)]*)\)/g

/** Returns the metrics in a query that do not exist, and the labels in it and in its legend that one of its metrics lacks. */
function unknownIn(query: string, legend = ''): string[] {
  const bare = query.replace(GROUPING, '').replace(/\{[^}]*\}|\[[^\]]*\]|\w+ *\(|\b(and|or|bool)\b/g, ' ')
  const names = bare.match(/\b[a-z_]\w*/gi) ?? []
  const grouped = [...query.matchAll(GROUPING)].flatMap(([, labels]) => labels!.split(', '))
  const shown = [...legend.matchAll(/\{\{(\w+)\}\}/g)].map(([, label]) => label!)
  return names.flatMap(name => {
    const metric = KNOWN[name]
    if (metric === undefined) return [name]
    const selectors = [...query.matchAll(new RegExp(`${name}\\{([^}]*)\\}`, 'g'))].map(([, selector]) => selector).join()
    const selected = selectors.match(/\w+(?=(=|!=|=~|!~)")/g) ?? []
    const labels = ['job', 'instance', ...metric.labels, ...(metric.type === 'summary' ? ['quantile'] : [])]
    return [...selected, ...grouped, ...shown].filter(label => !labels.includes(label))
  })
}

test('every metric and label in the queries and legends of the dashboard exists', () => {
  const queries = panels.flatMap(({ targets }) => targets!)
  expect(queries.length).toBeGreaterThan(30)
  expect(queries.flatMap(({ expr, legendFormat }) => unknownIn(expr, legendFormat))).toEqual([])
  const jobs = dashboard.templating.list.find(({ name }) => name === 'job')!.query
  expect(/^label_values\((\w+), job\)$/.exec(jobs)![1]).toBeOneOf(Object.keys(METRICS))
})

test('a wrong metric, selector, grouping or legend would be found', () => {
  const query = 'sum by (topic, broker) (rate(kafka_log_log_size{job="$job",disk!=""}[1m])) / kafka_log_bytes'
  expect(unknownIn(query, '{{topic}} {{node}}')).toEqual(['disk', 'broker', 'node', 'kafka_log_bytes'])
})

test('every panel asks the chosen data source about the chosen job', () => {
  const isChosen = ({ datasource, targets }: Panel) =>
    datasource?.uid === '$datasource' && targets!.every(({ expr }) => expr.includes('{job="$job"') && !/\{(?!job="\$job")/.test(expr))
  expect(panels.filter(panel => !isChosen(panel)).map(({ title }) => title)).toEqual([])
})
