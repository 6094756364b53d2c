// The rules that all kinds of groups have in common. Each file has the same conversation with several kinds.
import type { KindName } from '../../../../src/coordinators/group/assigned/kinds.ts'
import { testConversations } from '../../../conversations.ts'
import { KindConversation } from './conversation.ts'

testConversations(new URL('./scenarios/', import.meta.url), line => new KindConversation(line.split(' ')[1] as KindName), {
  beginsAt: /^kind /,
})
