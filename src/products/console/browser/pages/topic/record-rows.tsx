// The list of records, a line each. New ones come on top, but wait while the reader is in the list.
import type { ComponentChildren, VNode } from 'preact'
import { useContext, useMemo, useRef, useState } from 'preact/hooks'
import { counted } from '../../../../../util/words.ts'
import type { Selection, ShownBytes, ShownRecord } from '../../../http/contract.ts'
import { AddressContext } from '../../data/address.ts'
import type { Request } from '../../data/api.ts'
import { LiveContext } from '../../data/live.ts'
import { recordHref } from '../../data/places.ts'
import { isSearching, type ListState } from '../../data/record-list.ts'
import { useRecords } from '../../data/use-records.ts'
import { Button } from '../../parts/button.tsx'
import { Json } from '../../parts/json.tsx'
import { Failed } from '../../parts/page.tsx'
import { Empty, Notice, Time } from '../../parts/status.tsx'
import { count } from '../../text/amounts.ts'
import { withoutDirections } from '../../text/json.ts'

/** More than fits on a line of a wide screen. */
const LINE_CHARACTERS = 220

interface RowsProps {
  readonly selection: Request<Selection>
  /** Undefined: the newest, and those that follow. */
  readonly from: string | undefined
  /** A record is open above the list. */
  readonly isCovered: boolean
}

export function RecordRows(props: RowsProps): VNode {
  const [round, setRound] = useState(0)
  return <Listing key={round} {...props} onRestart={() => setRound(round + 1)} />
}

function Listing({ selection, from, isCovered, onRestart }: RowsProps & { onRestart(): void }): VNode {
  const { isPaused, setPaused } = useContext(LiveContext)
  const [bar, rows] = [useRef<HTMLDivElement>(null), useRef<HTMLOListElement>(null)]
  const { list, failure, dispatch } = useRecords(selection, from, () => isCovered || isBeingRead(rows.current, bar.current))
  // The first rows decide, so that later ones move no column.
  const keyWidth = useMemo(() => keyWidthOf(list.rows), [list.rows.length === 0])
  const showWaiting = (): void => {
    dispatch({ type: 'show-waiting' })
    scrollTo(0, 0)
  }
  const isFiltered = selection.filter !== undefined
  const notice = failure !== undefined && failure.kind !== 'disconnected' && <Failed failure={failure} />
  if (list.rest === 'unread' && failure !== undefined) return <Failed failure={failure} />
  return (
    <>
      {notice}
      {list.problem !== undefined && (
        <Notice severity="warning">
          <p>{list.problem}</p>
        </Notice>
      )}
      <div class="card records" style={{ '--key': `${keyWidth}rem` }}>
        <div ref={bar} class="records-bar">
          <p class="quiet small">
            {failure?.kind === 'disconnected'
              ? 'No records arrive at the moment. Trying again…'
              : progressOf(list, { isFiltered, isForwards: from !== undefined })}
          </p>
          {list.waiting.length > 0 && (
            <Button look="plain" icon="up" onClick={showWaiting}>
              {count(list.waiting.length)} new
            </Button>
          )}
          {(from === undefined || (isFiltered && isSearching(list))) && (
            <Button look="plain" icon={isPaused ? 'play' : 'pause'} onClick={() => setPaused(!isPaused)}>
              {isPaused ? (from === undefined ? 'Follow' : 'Go on') : 'Pause'}
            </Button>
          )}
        </div>
        {list.rows.length > 0 && (
          <>
            <div class="record head" aria-hidden="true">
              <span>Time</span>
              <span class="figure">Partition</span>
              <span class="figure">Offset</span>
              <span>Key</span>
              <span>Value</span>
            </div>
            <ol ref={rows} aria-label="Records">
              {list.rows.map(record => (
                <Row key={`${record.partition}/${record.offset}`} topic={selection.topic} record={record} />
              ))}
            </ol>
          </>
        )}
        {list.rows.length === 0 && !isSearching(list) && <NoRecords isFiltered={isFiltered} isForwards={from !== undefined} />}
      </div>
      <div class="row">
        {typeof list.rest === 'object' && (
          <Button onClick={() => dispatch({ type: 'more' })}>{from === undefined ? 'Show older records' : 'Show later records'}</Button>
        )}
        {list.rest === 'dropped' && (
          <>
            <span class="quiet">Older records were removed from this list to show new ones.</span>
            <Button
              onClick={() => {
                setPaused(true)
                onRestart()
              }}
            >
              Pause and list again
            </Button>
          </>
        )}
      </div>
    </>
  )
}

