// For the command line: reads dates, times, positions, durations and sizes, and says what a setting with one of them means.
export { retentionWarning } from '../../console/settings/retention.ts'
export { withWords } from '../../console/settings/words.ts'
export { durationMs, plainValue, sizeBytes } from '../../console/written-quantity.ts'
export { type Position, parseTime, positionOf } from '../../console/written-time.ts'
