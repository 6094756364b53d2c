// Serves the browser program. Every page is the same HTML without data, and its script draws the page that the address names.
import { gzipSync } from 'node:zlib'
import type { HttpAnswer, HttpRequest } from '../../../../env/http.ts'
import { hashOf } from '../../../../util/hmac.ts'
import { plainText } from '../../../../util/quote.ts'
import { Refusal } from '../../../http/json-call.ts'
import { failureOf, statusOf } from '../../../operations/failure.ts'
import type { BrowserFiles } from '../../browser-files.ts'
import { type Address, type CallRoute, textOfPage, writeByForm } from './without-script.ts'

const PAGE =
  /^\/(?:transactions|access|break|(?:groups|failed|schemas)(?:\/[^/]+)?|topics(?:\/[^/]+(?:\/(?:partitions|groups|settings|\d+\/\d+))?)?)?\/?$/
const MOST_DEPTH = 16

export class Pages {
  readonly #load: () => BrowserFiles
  readonly #packed = new Map<string, { readonly tag: string; readonly bytes: Buffer }>()

  constructor(load: () => BrowserFiles) {
    this.#load = load
  }

  async answer(request: HttpRequest, address: Address, ask: CallRoute): Promise<HttpAnswer> {
    const { method, headers } = request
    if (method === 'POST' && /^\/topics\/[^/]+$/.test(address.path)) return writeByForm(request, address, ask)
    if (method !== 'GET' && method !== 'HEAD') throw new Refusal(405, `${plainText(method)} is not served here.`, { allow: 'GET, HEAD' })
    const { assets } = this.#load()
    if (Object.hasOwn(assets, address.path)) return this.#asset(request, address.path, assets[address.path]!)
    if (!PAGE.test(address.path)) return this.#page(address, 404, `There is no page ${plainText(address.path)}.`)
    // A browser gets the page at once. Only the clients that will not run its script wait for the cluster.
    if (headers['sec-fetch-dest'] !== undefined || headers['upgrade-insecure-requests'] !== undefined) return this.#page(address, 200, '')
    try {
      return this.#page(address, 200, await textOfPage(address, ask))
    } catch (error) {
      const { kind, error: reason } = failureOf(error)
      // The page itself is there: it has the form for the login, and waits for a cluster that is away.
      return this.#page(address, kind === 'login' || kind === 'unreachable' ? 200 : statusOf(error), reason)
    }
  }

  #page({ path }: Address, status: number, text: string): HttpAnswer {
    const escaped = text.replace(/[&<>"']/g, character => `&#${character.charCodeAt(0)};`)
    // The addresses of its files are relative, because a proxy may serve the console below a path.
    const root = '../'.repeat(Math.min(MOST_DEPTH, Math.max(0, path.split('/').length - 2))) || './'
    const page = this.#load().page.replaceAll('"./', `"${root}`)
    const body = text === '' ? page : page.replace('</body>', end => `<noscript><pre>\n${escaped}\n</pre></noscript>\n${end}`)
    return { status, headers: { 'content-type': 'text/html; charset=utf-8' }, body }
  }

  #asset({ headers: asked }: HttpRequest, path: string, { type, body }: BrowserFiles['assets'][string]): HttpAnswer {
    const packed = this.#packed.get(path) ?? {
      tag: `W/"${hashOf('sha256', Buffer.from(body)).toString('base64url')}"`,
      bytes: gzipSync(body),
    }
    this.#packed.set(path, packed)
    const headers = { 'content-type': `${type}; charset=utf-8`, 'cache-control': 'no-cache', etag: packed.tag, vary: 'accept-encoding' }
    if (asked['if-none-match'] === packed.tag) return { status: 304, headers, body: '' }
    if (!/\bgzip\b/.test(String(asked['accept-encoding']))) return { status: 200, headers, body }
    return { status: 200, headers: { ...headers, 'content-encoding': 'gzip' }, body: '', stream: [packed.bytes] }
  }
}
