// HTTP requests with a Host of the test's choice, which `fetch` does not send.
import { type IncomingHttpHeaders, request } from 'node:http'
import { text } from 'node:stream/consumers'

export interface PlainAnswer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

export function askAs(host: string, url: string, o: { method?: string; headers?: Record<string, string> } = {}): Promise<PlainAnswer> {
  return new Promise((resolve, reject) => {
    request(url, { method: o.method ?? 'GET', headers: { ...o.headers, host }, agent: false }, answer => {
      text(answer).then(body => resolve({ status: answer.statusCode!, headers: answer.headers, body }), reject)
    })
      .on('error', reject)
      .end()
  })
}
