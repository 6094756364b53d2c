// For the command line: sizes, and the state of disk budgets in words.
export { causeText, FULL_CAUSES, holderText, lostText, nextText } from '../../limits/disk-budget-text.ts'
export { parsePartOfDisk, sizeText } from '../../limits/sizes.ts'
export type { ArchiveReport, DiskBudgetReport, LostRecords } from '../../metrics/node-report.ts'
