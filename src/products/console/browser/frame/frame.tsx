// The parts around every page: the way to the other pages, the search, and how the cluster is doing.

import type { ComponentChildren, VNode } from 'preact'
import { useContext, useEffect, useRef, useState } from 'preact/hooks'
import type { Summary } from '../../../operations/state/cluster-state.ts'
import type { ClusterStatus } from '../../http/contract.ts'
import { Permitted } from '../changes/change.tsx'
import { RepairControl } from '../changes/repairs.tsx'
import { Surrounded } from '../cluster/surroundings.tsx'
import { sortedConcerns } from '../data/expected.ts'
import { LiveContext, OFTEN_MS, type Read, useRead } from '../data/live.ts'
import { type Place, recordHref, subjectHref } from '../data/places.ts'
import { below } from '../data/root.ts'
import { Icon, type IconName } from '../parts/icon.tsx'
import { SeverityMark } from '../parts/status.tsx'
import { count, duration } from '../text/amounts.ts'
import { LogOut, useSession } from './login.tsx'
import { Search } from './search.tsx'

interface Destination {
  readonly page: Place['page']
  readonly title: string
  readonly icon: IconName
  readonly counted?: keyof ClusterStatus['counts']
}

const DESTINATIONS: readonly Destination[] = [
  { page: 'now', title: 'Now', icon: 'now' },
  { page: 'topics', title: 'Topics', icon: 'topic', counted: 'topics' },
  { page: 'groups', title: 'Groups', icon: 'group', counted: 'groups' },
  { page: 'failed', title: 'Failed records', icon: 'failed', counted: 'deadLetters' },
  { page: 'transactions', title: 'Transactions', icon: 'transaction', counted: 'transactions' },
  { page: 'schemas', title: 'Schemas', icon: 'schema' },
  { page: 'access', title: 'Access', icon: 'lock' },
]

/** Only for a cluster of this machine. */
const BREAK_IT: Destination = { page: 'break', title: 'Break it', icon: 'bolt' }

/** Older data is not called live. */
const STALE_SECONDS = 5

interface FrameProps {
  readonly page: Place['page']
  /** Changes when another page begins. */
  readonly pageKey: string
  readonly preferences: ComponentChildren
  readonly children: ComponentChildren
}

export function Frame({ page, pageKey, preferences, children }: FrameProps): VNode {
  const { user, isReadOnly, version, bootstrapServers } = useSession()
  const [firstServer, ...otherServers] = bootstrapServers.split(',')
  const main = useRef<HTMLElement>(null)
  const shownKey = useRef(pageKey)
  useEffect(() => {
    if (shownKey.current === pageKey) return
    shownKey.current = pageKey
    scrollTo(0, 0)
    if (!main.current!.contains(document.activeElement)) main.current!.focus({ preventScroll: true })
  }, [pageKey])
  const surroundings = { hrefOf: subjectHref, recordHrefOf: recordHref }
  return (
    <div class="frame">
      <button type="button" class="button skip" onClick={() => main.current!.focus()}>
        Skip to the content
      </button>
      <Head page={page} />
      <main ref={main} tabIndex={-1}>
        <Surrounded by={{ ...surroundings, repairControl: repair => <RepairControl repair={repair} /> }}>
          <Permitted>{children}</Permitted>
        </Surrounded>
      </main>
      <footer class="stack">
        {user !== null && (
          <div class="row user">
            <Icon name="user" />
            <strong>{user}</strong>
            <LogOut />
          </div>
        )}
        {preferences}
        <p class="quiet small" title={`${bootstrapServers}, Ottla ${version}`}>
          {firstServer}
          {otherServers.length > 0 && ` and ${otherServers.length} more`}
          <br />
          Ottla {version.split('+')[0]}
          {isReadOnly && ' · read-only'}
        </p>
      </footer>
    </div>
  )
}

/** A component of its own, so that a new status does not draw the page again. */
function Head({ page }: { readonly page: Place['page'] }): VNode {
  const status = useRead('/api/cluster/status', { brief: true }, OFTEN_MS)
  const summary: Summary | undefined =
    status.failure === undefined
      ? status.answer && sortedConcerns(status.answer).summary
      : { severity: 'critical', sentence: status.failure.error }
  const isShown = summary !== undefined && (page !== 'now' || status.failure !== undefined)
  return (
    <>
      <header>
        <a class="brand" href={below('/')}>
          <img src={below('/favicon.svg')} alt="" width="24" height="24" />
          Ottla
        </a>
        <Search />
        <div class="summary">
          {isShown && (
            <a href={below('/')} class={summary.severity} title={summary.sentence}>
              <SeverityMark severity={summary.severity} />
              <span>{summary.sentence}</span>
            </a>
          )}
          <span class="for-screen-readers" role="status">
            {summary?.severity === 'critical' && 'There is a critical problem. Open “Now” for details.'}
          </span>
        </div>
        <Freshness status={status} />
      </header>
      <nav aria-label="Pages">
        {[...DESTINATIONS, ...(status.answer?.localNodes.length ? [BREAK_IT] : [])].map(({ page: to, title, icon, counted }) => (
          <a key={to} href={below(to === 'now' ? '/' : `/${to}`)} aria-current={to === page ? 'page' : undefined}>
            <Icon name={icon} />
            {title}
            {counted !== undefined && Boolean(status.answer?.counts[counted]) && (
              <span class="push figure small">{count(status.answer!.counts[counted])}</span>
            )}
          </a>
        ))}
      </nav>
    </>
  )
}

/** "Live, 1 s old", and the button that pauses. The age needs no agreement between the clocks of browser and server. */
function Freshness({ status: { answer, receivedAt } }: { readonly status: Read<ClusterStatus> }): VNode {
  const { isPaused, isVisible, setPaused } = useContext(LiveContext)
  const [, setTick] = useState(0)
  useEffect(() => {
    const timer = isVisible ? setInterval(() => setTick(tick => tick + 1), 1000) : undefined
    return () => clearInterval(timer)
  }, [isVisible])
  const updatedAt = answer?.parts.nodes.updatedAt ?? null
  const seconds = updatedAt === null ? undefined : Math.max(1, Math.round((Date.now() - receivedAt + answer!.builtAt - updatedAt) / 1000))
  const state = isPaused ? 'Paused' : seconds === undefined ? 'Connecting' : seconds > STALE_SECONDS ? 'Not live' : 'Live'
  return (
    <button type="button" class="button freshness" data-state={state} onClick={() => setPaused(!isPaused)}>
      <span class="figure">
        {state}
        {seconds !== undefined && `, ${duration(seconds)} old`}
      </span>
      <Icon name={isPaused ? 'play' : 'pause'} />
      <span class="for-screen-readers">{isPaused ? 'Go on' : 'Pause'}</span>
    </button>
  )
}
