// Draws a run as SVG: acknowledged writes per time, and below them what each node led and which faults hit it.
// The colours work on light and dark pages. Does no I/O.
import { stateOf } from '../../testing/faults/table.ts'
import type { Lead, RunRecord, Struck } from './record.ts'
import { headline, objections } from './report-text.ts'
import { blowOf } from './victims.ts'

const WIDTH = 980
const LEFT = 170
const RIGHT = 24
const CHART_TOP = 112
const CHART_HEIGHT = 96
const ROW_HEIGHT = 13
const LANE_GAP = 12
const BUCKET_MS = 100
/**
 * Limits the height of the chart to this multiple of a usual value.
 * After a stall, all waiting records are acknowledged at once, and such a peak would flatten everything else.
 */
const HIGHEST_OF_USUAL = 2.5
/** Width that the label of a stall needs. Shorter stalls get no label. */
const STALL_WIDTH = 22
/** Width of a letter in the label of a fault. */
const LETTER_WIDTH = 6.8
const LEGEND_ROW_HEIGHT = 20

const STYLE = `
  text { font-family: ui-sans-serif, -apple-system, 'Segoe UI', Helvetica, Arial, 'DejaVu Sans', sans-serif; font-size: 12px; fill: #1f2328 }
  .title { font-size: 15px; font-weight: 600 } .quiet { fill: #59636e } .strong { font-weight: 600 } .small { font-size: 11px } .halo { stroke: #ffffff; stroke-width: 3; paint-order: stroke } .tiny { font-size: 9.5px }
  .page { fill: #ffffff } .lane { fill: #f0f3f6 } .grid { stroke: #d1d9e0 } .writes { fill: #1a7f37 } .good { fill: #1a7f37 } .bad { fill: #cf222e }
  .metadata-lead { fill: #1f2328 } .partition-lead { fill: #54aeff } .on-metadata-lead { fill: #ffffff } .on-partition-lead { fill: #0a3069 }
  .band, .hit { fill: #2f81f7 } .kill { fill: #cf222e } .pause { fill: #d4a72c } .partition { fill: #8250df } .slow-disk { fill: #1b7c83 }
  .one-way-partition { fill: #bf3989 } .full-disk { fill: #bc4c00 } .clock-jump { fill: #57606a }
  .hung-disk { fill: #7d4e00 } .cut-off-leader { fill: #6e8b00 } .stop { fill: #0550ae }
  .band { fill-opacity: 0.13 } .hit { fill-opacity: 0.5 }
  @media (prefers-color-scheme: dark) {
    text { fill: #f0f6fc } .quiet { fill: #9198a1 }
    .page { fill: #0d1117 } .lane { fill: #1c2128 } .grid { stroke: #3d444d } .halo { stroke: #0d1117 } .writes { fill: #3fb950 } .good { fill: #3fb950 } .bad { fill: #ff7b72 }
    .metadata-lead { fill: #f0f6fc } .partition-lead { fill: #1f6feb } .on-metadata-lead { fill: #0d1117 } .on-partition-lead { fill: #f0f6fc }
    .kill { fill: #f85149 } .pause { fill: #d29922 } .partition { fill: #a371f7 } .slow-disk { fill: #39c5cf }
    .one-way-partition { fill: #f778ba } .full-disk { fill: #db6d28 } .clock-jump { fill: #8b949e }
    .hung-disk { fill: #e0b088 } .cut-off-leader { fill: #b4cc4b } .stop { fill: #a5d6ff }
  }`

