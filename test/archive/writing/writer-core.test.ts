// Conversations with the core of the writer. A line is "SECONDS EVENT"; the core is that of broker 2, with an interval of 10 s.
import type { Claim } from '../../../src/archive/format/claims.ts'
import type { Note } from '../../../src/archive/format/notes.ts'
import { isFailing, newWriter, step, type WriterEffect, type WriterEvent } from '../../../src/archive/writing/writer-core.ts'
import { testConversations } from '../../conversations.ts'

const seconds = (ms: number) => `${ms / 1000}`

function textOf(effect: WriterEffect): string {
  switch (effect.type) {
    case 'setTimer':
      return `wait until ${seconds(effect.at)}`
    case 'answer':
      return `answer ${effect.ids.join(', ')}`
    case 'round':
      return `round ${effect.round.number} of claim ${effect.round.epoch}${effect.waitsForExactCut ? '' : ', also at an inexact cut'}`
    case 'confirm':
      return effect.note === undefined ? 'confirm without a note' : `store note ${effect.note.sequence}`
    case 'announce':
      return `announce note ${effect.newest.sequence}, whole at ${seconds(effect.wholeAtMs)}`
    default:
      return effect.type
  }
}

testConversations(new URL('scenarios/', import.meta.url), () => {
  const writer = newWriter({ nodeId: 2, intervalMs: 10_000, retentionMs: 86_400_000 }, 0)
  let newest = { sequence: -1, isConsistent: true, lastConsistent: null } as Note

  function eventOf(text: string, timeMs: number): WriterEvent {
    const [type = '', ...words] = text.split(' ')
    const numbers = (name: string) => new RegExp(`${name}=(\\S+)`).exec(text)?.[1]?.split(',').map(Number) ?? []
    switch (type) {
      case 'polled':
        return { type, order: numbers('order'), failingIds: numbers('failing'), hasLease: !text.includes('without a lease') }
      case 'claimed':
        return { type, claim: { epoch: Number(words[0]), writerId: 'w' } as Claim }
      case 'hurry':
        return { type, id: Number(words[0]), reason: words[1] as 'stop' | 'segment' }
      case 'copied': {
        const isWhole = !text.includes('behind')
        const [sequence] = numbers('note')
        const lastConsistent = newest.isConsistent ? newest : newest.lastConsistent
        if (sequence !== undefined) newest = { sequence, timeMs, isConsistent: isWhole, lastConsistent } as Note
        const cut = {
          round: { epoch: 0, writerId: 'w', number: 0 },
          brokerIds: [],
          timeMs,
          isWhole,
          lackingCount: numbers('lacking')[0] ?? 0,
        }
        return { type, cut, note: sequence === undefined ? undefined : newest }
      }
      case 'confirmed':
        return { type, newest }
      default:
        return { type } as WriterEvent
    }
  }

  return {
    say(line) {
      const [, time, text] = /^(\S+) (.*)$/.exec(line)!
      const now = Number(time) * 1000
      if (text === 'is it failing?') return [isFailing(writer, now) ? 'yes' : 'no']
      return step(writer, eventOf(text!, now), now).map(textOf)
    },
  }
})
