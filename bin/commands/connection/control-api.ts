// `ottla node …` for a cluster with a control API, such as that of `ottla run`. Its nodes share one process.
import { request } from 'node:http'
import type { Action, ControlNode } from '../../../src/products/local-cluster/control.ts'
import { UsageError } from '../terminal/failure.ts'

interface ApiNode {
  readonly id: number
  readonly state: string
  readonly bootstrapServers: string
}

export async function askControl(url: string, { action, nodes }: { action: Action; nodes: readonly number[] }): Promise<ControlNode[]> {
  const base = /^\d+$/.test(url) ? `http://127.0.0.1:${url}` : /^\w+:\/\//.test(url) ? url : `http://${url}`
  if (!URL.canParse(base) || !base.startsWith('http:')) throw new UsageError(`--control is '${url}': expected http://HOST:PORT`)
  const found =
    action === 'list'
      ? (await call<{ nodes: ApiNode[] }>('GET', new URL('/status', base))).nodes
      : await Promise.all(nodes.map(id => call<ApiNode>('POST', new URL(`/nodes/${id}/${action === 'start' ? 'restart' : action}`, base))))
  return found.map(({ id, state, bootstrapServers }) => ({ id, state, pid: null, port: Number(bootstrapServers.split(':').at(-1)) }))
}

async function call<T>(method: string, url: URL): Promise<T> {
  const { isDone, answer } = await new Promise<{ isDone: boolean; answer: T & { error?: string } }>((resolve, reject) => {
    const asked = request(url, { method }, response =>
      response
        .toArray()
        .then(chunks => resolve({ isDone: response.statusCode === 200, answer: JSON.parse(String(Buffer.concat(chunks))) }))
        .catch(reject),
    )
    asked.on('error', reject).end()
  }).catch(cause => Promise.reject(new Error(`no control API responds at ${url.origin}: ${cause.message}`, { cause })))
  if (!isDone) throw new Error(answer.error)
  return answer
}
