// Changes of a group's offsets.

import type { VNode } from 'preact'
import { useContext } from 'preact/hooks'
import type { RequestOf } from '../../http/contract.ts'
import { navigate } from '../data/address.ts'
import { ZoneContext } from '../data/preferences.ts'
import { below } from '../data/root.ts'
import { SelectField, TextField, useForm } from '../parts/fields.tsx'
import { withZone } from '../text/typed.ts'
import { Change } from './change.tsx'

type Target = 'time' | 'offset' | 'beginning' | 'end'

const TARGETS: readonly (readonly [Target, string])[] = [
  ['time', 'a time'],
  ['offset', 'an offset'],
  ['beginning', 'the beginning: read everything again'],
  ['end', 'the end: skip all unread records'],
]

interface MoveProps {
  readonly group: string
  /** The topics from which one can be chosen. */
  readonly topics: readonly string[]
  /** Only this partition of the first topic. */
  readonly partition?: number
}

export function MoveOffsets({ group, topics, partition }: MoveProps): VNode {
  const zone = useContext(ZoneContext)
  const [form, bind] = useForm({ topic: topics.length === 1 ? topics[0]! : '', target: 'time' as Target, time: '15m', offset: '' })
  const to = { time: withZone(form.time.trim(), zone), offset: form.offset.trim(), beginning: 'beginning', end: 'end' }[form.target]
  const request = { group, topic: form.topic || undefined, partitions: partition === undefined ? undefined : [partition], to }
  const title = partition === undefined ? `Move the offsets of ${group}` : `Move ${group} in partition ${partition} of ${topics[0]}`
  const missing = missingInput(form.target, to)
  return (
    <Change title={title} verb="Move offsets" route="/api/group/reset-offsets" request={missing ?? request}>
      {topics.length > 1 && (
        <SelectField label="Topic" choices={[['', 'all topics'], ...topics.map(topic => [topic, topic] as const)]} {...bind('topic')} />
      )}
      <div class="fields">
        <SelectField label="Move to" choices={TARGETS} {...bind('target')} />
        {form.target === 'time' && <TextField label="Time" hint="15m or 2h ago, or 2026-01-31 12:00." {...bind('time')} />}
        {form.target === 'offset' && (
          <TextField label="Offset" hint="An offset such as 1200, or -10 or +10 to move from the current offset." {...bind('offset')} />
        )}
      </div>
    </Change>
  )
}

/** The server reads a bare number as an offset, and anything else as a time. So the text must be of the kind that was chosen. */
function missingInput(target: Target, to: string): string | undefined {
  const isNumber = /^[+-]?\d+$/.test(to)
  if (target === 'offset' && !isNumber) return 'Enter the offset as a whole number.'
  return target === 'time' && (to === '' || isNumber) ? 'Enter a duration with its unit, or a date.' : undefined
}

export function SkipRecord({ request }: { readonly request: RequestOf<'skipRecord'> }): VNode {
  return <Change title="Skip one record" verb="Skip record" route="/api/group/skip" request={request} />
}

export function DeleteGroup({ group }: { readonly group: string }): VNode {
  const afterwards = (): void => navigate(below('/groups'))
  return (
    <Change
      title={`Delete ${group}`}
      verb="Delete group"
      isDestructive
      route="/api/group/delete"
      request={{ group }}
      afterwards={afterwards}
    />
  )
}
