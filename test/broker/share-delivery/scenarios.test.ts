import { describe } from 'vitest'
import { testConversations } from '../../conversations.ts'
import { SharePartitionConversation } from './conversation.ts'

describe('a share partition', () => {
  testConversations(new URL('./scenarios/', import.meta.url), line => new SharePartitionConversation(line), {
    beginsAt: /^partition/,
    source: /KIP-\d+/,
  })
})
