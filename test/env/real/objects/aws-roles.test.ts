// Roles through the real package of AWS. It reaches only a server of the test on 127.0.0.1, which plays STS and the agent of a container.
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readCredentials } from '../../../../src/env/real/objects/aws-credentials.ts'
import { slowTest } from '../../../series.ts'

const ROLE = 'arn:aws:iam::123456789012:role/backup'
const FIELDS = { AccessKeyId: 'role-id', SecretAccessKey: 'role-secret', Expiration: '2100-01-01T00:00:00Z' }
const FOUND = { accessKeyId: 'role-id', sessionToken: 'role-token', expiresAt: Date.UTC(2100, 0), isFetched: true }

/** Replaces all variables of AWS, because the package reads those of the process. @returns the requests to the server */
async function playAws(variablesOf: (url: string, tokenFile: string) => Record<string, string>, config = ''): Promise<string[]> {
  const requests: string[] = []
  const server = createServer(async (request, response) => {
    const body = await text(request)
    requests.push(`${request.headers.authorization} ${body}`)
    const action = new URLSearchParams(body).get('Action')
    if (request.url === '/away') return void response.writeHead(403).end('{}')
    if (action === null) return void response.end(JSON.stringify({ ...FIELDS, Token: 'role-token' }))
    const fields = Object.entries({ ...FIELDS, SessionToken: 'role-token' }).map(([name, value]) => `<${name}>${value}</${name}>`)
    response.end(`<${action}Response><${action}Result><Credentials>${fields.join('')}</Credentials></${action}Result></${action}Response>`)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const folder = mkdtempSync(join(tmpdir(), 'ottla-role-'))
  writeFileSync(join(folder, 'token'), 'pod-token')
  writeFileSync(join(folder, 'config'), config)
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, undefined)
  const files = { AWS_CONFIG_FILE: join(folder, 'config'), AWS_SHARED_CREDENTIALS_FILE: join(folder, 'none') }
  const variables = { ...files, AWS_EC2_METADATA_DISABLED: 'true', AWS_ENDPOINT_URL: url, ...variablesOf(url, join(folder, 'token')) }
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    server.close().closeAllConnections()
    rmSync(folder, { recursive: true })
  })
  return requests
}

test('a pod gets its role for the token of its service account', async () => {
  const requests = await playAws((_url, tokenFile) => ({ AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_ROLE_ARN: ROLE }))
  expect(await readCredentials(process.env)).toMatchObject(FOUND)
  expect(requests).toEqual([expect.stringContaining('WebIdentityToken=pod-token')])
})

test('a container gets its role from its agent', async () => {
  const requests = await playAws((url, file) => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: url, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file }))
  expect(await readCredentials(process.env)).toMatchObject(FOUND)
  expect(requests).toEqual(['pod-token '])
})

test('a profile assumes its role with the keys of another one', async () => {
  const config = `[default]\nrole_arn = ${ROLE}\nsource_profile = keys\n[profile keys]\naws_access_key_id = own\naws_secret_access_key = secret`
  const requests = await playAws(() => ({}), config)
  expect(await readCredentials(process.env)).toMatchObject(FOUND)
  expect(requests).toEqual([expect.stringMatching(/Credential=own\/.*Action=AssumeRole&/)])
})

slowTest('a role that is refused is named', async () => {
  await playAws(url => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/away` }))
  await expect(readCredentials(process.env)).rejects.toThrow('the container role gave no credentials')
})
