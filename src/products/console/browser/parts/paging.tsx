// Search and pages of a long list. Both are parameters of the address.
import type { VNode } from 'preact'
import type { PageRequest } from '../../http/contract.ts'
import { navigate, useParameter, withParameters } from '../data/address.ts'
import type { Request } from '../data/api.ts'
import { count } from '../text/amounts.ts'
import { Empty } from './status.tsx'

const ROWS_PER_PAGE = 100

/** @param parameter  the name of the page's number in the address, if a page has several lists */
export function usePageRequest(parameter = 'page'): Request<PageRequest> {
  const search = useParameter('search').trim()
  return { search: search || undefined, offset: (usePageNumber(parameter) - 1) * ROWS_PER_PAGE, limit: ROWS_PER_PAGE }
}

function usePageNumber(parameter: string): number {
  const text = useParameter(parameter)
  return /^[1-9]\d{0,6}$/.test(text) ? Number(text) : 1
}

export function SearchField({ label }: { readonly label: string }): VNode {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      spellcheck={false}
      value={useParameter('search')}
      onInput={({ currentTarget }) => navigate(withParameters({ search: currentTarget.value, page: '' }), 'replace')}
    />
  )
}

interface PagedProps {
  readonly total: number
  /** "topic", for the sentence that no row fits the search. */
  readonly noun: string
  readonly parameter?: string
  /** Stands in place of a list that is empty without a search. */
  readonly empty: VNode
  readonly children: VNode
}

/** One page of a list with the links to the others, or why the list is empty. */
export function PagedRows({ total, noun, parameter = 'page', empty, children }: PagedProps): VNode {
  const isSearched = useParameter('search').trim() !== ''
  if (total === 0) return isSearched ? <NoMatch noun={noun} /> : empty
  return (
    <>
      {children}
      <Pager total={total} parameter={parameter} />
    </>
  )
}

export function Pager({ total, parameter = 'page' }: { readonly total: number; readonly parameter?: string }): VNode | null {
  const page = usePageNumber(parameter)
  const last = Math.max(1, Math.ceil(total / ROWS_PER_PAGE))
  if (page === 1 && last === 1) return null
  const link = (title: string, to: number): VNode => (
    <a class="button" href={withParameters({ [parameter]: to === 1 ? '' : String(to) })} onClick={scrollToList}>
      {title}
    </a>
  )
  const range = `${count((page - 1) * ROWS_PER_PAGE + 1)} to ${count(Math.min(total, page * ROWS_PER_PAGE))} of ${count(total)}`
  return (
    <div class="row">
      <span class="quiet figure">{page > last ? `The list ends at page ${count(last)}.` : range}</span>
      <div class="row push">
        {page > 1 && link('Previous', Math.min(page - 1, last))}
        {page < last && link('Next', page + 1)}
      </div>
    </div>
  )
}

function scrollToList({ currentTarget }: Event): void {
  ;(currentTarget as Element).closest('section, main')?.scrollIntoView()
}

export function NoMatch({ noun }: { readonly noun: string }): VNode {
  return (
    <Empty title={`No ${noun} matches the search.`}>
      <a href={withParameters({ search: '', page: '' })}>Show all</a>
    </Empty>
  )
}
