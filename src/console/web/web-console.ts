// Pages that show a cluster in a browser. They use only the client library, so they show any Kafka cluster. The browser must be on this
// machine: there is no login, and whoever reaches the pages has the rights of the client.

import type { Clock } from '../../env/env.ts'
import { type HttpAnswer, type HttpRequest, whyForeign } from '../../env/http.ts'
import { plainText } from '../../util/quote.ts'
import { SCRIPT, STYLE } from './assets.ts'
import { type KafkaClient, PATIENCE_MS, type ShownCluster } from './cluster.ts'
import { groupPage } from './group-page.ts'
import { html } from './html.ts'
import { page } from './layout.ts'
import { overviewPage } from './overview-page.ts'
import { recordPage, topicPage, UserError } from './topic-page.ts'

// With the policy 'no-referrer', browsers would not name the page from which a form is sent, and it would be refused.
const HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'",
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
}

export class WebConsole {
  readonly #cluster: ShownCluster
  readonly #hosts: readonly string[]

  /**
   * @param kafka  closes the clients of the pages when it is closed
   * @param hosts  public names by which browsers may call the pages
   */
  constructor(clock: Clock, kafka: KafkaClient, hosts: readonly string[] = []) {
    this.#hosts = hosts
    this.#cluster = { clock, kafka, admin: kafka.admin({ timeoutMs: PATIENCE_MS }) }
  }

  readonly answer = async (request: HttpRequest): Promise<HttpAnswer> => {
    const stranger = whyForeign(request, this.#hosts)
    if (stranger !== undefined) return shown(403, problemPage(stranger))
    try {
      return await this.#route(request)
    } catch (error) {
      return shown(error instanceof UserError ? 400 : 502, problemPage((error as Error).message))
    }
  }

  async #route({ method, url, body }: HttpRequest): Promise<HttpAnswer> {
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    if (pathname === '/console.css') return answerWith(200, 'text/css', STYLE)
    if (pathname === '/console.js') return answerWith(200, 'text/javascript', SCRIPT)
    const [, kind, name, ...place] = pathname.split('/').map(decoded)
    if (method === 'POST' && kind === 'topics' && name !== undefined && place.length === 0)
      return this.#write(name, new URLSearchParams(body))
    if (method !== 'GET' && method !== 'HEAD') return shown(405, problemPage(`${plainText(method)} is not served here.`))
    if (kind === '') return shown(200, await overviewPage(this.#cluster))
    if (kind === 'groups' && name !== undefined && place.length === 0) return shown(200, await groupPage(this.#cluster, name))
    if (kind === 'topics' && name !== undefined && place.length === 0) {
      const field = (key: string) => searchParams.get(key) ?? ''
      return shown(200, await topicPage(this.#cluster, name, { partition: field('partition'), from: field('from'), text: field('text') }))
    }
    const [partition, offset] = place.map(Number)
    if (kind === 'topics' && name !== undefined && place.length === 2 && isWhole(partition) && isWhole(offset))
      return shown(200, await recordPage(this.#cluster, name, partition, offset))
    return shown(404, problemPage(`There is no page ${plainText(pathname)}.`))
  }

  async #write(topic: string, form: URLSearchParams): Promise<HttpAnswer> {
    const [key, partition] = [form.get('key') ?? '', form.get('partition') ?? '']
    // A form sends line breaks as two characters.
    const value = (form.get('value') ?? '').replaceAll('\r\n', '\n')
    const producer = this.#cluster.kafka.producer({ deliveryTimeoutMs: PATIENCE_MS })
    try {
      await producer.send({ topic, value, ...(key === '' ? {} : { key }), ...(partition === '' ? {} : { partition: Number(partition) }) })
    } finally {
      await producer.close()
    }
    return { status: 303, headers: { ...HEADERS, location: `/topics/${encodeURIComponent(topic)}` }, body: '' }
  }
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    throw new UserError(`The address contains ${plainText(part)}, which is no encoded text.`)
  }
}

function isWhole(value: number | undefined): value is number {
  return value !== undefined && Number.isSafeInteger(value) && value >= 0
}

function problemPage(sentence: string): string {
  return page('Problem', html`<h1>This did not work</h1><p>${sentence}</p>`)
}

function shown(status: number, body: string): HttpAnswer {
  return answerWith(status, 'text/html', body)
}

function answerWith(status: number, type: string, body: string): HttpAnswer {
  return { status, headers: { ...HEADERS, 'content-type': `${type}; charset=utf-8` }, body }
}
