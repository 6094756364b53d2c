// One record whole, at the side of the list.
import type { VNode } from 'preact'
import { useMemo } from 'preact/hooks'
import type { RecordDetails, RequestOf, ShownBytes } from '../../../http/contract.ts'
import { ChangeButton } from '../../changes/change.tsx'
import { SendAgain, SendBackButton } from '../../changes/records.tsx'
import { navigate } from '../../data/address.ts'
import type { Request } from '../../data/api.ts'
import { SELDOM_MS, useRead } from '../../data/live.ts'
import { hrefOf } from '../../data/places.ts'
import { Button, CopyButton } from '../../parts/button.tsx'
import { Json } from '../../parts/json.tsx'
import { Modal } from '../../parts/modal.tsx'
import { Part } from '../../parts/page.tsx'
import { Badge, Facts, Notice, Time } from '../../parts/status.tsx'
import { count, size } from '../../text/amounts.ts'
import { withoutDirections } from '../../text/json.ts'
import { isJson } from './record-rows.tsx'

const FORMAT_WORDS: Readonly<Record<ShownBytes['format'], string>> = {
  null: 'none',
  text: 'text',
  json: 'JSON',
  avro: 'Avro',
  protobuf: 'Protobuf',
  'json-schema': 'JSON Schema',
  number: 'number',
  hex: 'bytes as hex',
}

export function RecordSheet({ request }: { readonly request: Request<RequestOf<'describeRecord'>> }): VNode {
  const { topic, partition, offset, hide = [] } = request
  const read = useRead('/api/record/describe', request, SELDOM_MS)
  const title = `Offset ${count(offset)} in partition ${partition}`
  const close = (): void => navigate(hrefOf('topics', topic) + location.search)
  return (
    <Modal label={title} look="sheet" onClose={close}>
      <div class="row">
        <h2>{title}</h2>
        <span class="push">
          <Button icon="close" onClick={close}>
            Close
          </Button>
        </span>
      </div>
      <Part read={read}>{details => <Whole details={details} hasHiddenFields={hide.length > 0} />}</Part>
    </Modal>
  )
}

function Whole({
  details: { topic, record, groups },
  hasHiddenFields,
}: {
  readonly details: RecordDetails
  readonly hasHiddenFields: boolean
}): VNode {
  const { partition, offset, timestamp, sizeBytes, key, value, headers, failure } = record
  return (
    <>
      <Facts facts={{ Topic: topic, Time: <Time at={timestamp} isFull />, Size: size(sizeBytes) }} />
      {failure !== undefined && (
        <Notice severity="warning">
          <div class="beside">
            <p>
              <strong>{failure.error}</strong> {failure.message}
            </p>
            <SendBackButton selection={{ topic, records: [{ partition, offset }] }} />
          </div>
        </Notice>
      )}
      <Bytes title="Key" bytes={key} none="It has no key." />
      <Bytes title="Value" bytes={value} none="It has no value. Such a tombstone makes a compacted topic delete the key." />
      <section class="stack tight">
        <h3>Headers</h3>
        {headers.length === 0 ? (
          <p class="quiet">It has no headers.</p>
        ) : (
          <dl class="pairs-list mono">
            {headers.map((header, index) => (
              <div key={index}>
                <dt>{header.name}</dt>
                <dd>
                  {header.value.format === 'null' ? <span class="quiet">no value</span> : withoutDirections(header.value.text)}
                  {header.value.isCut && '…'}
                </dd>
              </div>
            ))}
          </dl>
        )}
      </section>
      <section class="stack tight">
        <h3>Groups</h3>
        {groups.length === 0 && <p class="quiet">No group reads this partition, or none that you may see.</p>}
        <ul class="stack tight">
          {groups.map(({ groupId, hasRead }) => (
            <li key={groupId} class="row">
              <a href={hrefOf('groups', groupId)}>{groupId}</a>
              {hasRead ? <Badge severity="ok">has read it</Badge> : <span class="quiet">has not read it yet</span>}
            </li>
          ))}
        </ul>
      </section>
      <div class="row">
        <ChangeButton route="/api/record/resend" dialog={<SendAgain topic={topic} record={record} hasHiddenFields={hasHiddenFields} />}>
          Send again…
        </ChangeButton>
      </div>
    </>
  )
}

function Bytes({ title, bytes, none }: { readonly title: string; readonly bytes: ShownBytes; readonly none: string }): VNode {
  const { format, text, sizeBytes, isCut, schema, problem } = bytes
  const content = useMemo(
    () => (isJson(bytes) ? <Json text={withoutDirections(text)} layout="indented" /> : withoutDirections(text)),
    [format, text],
  )
  return (
    <section class="stack tight">
      <div class="row">
        <h3>{title}</h3>
        {format !== 'null' && (
          <>
            <span class="quiet small">{`${FORMAT_WORDS[format]} · ${size(sizeBytes)}${isCut ? ' · only the beginning is shown' : ''}`}</span>
            {schema !== undefined && <SchemaLink schema={schema} />}
            <span class="push">
              <CopyButton text={text} what={`the ${title.toLowerCase()}`} />
            </span>
          </>
        )}
      </div>
      {problem !== undefined && (
        <Notice severity="warning">
          <p>{problem}</p>
        </Notice>
      )}
      {format === 'null' ? <p class="quiet">{none}</p> : <pre class="bytes">{content}</pre>}
    </section>
  )
}

function SchemaLink({ schema: { id, name, subject, version } }: { readonly schema: NonNullable<ShownBytes['schema']> }): VNode {
  if (subject === null || version === null) return <span class="small">{`${name} (schema ${id})`}</span>
  const href = hrefOf('schemas', subject)
  return <a class="small" href={`${href}${href.includes('?') ? '&' : '?'}version=${version}`}>{`${name}, version ${version}`}</a>
}
