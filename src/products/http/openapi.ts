// The description of an HTTP interface in the format OpenAPI 3.1, made from its table of routes.
import type { Value } from '../../util/input/schema.ts'

export interface DescribedRoute {
  readonly method: 'GET' | 'POST' | 'DELETE'
  /** Names in braces stand for any value. */
  readonly path: string
  readonly summary: string
  /** An object with a field for each parameter. */
  readonly query?: Value | undefined
  readonly body?: Value | undefined
  readonly answer: Value
  /** Default: application/json. */
  readonly answerType?: string | undefined
}

export interface DescribedInterface {
  readonly info: { readonly title: string; readonly version: string; readonly description: string }
  /** The body of every answer with another status than 200. */
  readonly failure: Value
  /** True: requests may carry a user and a password. */
  readonly hasLogins?: boolean
}

const LOGINS = { components: { securitySchemes: { user: { type: 'http', scheme: 'basic' } } }, security: [{ user: [] }, {}] }

export function openApi(routes: readonly DescribedRoute[], { info, failure, hasLogins }: DescribedInterface): object {
  const refused = {
    description: 'The request was refused. `error` says why, and what was expected',
    content: { 'application/json': { schema: failure } },
  }
  const paths: Record<string, Record<string, object>> = {}
  for (const { method, path, summary, query, body, answer, answerType = 'application/json' } of routes) {
    const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({ name, in: 'path', required: true, schema: { type: 'string' } }))
    const inQuery = Object.entries(query?.properties ?? {}).map(([name, schema]) => ({
      name,
      in: 'query',
      ...(query?.required?.includes(name) ? { required: true } : {}),
      schema,
    }))
    paths[path] = {
      ...paths[path],
      [method.toLowerCase()]: {
        operationId: `${method.toLowerCase()}${path.replace(/[/{}-]+(\w?)/g, (_, letter: string) => letter.toUpperCase())}`,
        summary,
        parameters: [...inPath, ...inQuery],
        ...(body === undefined
          ? {}
          : { requestBody: { required: body.required !== undefined, content: { 'application/json': { schema: body } } } }),
        responses: { '200': { description: 'Done', content: { [answerType]: { schema: answer } } }, default: refused },
      },
    }
  }
  return { openapi: '3.1.0', info, paths, ...(hasLogins === true ? LOGINS : {}) }
}
