import type { VNode } from 'preact'
import { Transactions } from '../cluster/transactions.tsx'
import { OFTEN_MS, useRead } from '../data/live.ts'
import { Page, Part } from '../parts/page.tsx'
import { PagedRows, usePageRequest } from '../parts/paging.tsx'
import { Empty } from '../parts/status.tsx'

const ABOUT = 'A transaction writes several records as one. While it is open, consumers with read_committed wait at its first record.'

const NONE = (
  <Empty title="No transaction is open.">
    Most transactions last only milliseconds. One that stays open is listed here, with the records that it holds back.
  </Empty>
)

export function TransactionsPage(): VNode {
  const read = useRead('/api/transaction/list', usePageRequest(), OFTEN_MS)
  return (
    <Page title="Transactions" about={ABOUT}>
      <div class="stack">
        <Part read={read} needs={['transactions']}>
          {({ rows, total, builtAt }) => (
            <PagedRows total={total} noun="transaction" empty={NONE}>
              <Transactions transactions={rows} builtAt={builtAt} />
            </PagedRows>
          )}
        </Part>
      </div>
    </Page>
  )
}
