// For the command line: shows control characters instead of sending them to a terminal.
export { visible, visibleBytes, visibleLines } from '../../util/quote.ts'
