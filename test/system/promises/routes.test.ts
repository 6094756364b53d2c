// The first promise, for scripts that use the control API or the console's JSON interface.
import { beforeAll, describe, expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { openApi } from '../../../src/products/http/openapi.ts'
import { choice, fields, flag, list, number, orNull, text, type Value, whole } from '../../../src/util/input/schema.ts'
import { releasedText, releasesWith } from './releases.ts'
import { brokenFacts, type Description, readInterfaces, routeFacts } from './routes.ts'

let today: Record<string, Description>
beforeAll(async () => {
  today = await readInterfaces(ROOT)
})

describe.each(['control', 'console'])('the routes of the %s', name => {
  test.each(releasesWith(`${name}-routes.txt.gz`))('take all requests of release %s, and answer with all its fields', release => {
    expect(brokenFacts(releasedText(release, `${name}-routes.txt.gz`).trimEnd().split('\n'), today[name]!)).toEqual([])
  })
})

describe('the comparison of routes', () => {
  interface Change {
    readonly path?: string
    readonly body?: Readonly<Record<string, Value | undefined>>
    readonly needs?: readonly string[]
    readonly answer?: Readonly<Record<string, Value | undefined>>
    readonly always?: readonly string[]
  }
  const present = (all: Readonly<Record<string, Value | undefined>>) => JSON.parse(JSON.stringify(all)) as Record<string, Value>

  function described({ path = '/kill', body, needs = ['node'], answer, always = ['state'] }: Change): Description {
    const route = {
      method: 'POST',
      path,
      summary: '',
      body: fields(present({ node: whole('', 1, 9), power: flag(), how: choice(['now', 'later']), ...body }), needs),
      answer: fields(
        present({ state: choice(['up', 'down']), leader: orNull(whole()), nodes: list(fields({ id: whole() })), ...answer }),
        always,
      ),
    } as const
    return openApi([route], { info: { title: '', version: '', description: '' }, failure: fields({ error: text() }) }) as Description
  }
  const broken = (change: Change) => brokenFacts(routeFacts(described({})), described(change))

  test.each<[string, Change]>([
    ['a new optional field', { body: { colour: text() } }],
    ['a field that is no longer needed', { needs: [] }],
    ['wider bounds', { body: { node: whole('', 0) } }],
    ['any number for a whole one', { body: { node: number() } }],
    ['a field that also takes null', { body: { power: orNull(flag()) } }],
    ['any text for a choice', { body: { how: text() } }],
    ['a new field in the answer', { answer: { lag: whole() }, always: ['state', 'lag'] }],
    ['a new word in the answer', { answer: { state: choice(['up', 'down', 'paused']) } }],
    ['an answer that is never null', { answer: { leader: whole() } }],
  ])('accepts %s', (_, change) => expect(broken(change)).toEqual([]))

  test.each<[string, Change, string]>([
    ['another path', { path: '/end' }, 'POST /kill: answers with application/json'],
    ['a field that is gone', { body: { power: undefined } }, 'POST /kill body.power: takes boolean'],
    ['a field that is needed now', { needs: ['node', 'power'] }, 'POST /kill body: needs at most node'],
    ['narrower bounds', { body: { node: whole('', 1, 3) } }, 'POST /kill body.node: takes integer from 1 to 9'],
    ['a word that is refused', { body: { how: choice(['now']) } }, 'POST /kill body.how: takes "later"'],
    ['an inner field that the answer lacks', { answer: { nodes: list(fields({})) } }, 'POST /kill answer.nodes[].id: is only integer'],
    ['a field that the answer may lack', { always: [] }, 'POST /kill answer: always has state'],
    ['another word in the answer', { answer: { state: choice(['up', 'dead']) } }, 'POST /kill answer.state: may be "down"'],
    ['another type in the answer', { answer: { leader: text() } }, 'POST /kill answer.leader: is only integer null'],
  ])('refuses %s', (_, change, fact) => expect(broken(change)).toContain(fact))
})
