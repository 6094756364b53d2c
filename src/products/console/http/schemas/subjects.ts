// The routes about the subjects of the schema registry.
import { plainText } from '../../../../util/quote.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import { type StoredSchema, subjectPath } from '../../../operations/records/schemas.ts'
import type { Plan } from '../changes/change.ts'
import type { Context } from '../context.ts'
import type { Compatibility, Page, PageRequest, RequestOf, SchemaType, SubjectDetails, SubjectRow } from '../contract.ts'
import { pageOf } from '../reads/page.ts'

const MOST_VERSIONS = 50
/** Requests to the registry at the same time. */
const AT_ONCE = 10

export async function listSubjects(context: Context, request: PageRequest): Promise<Page<SubjectRow>> {
  const { schemas } = context.client
  const [subjects, topics] = await Promise.all([schemas.ask<string[]>('/subjects'), topicNames(context)])
  const { rows, total } = pageOf(subjects.sort(), request, subject => subject)
  const latest = await inBatches(rows, subject =>
    schemas.ask<StoredSchema>(`${subjectPath(subject)}/versions/latest`).catch(unless('not-found')),
  )
  return { rows: rows.flatMap((subject, i) => (latest[i] === undefined ? [] : [subjectRow(subject, latest[i], topics)])), total }
}

export async function describeSubject(context: Context, { subject }: { readonly subject: string }): Promise<SubjectDetails> {
  const { schemas } = context.client
  const path = subjectPath(subject)
  const [numbers, topics, compatibility] = await Promise.all([
    schemas.ask<number[]>(`${path}/versions`),
    topicNames(context),
    levelOf(context, subject),
  ])
  const versions = await inBatches(numbers.slice(-MOST_VERSIONS), version => schemas.ask<StoredSchema>(`${path}/versions/${version}`))
  return {
    ...subjectRow(subject, versions.at(-1)!, topics),
    compatibility,
    versions: versions.map(({ version, id, schema, schemaType }) => ({ version, id, schema: laidOut(schema, schemaType) })),
  }
}

/** Compares with the versions that the subject's level of compatibility is about. */
export async function checkSchema(context: Context, request: RequestOf<'addSchema'>): Promise<Compatibility> {
  const { subject } = request
  const versions = (await levelOf(context, subject)).endsWith('TRANSITIVE') ? 'versions' : 'versions/latest'
  const answer = await context.client.schemas
    .ask<{ is_compatible: boolean; messages?: string[] }>(`/compatibility${subjectPath(subject)}/${versions}?verbose=true`, {
      body: bodyOf(request),
    })
    .catch(unless('not-found'))
  // The page shows the old schema and the level elsewhere.
  const reasons = (answer?.messages ?? []).filter(message => !/^\{(oldSchema|oldSchemaVersion|compatibility|validateFields):/.test(message))
  return { isCompatible: answer?.is_compatible ?? true, reasons }
}

export async function addSchema(context: Context, request: RequestOf<'addSchema'>): Promise<Plan> {
  const { schemas } = context.client
  const [path, subject, body] = [subjectPath(request.subject), plainText(request.subject), bodyOf(request)]
  const same = await schemas.ask<StoredSchema>(path, { body }).catch(unless('not-found'))
  if (same !== undefined)
    return { text: `Subject ${subject} has this schema already, as version ${same.version}.`, execute: async () => {} }
  const { isCompatible, reasons } = await checkSchema(context, request)
  // A registry gives the mistakes of the schema itself among the reasons.
  if (reasons[0]?.startsWith('Invalid schema')) throw new OperationError('invalid', reasons[0])
  if (!isCompatible) throw new OperationError('refused', [`The schema is not compatible with subject ${subject}.`, ...reasons].join(' '))
  const isNew = (await schemas.ask(`${path}/versions`).catch(unless('not-found'))) === undefined
  const beside =
    "The schema is written to the topic _schemas. If Confluent's registry serves that topic, use `ottla console --schema-registry URL`."
  return {
    text: isNew
      ? `Subject ${subject} is created with this schema.`
      : `Subject ${subject} gets this schema as a new version. It is compatible.`,
    warnings: context.setup.registry === undefined ? [beside] : [],
    execute: () => schemas.ask(`${path}/versions`, { body, writes: true }),
  }
}

const bodyOf = ({ type, schema, references = [] }: RequestOf<'addSchema'>): object => ({ schemaType: type, schema, references })

async function levelOf({ client: { schemas } }: Context, subject: string): Promise<string> {
  const ask = (path: string) => schemas.ask<{ compatibilityLevel?: string }>(path).catch(unless('not-found'))
  return (
    (await ask(`/config/${encodeURIComponent(subject)}`))?.compatibilityLevel ?? (await ask('/config'))?.compatibilityLevel ?? 'BACKWARD'
  )
}

async function topicNames({ client }: Context): Promise<ReadonlySet<string>> {
  return new Set((await client.states.latest()).topics.map(({ name }) => name))
}

/** Serializers name a subject `TOPIC-key`, `TOPIC-value` or `TOPIC-RECORD`. The name of a record has no hyphen. */
function subjectRow(subject: string, { schemaType = 'AVRO', version }: StoredSchema, topics: ReadonlySet<string>): SubjectRow {
  const topic = subject.slice(0, Math.max(0, subject.lastIndexOf('-')))
  return { subject, type: schemaType, latestVersion: version, topics: topics.has(topic) ? [topic] : [] }
}

/** Gives JSON a line for each field. A text whose numbers would change stays as it is. */
function laidOut(schema: string, type: SchemaType | undefined): string {
  try {
    return type === 'PROTOBUF' || /\d{16}/.test(schema) ? schema : JSON.stringify(JSON.parse(schema), null, 2)
  } catch {
    return schema
  }
}

async function inBatches<T, R>(items: readonly T[], ask: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += AT_ONCE) results.push(...(await Promise.all(items.slice(at, at + AT_ONCE).map(ask))))
  return results
}