/** In rem: enough for the longest key, but at most for a UUID. */
function keyWidthOf(records: readonly ShownRecord[]): number {
  const characters = Math.max(10, ...records.map(({ key }) => key.text.length + (key.format === 'hex' ? 6 : 0)))
  return 1 + Math.min(characters, 36) / 2
}

/** True if the reader has scrolled into the list, points at it, has the focus in it, or has selected text. */
function isBeingRead(rows: HTMLElement | null, bar: HTMLElement | null): boolean {
  if (rows === null || bar === null) return false
  const isScrolled = rows.getBoundingClientRect().top < bar.getBoundingClientRect().bottom
  const isPointedAt = matchMedia('(hover: hover)').matches && rows.matches(':hover')
  const selection = getSelection()
  const isSelected = selection?.isCollapsed === false && selection.containsNode(rows, true)
  return isScrolled || isPointedAt || isSelected || rows.querySelector(':focus-visible') !== null
}

interface Kind {
  readonly isFiltered: boolean
  readonly isForwards: boolean
}

function progressOf(list: ListState, { isFiltered, isForwards }: Kind): string {
  if (list.rest === 'unread') return isFiltered ? 'Searching…' : 'Loading…'
  const order = isForwards ? 'the oldest first' : 'the newest first'
  const omitted = list.omitted === 0 ? '' : ` · ${count(list.omitted)} came too fast to be shown`
  if (!isFiltered) return `${counted(list.rows.length, 'record')}, ${order}${omitted}`
  const rest = `${counted(list.remaining, 'record')} ${isSearching(list) ? 'to go…' : 'not searched yet'}`
  const progress = list.rest === 'none' ? `${counted(list.scanned, 'record')} read` : rest
  return `${counted(list.rows.length, 'match', 'matches')} · ${progress}${omitted}`
}

function NoRecords({ isFiltered, isForwards }: Kind): VNode {
  const later = isForwards ? 'Choose an earlier start, or none.' : 'New records appear here as they are written.'
  if (isFiltered) return <Empty title="No record matches the filter.">{later}</Empty>
  return <Empty title="There is no record to show.">A record has a value, and may have a key and headers. {later}</Empty>
}

function Row({ topic, record }: { readonly topic: string; readonly record: ShownRecord }): VNode {
  const href = recordHref(topic, record) + useContext(AddressContext).search
  // The page is drawn again several times a second, and a record never changes.
  return useMemo(
    () => (
      <li>
        <a class="record" href={href}>
          <span class="quiet">
            <Time at={record.timestamp} />
          </span>
          <span class="figure quiet" data-title="partition">
            {record.partition}
          </span>
          <span class="figure" data-title="offset">
            {count(record.offset)}
          </span>
          <span class="mono">{line(record.key, 'no key')}</span>
          <span class="mono">
            {record.failure !== undefined && <span class="tag critical">{record.failure.error}</span>}
            {record.value.schema !== undefined && <span class="tag">{record.value.schema.name}</span>}
            {line(record.value, 'no value (tombstone)')}
          </span>
        </a>
      </li>
    ),
    [href, record],
  )
}

export function isJson({ format }: ShownBytes): boolean {
  return format === 'json' || format === 'avro' || format === 'protobuf' || format === 'json-schema'
}

function line(bytes: ShownBytes, none: string): ComponentChildren {
  const text = withoutDirections(bytes.text.slice(0, LINE_CHARACTERS))
  if (bytes.format === 'null') return <span class="quiet">{none}</span>
  if (bytes.sizeBytes === 0) return <span class="quiet">empty</span>
  if (isJson(bytes)) return <Json text={text} layout="line" />
  return (
    <>
      {bytes.format === 'hex' && <span class="tag">hex</span>}
      {text}
    </>
  )
}
