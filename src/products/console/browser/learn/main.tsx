// The page "See Kafka work". It is the same with a server and without; only its link differs.
import { render, type VNode } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import type { PlaygroundView, StoryView } from '../../../operations/drawing/playground.ts'
import { useEvent } from '../data/live.ts'
import { Drawing, Unchanged } from '../drawing/drawing.tsx'
import { Happenings, Legend } from '../drawing/legend.tsx'
import { TimeBar } from '../drawing/time-bar.tsx'
import { Command } from '../parts/button.tsx'
import { controlsOf, Settings } from './controls.tsx'
import { type Send, useLink } from './link.ts'
import { StoryChoice, StoryPanel } from './story.tsx'

function LearnPage({ clusterScript }: { readonly clusterScript: string | undefined }): VNode {
  const [{ view, time, notice }, send] = useLink(clusterScript)
  useStoryInAddress(view, send)
  // The time changes more often than the view.
  const parts = useMemo(
    () =>
      view && {
        choice: (
          <Unchanged of={view.story.id}>
            <StoryChoice view={view} send={send} />
          </Unchanged>
        ),
        story: (
          <Unchanged of={view.story}>
            <StoryPanel view={view} send={send} />
          </Unchanged>
        ),
        drawing: <Drawing frame={view.frame} controls={controlsOf(view, send)} />,
        settings: (
          <Unchanged of={view.settings}>
            <Settings settings={view.settings} send={send} />
          </Unchanged>
        ),
        beside: (
          <Unchanged of={[view.happenings, view.address]}>
            <Beside view={view} />
          </Unchanged>
        ),
      },
    [view],
  )
  const trouble = notice ?? view?.problem ?? (view === undefined ? 'Three brokers are starting…' : undefined)
  return (
    <main class="sheet-of-drawing learn" data-parts={view?.parts?.join(' ')} data-marked={view && markedIn(view.story).join(' ')}>
      <header>
        <img src="favicon.svg" alt="" width="28" height="28" />
        <div>
          <h1>See Kafka work</h1>
          <p class="quiet">with {clusterScript === undefined ? 'Ottla' : <a href="#ottla">Ottla</a>}, Apache Kafka rebuilt in TypeScript</p>
        </div>
        {parts?.choice}
      </header>
      {parts?.story}
      <p role="status" class={trouble === undefined ? 'for-screen-readers' : 'card notice'}>
        {trouble}
      </p>
      {parts?.drawing}
      <div class="under-drawing">
        {parts?.settings}
        {time !== undefined && (
          <TimeBar
            {...time}
            onPlay={play => send({ type: 'play', ...play })}
            onStep={() => send({ type: 'step' })}
            onSeek={atMs => send({ type: 'seek', atMs })}
          />
        )}
      </div>
      <div class="beside-drawing">
        {parts?.beside}
        {clusterScript !== undefined && <AboutOttla />}
      </div>
    </main>
  )
}

function markedIn({ marks, question }: StoryView): string[] {
  return Object.keys({ ...marks, ...question?.marks })
}

/** Each story has an address, such as `#leader`. */
function useStoryInAddress(view: PlaygroundView | undefined, send: Send): void {
  const storyId = view?.story.id
  const follow = (): void => {
    const id = location.hash.slice(1)
    if (id !== storyId && view?.stories.some(story => story.id === id)) send({ type: 'story', id })
    else if (storyId !== undefined) history.replaceState(null, '', `#${storyId}`)
  }
  useEvent(window, 'hashchange', follow)
  useEffect(follow, [view === undefined])
  useEffect(() => {
    if (storyId !== undefined) history.replaceState(null, '', `#${storyId}`)
  }, [storyId])
}

function Beside({ view: { happenings, address } }: { readonly view: PlaygroundView }): VNode {
  return (
    <>
      <section class="stack" data-part="happenings">
        <h2>What happened</h2>
        {happenings.length === 0 ? (
          <p class="quiet small">Deaths, elections and rebalances appear here.</p>
        ) : (
          <Happenings list={happenings} />
        )}
      </section>
      <section class="stack">
        <h2>How to read it</h2>
        <Legend />
      </section>
      {address !== null && (
        <section class="stack">
          <h2>Connect your own program</h2>
          <p class="quiet small">
            These are three brokers of Ottla, which is Apache Kafka rebuilt in TypeScript. Any Kafka client can connect, and its records
            appear above. Each story empties the topic orders.
          </p>
          <Command command={address} />
          <Command command={`echo 'zoe:order 1' | ottla produce orders -k : -b ${address.split(',')[0]}`} />
        </section>
      )}
    </>
  )
}

/** For a visitor of the static page, who has only a link. It says what README.md says. */
function AboutOttla(): VNode {
  return (
    <section class="stack small" id="ottla">
      <h2>What Ottla is, and how to get it</h2>
      <p>
        Ottla is Apache Kafka rebuilt in TypeScript. Kafka clients work with it unmodified. It needs no JVM, no Docker and no ZooKeeper.
      </p>
      <p class="quiet">
        This page is no animation: three of its brokers run in this tab, with real clients. Only their network, disks and clock are
        simulated, so you can stop the time, or go back and try something else.
      </p>
      <p>No registry has the packages yet. In a checkout of its source, with Node 26 or later:</p>
      <Command command="npm ci && npm install -g --prefix ~/.local ." />
      <p>With ~/.local/bin on your PATH, this command then opens the same page, with brokers to which your own program can connect:</p>
      <Command command="ottla learn" />
    </section>
  )
}

const page = document.getElementById('page')!
render(<LearnPage clusterScript={page.dataset['cluster']} />, page)
