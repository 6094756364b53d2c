// Writing records: a new one, one again, and failed ones back to where they came from.
import type { VNode } from 'preact'
import type { Bytes, RequestOf, ShownBytes, ShownRecord } from '../../http/contract.ts'
import type { Request } from '../data/api.ts'
import { CheckField, NumberField, numberOf, TextField, useForm } from '../parts/fields.tsx'
import { headersOf, hexAsBase64 } from '../text/typed.ts'
import { Change, ChangeButton, Permitted } from './change.tsx'

const HEADERS_HINT = 'One per line, as name=value.'
const TOMBSTONE = 'No value (a tombstone): a compacted topic then deletes the key'

export function WriteRecord({ topic }: { readonly topic: string }): VNode {
  const [{ key, value, headers, partition, isTombstone, withSchema }, bind] = useForm({
    key: '',
    value: '',
    headers: '',
    partition: '',
    isTombstone: false,
    withSchema: true,
  })
  const record = { key: key || undefined, value: isTombstone ? null : value, headers: headersOf(headers) }
  const request =
    key === '' && value === '' && !isTombstone
      ? 'Enter a key or a value.'
      : { topic, partition: numberOf(partition), withSchema, ...record }
  return (
    <Change title={`Write a record to ${topic}`} verb="Write record" route="/api/produce" request={request}>
      <div class="fields">
        <TextField label="Key" placeholder="none" hint="Records with the same key stay in order." {...bind('key')} />
        <NumberField label="Partition" min={0} placeholder="chosen by the key" {...bind('partition')} />
      </div>
      {!isTombstone && <TextField label="Value" rows={5} {...bind('value')} />}
      <CheckField label="If the topic has a schema, take the text as JSON and write it with that schema" {...bind('withSchema')} />
      <CheckField label={TOMBSTONE} {...bind('isTombstone')} />
      <TextField label="Headers" rows={2} hint={HEADERS_HINT} {...bind('headers')} />
    </Change>
  )
}

interface SendAgainProps {
  readonly topic: string
  readonly record: ShownRecord
  /** Fields are hidden, so the texts on the page are not those of the record. */
  readonly hasHiddenFields: boolean
}

/** Sends only the parts that were edited. The others keep their bytes. */
export function SendAgain({ topic, record, hasHiddenFields }: SendAgainProps): VNode {
  const headerLines = record.headers.map(({ name, value }) => (value.format === 'null' ? name : `${name}=${value.text}`))
  const original = {
    key: record.key.text,
    value: record.value.text.replaceAll('\r\n', '\n'),
    headers: headerLines.join('\n'),
    toTopic: topic,
  }
  const [form, bind] = useForm(original)
  const isEditable = ({ isCut, format }: ShownBytes): boolean => !hasHiddenFields && !isCut && format !== 'number'
  // A field of one line drops line ends, and one of several lines makes each a line feed.
  const isKeyEditable = isEditable(record.key) && !/[\r\n]/.test(record.key.text)
  const hasReturns = record.value.text.includes('\r')
  const isValueEditable = isEditable(record.value) && !(hasReturns && /\r(?!\n)|(?<!\r)\n/.test(record.value.text))
  // Headers are sent as a whole, so each must survive its way through a line of text.
  const areHeadersEditable = record.headers.every(
    ({ name, value }, i) =>
      isEditable(value) &&
      value.format !== 'hex' &&
      value.schema === undefined &&
      !/=|^\s|\s$|^$/.test(name) &&
      !/[\r\n]/.test(headerLines[i]!),
  )
  const edited = (part: 'key' | 'value'): Bytes | undefined =>
    form[part] === original[part] ? undefined : bytesOf(hasReturns ? form[part].replaceAll('\n', '\r\n') : form[part], record[part])
  const badHex = (['key', 'value'] as const).find(part => form[part] !== original[part] && edited(part) === undefined)
  const request = {
    topic,
    partition: record.partition,
    offset: record.offset,
    key: edited('key'),
    value: edited('value'),
    headers: form.headers === original.headers ? undefined : headersOf(form.headers),
    toTopic: form.toTopic === topic ? undefined : form.toTopic.trim(),
  }
  const kept = [!isKeyEditable && 'key', !isValueEditable && 'value', !areHeadersEditable && 'headers'].filter(Boolean)
  return (
    <Change
      title="Send the record again"
      verb="Send"
      route="/api/record/resend"
      request={badHex ? `The ${badHex} must be pairs of hex digits.` : request}
    >
      <div class="fields">
        <TextField label="To topic" {...bind('toTopic')} />
        {isKeyEditable && <TextField label="Key" hint={formatHint(record.key)} {...bind('key')} />}
      </div>
      {isValueEditable && <TextField label="Value" rows={6} hint={formatHint(record.value)} {...bind('value')} />}
      {areHeadersEditable && <TextField label="Headers" rows={2} hint={HEADERS_HINT} {...bind('headers')} />}
      {kept.length > 0 && <p class="quiet small">Sent unchanged, because this form cannot show all of their bytes: {kept.join(', ')}.</p>}
    </Change>
  )
}

/** Undefined: the text should be hex, and is not. */
function bytesOf(text: string, { format }: ShownBytes): Bytes | undefined {
  if (format !== 'hex') return text
  const base64 = hexAsBase64(text)
  return base64 === undefined ? undefined : { base64 }
}

function formatHint({ format, schema }: ShownBytes): string | undefined {
  if (format === 'hex') return 'Bytes, as hex digits.'
  return schema === undefined ? undefined : `JSON. It is written with the schema ${schema.name}.`
}

interface SendBackProps {
  readonly selection: Request<Omit<RequestOf<'sendBack'>, 'max' | 'rate' | 'overwrite'>>
}

export function SendBackButton({ selection }: SendBackProps): VNode {
  return (
    <Permitted route="/api/redrive" topic={selection.topic}>
      <ChangeButton route="/api/redrive" dialog={<SendBack selection={selection} />}>
        Send back…
      </ChangeButton>
    </Permitted>
  )
}

export function SendBack({ selection }: SendBackProps): VNode {
  const [{ max, rate, overwrite }, bind] = useForm({ max: '', rate: '', overwrite: false })
  return (
    <Change
      title="Send failed records back"
      verb="Send back"
      route="/api/redrive"
      request={{ ...selection, max: numberOf(max), rate: numberOf(rate), overwrite: overwrite || undefined }}
    >
      {selection.records === undefined && (
        <div class="fields">
          <NumberField label="At most" min={1} placeholder="all" hint="Try a few first, if you are not sure of the fix." {...bind('max')} />
          <NumberField label="Records a second" min={1} placeholder="no limit" {...bind('rate')} />
        </div>
      )}
      <CheckField label="Also send records that overwrite newer ones in a compacted topic" {...bind('overwrite')} />
    </Change>
  )
}
