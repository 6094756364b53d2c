// The page's connection with its playground: a server of `ottla learn`, or a script that runs the brokers in this tab.
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { Action, PlaygroundView, TabMessage, TimeCommand, VirtualTime } from '../../../operations/drawing/playground.ts'
import { post } from '../data/api.ts'
import { useVisibility } from '../data/live.ts'

export interface Shown {
  readonly view?: PlaygroundView
  /** Only with a cluster in the tab. */
  readonly time?: VirtualTime
  /** Why the view stands still. */
  readonly notice?: string | undefined
}

export type Send = (command: Action | TimeCommand) => void

interface Link {
  readonly send: Send
  /** A hidden page gets no views, and a cluster in it stands still. */
  setVisible(isVisible: boolean): void
}

type Show = (changes: Shown) => void

/** @param clusterScript  the address of the script with the brokers; undefined: a server has them */
export function useLink(clusterScript: string | undefined): [Shown, Send] {
  const [shown, setShown] = useState<Shown>({})
  const link = useMemo(() => {
    const show: Show = changes => setShown(before => ({ ...before, notice: undefined, ...changes }))
    return clusterScript === undefined ? serverLink(show) : tabLink(clusterScript, show)
  }, [])
  const isVisible = useVisibility()
  useEffect(() => link.setVisible(isVisible), [isVisible])
  return [shown, link.send]
}

function serverLink(show: Show): Link {
  let views: EventSource | undefined
  /** Actions arrive in the order of their clicks. */
  let sent: Promise<unknown> = Promise.resolve()
  return {
    send: action => (sent = sent.then(() => post('actions', action))),
    setVisible(isVisible) {
      views?.close()
      if (!isVisible) return
      views = new EventSource('views')
      views.onmessage = ({ data }) => show({ view: JSON.parse(data) })
      views.onerror = () => show({ notice: 'The brokers do not respond. Is “ottla learn” still running?' })
    },
  }
}

function tabLink(script: string, show: Show): Link {
  const { port1: port, port2 } = new MessageChannel()
  const fail = (reason: string): void => show({ notice: `The brokers in this tab have stopped: ${reason} Load the page again.` })
  port.onmessage = ({ data }: MessageEvent<TabMessage>) => {
    if (data.type === 'shown') show({ time: data.time, ...(data.view !== undefined && { view: JSON.parse(data.view) }) })
    else if (data.type === 'replaying') show({ notice: `The run is repeated up to this moment, and goes on from there: ${data.percent} %` })
    else fail(data.reason)
  }
  startScript(script, port2, () => fail(`${script} could not be run.`))
  const send: Send = command => port.postMessage(command)
  const seed = Number(new URLSearchParams(location.search).get('seed') ?? 1)
  send({ type: 'open', seed: Number.isSafeInteger(seed) ? seed : 1, storyId: location.hash.slice(1) })
  return { send, setVisible: isVisible => send({ type: 'visible', isVisible }) }
}

/** The brokers get a thread of their own. Browsers give none to a page that was opened as a file, so there they share the page's. */
function startScript(src: string, port: MessagePort, onerror: () => void): void {
  if (location.protocol === 'file:') {
    const onload = () => dispatchEvent(new MessageEvent('cluster', { ports: [port] }))
    document.head.append(Object.assign(document.createElement('script'), { src, onload, onerror }))
  } else Object.assign(new Worker(src), { onerror }).postMessage(null, [port])
}