export function picture(record: RunRecord): string {
  const { command, nodes, controller, durationMs, faults, leads, anomalies } = record
  const endMs = Math.max(durationMs, ...faults.map(({ overMs }) => overMs))
  const x = (ms: number) => Number((LEFT + (Math.min(endMs, Math.max(0, ms)) / endMs) * (WIDTH - LEFT - RIGHT)).toFixed(1))
  const logs = [...new Set(leads.map(({ log }) => log))].sort((a, b) => (a === 'metadata' ? -1 : b === 'metadata' ? 1 : a - b))
  const laneHeight = Math.max(2, logs.length) * ROW_HEIGHT + 4
  const lanesTop = CHART_TOP + CHART_HEIGHT + 18
  const laneTop = (node: number) => lanesTop + (node - 1) * (laneHeight + LANE_GAP)
  // A run without faults uses an existing cluster, whose nodes are not known.
  const lanes = leads.length === 0 ? 0 : (controller ?? nodes)
  const kindsTop = laneTop(lanes + 1)
  const kinds = [...Map.groupBy(anomalies, ({ kind }) => kind)]
  const bottom = kindsTop + kinds.length * 20

  const band = (fault: Struck, cssClass: string, top: number, height: number) =>
    `<rect x="${x(fault.fromMs)}" y="${top}" width="${width(x(fault.fromMs), x(fault.overMs))}" height="${height}" class="${blowOf(fault.fault)} ${cssClass}"/>`
  const lane = (node: number) => [
    `<text x="24" y="${laneTop(node) + laneHeight / 2 + 4}" class="strong">${node === controller ? 'controller' : `node ${node}`}</text>`,
    `<rect x="${x(0)}" y="${laneTop(node)}" width="${x(endMs) - x(0)}" height="${laneHeight}" rx="2" class="lane"/>`,
    ...faults.filter(fault => fault.nodes.includes(node)).map(fault => band(fault, 'hit', laneTop(node), laneHeight)),
    ...reigns(record, endMs)
      .filter(reign => reign.node === node)
      .map(({ log, atMs, untilMs }) => {
        const top = laneTop(node) + 2 + logs.indexOf(log) * ROW_HEIGHT
        const [cssClass, name] = log === 'metadata' ? ['metadata-lead', 'metadata log'] : ['partition-lead', `partition ${log}`]
        const wide = width(x(atMs), x(untilMs))
        const text = wide < 64 ? '' : `<text x="${x(atMs) + 4}" y="${top + 9.5}" class="tiny on-${cssClass}">${name}</text>`
        return `<rect x="${x(atMs)}" y="${top + 1}" width="${wide}" height="${ROW_HEIGHT - 2}" rx="2" class="${cssClass}"><title>node ${node} leads ${name}</title></rect>${text}`
      }),
  ]
  const marks = kinds.flatMap(([kind, same], i) => [
    `<text x="24" y="${kindsTop + i * 20 + 12}" class="bad strong small">${kind} <tspan class="quiet">${same.length}</tspan></text>`,
    ...[...new Set(same.flatMap(({ timeMs }) => (timeMs === undefined ? [] : [x(timeMs)])))].map(
      at => `<rect x="${at - 1}" y="${kindsTop + i * 20 + 1}" width="2.5" height="14" class="bad"/>`,
    ),
  ])
  const [objection] = objections(record)
  const height = bottom + 56 + (faultRows(faults).length + (objection === undefined ? 0 : 1)) * LEGEND_ROW_HEIGHT
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">
<title>${command}: ${headline(record)}</title>
<style>${STYLE}
</style>
<rect width="100%" height="100%" rx="8" class="page"/>
${[
  `<text x="24" y="34" class="title ${anomalies.length === 0 && objection === undefined ? 'good' : 'bad'}">${headline(record)}</text>`,
  `<text x="24" y="55" class="quiet">${command}</text>`,
  ...(objection === undefined ? [] : [`<text x="24" y="${height - 14}" class="bad strong">${objection}</text>`]),
  ...faults.map(fault => band(fault, 'band', CHART_TOP, bottom - CHART_TOP)),
  ...ticks(endMs).flatMap(at => [
    `<line x1="${x(at)}" y1="${CHART_TOP}" x2="${x(at)}" y2="${bottom}" class="grid"/>`,
    `<text x="${x(at)}" y="${bottom + 15}" text-anchor="middle" class="quiet small">${seconds(at)}</text>`,
  ]),
  ...(faults.length === 0 ? [] : [`<text x="24" y="${CHART_TOP - 6}" class="quiet small">longest partition stall</text>`]),
  ...faultLabels(faults, x),
  ...writes(record, endMs, x),
  ...Array.from({ length: lanes }, (_, i) => lane(i + 1)).flat(),
  ...marks,
  ...legend(record, bottom + 42),
].join('\n')}
</svg>
`
}

/** Returns the times during which each node led each partition: until another node leads, or the leader is killed. */
function reigns({ leads, faults }: RunRecord, endMs: number): (Lead & { readonly untilMs: number })[] {
  return leads.flatMap((lead, i) => {
    const next = leads.slice(i + 1).find(({ log }) => log === lead.log)?.atMs ?? endMs
    const death = faults.find(each => blowOf(each.fault) === 'kill' && each.nodes.includes(lead.node) && each.fromMs >= lead.atMs)
    const untilMs = Math.min(next, death?.fromMs ?? endMs, endMs)
    return untilMs <= Math.max(0, lead.atMs) ? [] : [{ ...lead, untilMs }]
  })
}

function faultLabels(faults: readonly Struck[], x: (ms: number) => number): string[] {
  let free = 0
  return faults.flatMap(({ fault, nodes, fromMs, longestStall }) => {
    const name = fault === 'one-way-partition' ? 'one-way' : fault === 'rolling-restart' ? 'restart' : fault
    const victims = `node ${nodes.join(', ')}`
    const stall = `${(longestStall.lastsMs / 1000).toFixed(1)} s`
    const wide = LETTER_WIDTH * Math.max(name.length, victims.length, stall.length)
    const at = Math.min(x(fromMs), Math.floor(WIDTH - RIGHT / 2 - wide))
    if (at < free) return []
    free = at + wide
    return [
      `<text x="${at}" y="${CHART_TOP - 32}" class="strong small">${name}</text>`,
      `<text x="${at}" y="${CHART_TOP - 19}" class="small">${victims}</text>`,
      `<text x="${at}" y="${CHART_TOP - 6}" class="quiet small">${stall}</text>`,
    ]
  })
}

function writes({ acks }: RunRecord, endMs: number, x: (ms: number) => number): string[] {
  const counts = new Array<number>(Math.ceil(endMs / BUCKET_MS)).fill(0)
  for (const at of acks) if (at >= 0 && at < endMs) counts[Math.floor(at / BUCKET_MS)]!++
  const some = counts.filter(count => count > 0).sort((a, b) => a - b)
  const highest = some.at(-1) ?? 1
  const top = Math.min(highest, Math.ceil((some[some.length >> 1] ?? 1) * HIGHEST_OF_USUAL))
  const base = CHART_TOP + CHART_HEIGHT
  const y = (count: number) => Number((base - (Math.min(count, top) / top) * CHART_HEIGHT).toFixed(1))
  const steps = counts.map((count, i) => `V${y(count)}H${x((i + 1) * BUCKET_MS)}`)
  // A stall may begin with the run, or last until its end.
  const stallEdges = [...((acks[0] ?? 1) > 0 ? [0] : []), ...acks, endMs]
  return [
    `<text x="24" y="${CHART_TOP + 12}" class="strong">writes</text>`,
    `<text x="24" y="${CHART_TOP + 27}" class="quiet small">acknowledged</text>`,
    `<text x="24" y="${CHART_TOP + 41}" class="quiet small">per ${BUCKET_MS} ms</text>`,
    `<text x="${LEFT - 6}" y="${CHART_TOP + 9}" text-anchor="end" class="quiet small">${top}${highest > top ? '+' : ''}</text>`,
    `<text x="${LEFT - 6}" y="${base}" text-anchor="end" class="quiet small">0</text>`,
    `<path d="M${x(0)} ${base}${steps.join('')}V${base}Z" class="writes"/>`,
    ...stallEdges.slice(1).flatMap((to, i) => {
      const from = stallEdges[i]!
      if (x(to) - x(from) < STALL_WIDTH) return []
      return [
        `<text x="${(x(from) + x(to)) / 2}" y="${base - 6}" text-anchor="middle" class="strong small halo">${((to - from) / 1000).toFixed(1)} s</text>`,
      ]
    }),
  ]
}

type LegendEntry = readonly [cssClass: string, text: string]

const LEADS = [
  ['metadata-lead', 'leads the metadata log'],
  ['partition-lead', 'leads a partition'],
] as const

/** Explains the leaderships, and in the next rows the faults. */
function legend({ faults, leads }: RunRecord, y: number): string[] {
  const [first, end] = legendRow(leads.length === 0 ? [] : LEADS, y)
  const stall = `<text x="${end}" y="${y}" class="small"><tspan class="strong">1.5 s</tspan> without an acknowledged write</text>`
  const others = faultRows(faults).flatMap((row, i) => legendRow(row, y + (i + 1) * LEGEND_ROW_HEIGHT)[0])
  return ['<g>', ...first, stall, ...others, '</g>']
}

/** The kinds of faults, in as many rows as they need. */
function faultRows(faults: readonly Struck[]): LegendEntry[][] {
  const rows: LegendEntry[][] = []
  for (const fault of new Set(faults.map(each => blowOf(each.fault)))) {
    const entry = [`${fault} hit`, `${fault}: ${stateOf(fault)}`] as const
    const row = rows.at(-1)
    if (row !== undefined && legendRow([...row, entry], 0)[1] <= WIDTH) row.push(entry)
    else rows.push([entry])
  }
  return rows
}

function legendRow(entries: readonly LegendEntry[], y: number): [items: string[], end: number] {
  let at = LEFT
  const items = entries.map(([cssClass, text]) => {
    const item = `<rect x="${at}" y="${y - 10}" width="16" height="11" rx="2" class="${cssClass}"/><text x="${at + 22}" y="${y}" class="small">${text}</text>`
    at += 44 + text.length * 6
    return item
  })
  return [items, at]
}

function ticks(endMs: number): number[] {
  const step = [1, 2, 5, 10, 30, 60, 300, 600, 3600].map(each => each * 1000).find(each => endMs / each <= 12) ?? 4 * 3_600_000
  return Array.from({ length: Math.floor(endMs / step) + 1 }, (_, i) => i * step)
}

/** Width of a time span, at least wide enough to be visible. */
function width(from: number, to: number): number {
  return Math.max(1.5, Number((to - from).toFixed(1)))
}

function seconds(ms: number): string {
  return `${ms / 1000} s`
}
