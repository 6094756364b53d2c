// Changes of topics, their partitions and their settings.

import type { VNode } from 'preact'
import { useContext } from 'preact/hooks'
import type { PartitionState } from '../../../operations/state/cluster-state.ts'
import type { Setting } from '../../http/contract.ts'
import { navigate } from '../data/address.ts'
import { hrefOf } from '../data/places.ts'
import { below } from '../data/root.ts'
import { useSession } from '../frame/login.tsx'
import { Button } from '../parts/button.tsx'
import { CheckField, NumberField, numberOf, SelectField, TextField, useForm } from '../parts/fields.tsx'
import { Change, ChangeButton, DialogContext, Permitted, useRefusal } from './change.tsx'

interface OfTopic {
  readonly topic: string
}

export function CreateTopicButton(): VNode {
  return (
    <Permitted route="/api/topic/create">
      <div class="row">
        <TryName />
        <ChangeButton route="/api/topic/create" look="primary" icon="plus" dialog={<CreateTopic />}>
          Create topic
        </ChangeButton>
      </div>
    </Permitted>
  )
}

/** A user who may not create any topic may still have an ACL for some names. Brokers tell that only for a given name. */
function TryName(): VNode | null {
  const { show } = useContext(DialogContext)
  const { isReadOnly } = useSession()
  if (useRefusal('/api/topic/create') === undefined || isReadOnly) return null
  return (
    <Button look="plain" onClick={() => show(<CreateTopic />)}>
      Allowed for some names? Try one…
    </Button>
  )
}

function CreateTopic(): VNode {
  const [form, bind] = useForm({ topic: '', partitions: '', copies: '', retention: '', isCompacted: false })
  const [topic, retention] = [form.topic.trim(), form.retention.trim()]
  const settings = {
    ...(retention === '' ? {} : { 'retention.ms': retention }),
    ...(form.isCompacted ? { 'cleanup.policy': 'compact' } : {}),
  }
  const request = { topic, partitions: numberOf(form.partitions), replicationFactor: numberOf(form.copies), settings }
  return (
    <Change
      title="Create a topic"
      verb="Create topic"
      route="/api/topic/create"
      request={topic === '' ? 'Give the topic a name.' : request}
      afterwards={() => navigate(hrefOf('topics', topic))}
    >
      <TextField label="Name" {...bind('topic')} />
      <div class="fields">
        <NumberField
          label="Partitions"
          min={1}
          placeholder="default"
          hint="Up to this many consumers can share the work."
          {...bind('partitions')}
        />
        <NumberField label="Replicas" min={1} placeholder="default" hint="The replication factor." {...bind('copies')} />
        <TextField label="Keep records for" placeholder="default" hint="Such as 12h or 7d." {...bind('retention')} />
      </div>
      <CheckField label="Keep only the last record of each key (compaction)" {...bind('isCompacted')} />
    </Change>
  )
}

export function EmptyTopic({ topic }: OfTopic): VNode {
  return <Change title={`Empty ${topic}`} verb="Delete all records" isDestructive route="/api/topic/delete-records" request={{ topic }} />
}

export function DeleteTopic({ topic }: OfTopic): VNode {
  const afterwards = (): void => navigate(below('/topics'))
  return (
    <Change
      title={`Delete ${topic}`}
      verb="Delete topic"
      isDestructive
      route="/api/topic/delete"
      request={{ topic }}
      afterwards={afterwards}
    />
  )
}

export function AddPartitions({ topic, present }: OfTopic & { readonly present: number }): VNode {
  const [{ total }, bind] = useForm({ total: String(present + 1) })
  const request = total === '' ? 'Enter the number of partitions.' : { topic, partitions: Number(total) }
  return (
    <Change title={`Add partitions to ${topic}`} verb="Add partitions" route="/api/topic/alter" request={request}>
      <NumberField label="Partitions in all" min={present + 1} hint={`It has ${present} now.`} {...bind('total')} />
    </Change>
  )
}

export function ElectLeaders({ topic }: OfTopic): VNode {
  return <Change title={`Restore the leaders of ${topic}`} verb="Move leaders" route="/api/partition/elect" request={{ topic }} />
}

export function MoveCopies({
  topic,
  partition,
  brokers,
}: OfTopic & { readonly partition: PartitionState; readonly brokers: readonly number[] }): VNode {
  const present = partition.replicas.map(({ nodeId }) => nodeId)
  const [{ chosen, leader }, bind] = useForm({ chosen: present, leader: String(partition.leaderId ?? present[0]) })
  const first = chosen.includes(Number(leader)) ? Number(leader) : chosen[0]
  const replicas = first === undefined ? [] : [first, ...chosen.filter(id => id !== first)]
  const request = replicas.length === 0 ? 'Choose at least one broker.' : { topic, partition: partition.partition, replicas }
  const choose = (id: number, isChosen: boolean): void =>
    bind('chosen').onChange(isChosen ? [...chosen, id] : chosen.filter(each => each !== id))
  return (
    <Change title={`Move partition ${partition.partition} of ${topic}`} verb="Move" route="/api/partition/reassign" request={request}>
      <fieldset class="row">
        <legend>Brokers that keep a replica</legend>
        {[...new Set([...brokers, ...present])]
          .sort((a, b) => a - b)
          .map(id => (
            <CheckField key={id} label={`Broker ${id}`} value={chosen.includes(id)} onChange={isChosen => choose(id, isChosen)} />
          ))}
      </fieldset>
      <SelectField label="Leader" choices={chosen.map(id => [String(id), `Broker ${id}`])} {...bind('leader')} value={String(first)} />
    </Change>
  )
}

export function ChangeSetting({ topic, setting }: OfTopic & { readonly setting: Setting }): VNode {
  const { name, words, defaultWords, isChanged } = setting
  const [{ value, isDefault }, bind] = useForm({ value: setting.value ?? '', isDefault: false })
  const example = name.endsWith('.ms')
    ? ' Durations such as 12h or 7d work too.'
    : name.endsWith('.bytes')
      ? ' Sizes such as 10GB work too.'
      : ''
  const isSame = !isDefault && value === (setting.value ?? '')
  const request = isSame ? 'Enter another value.' : { topic, settings: { [name]: isDefault ? null : value.trim() } }
  return (
    <Change title={`Change a setting of ${topic}`} verb="Change setting" route="/api/config/set" request={request}>
      {!isDefault && <TextField label={name} hint={`Now: ${words}.${example}`} {...bind('value')} />}
      {isChanged && <CheckField label={`Use the default${defaultWords === null ? '' : `: ${defaultWords}`}`} {...bind('isDefault')} />}
    </Change>
  )
}
