// For the command line: says what a new setting means, and which records it gives up.
export { retentionWarning } from '../../console/settings/retention.ts'
export { withWords } from '../../console/settings/words.ts'
