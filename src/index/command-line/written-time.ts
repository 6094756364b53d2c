// For the command line: reads dates, times, positions, durations and sizes.
export { durationMs, plainValue, sizeBytes } from '../../console/written-quantity.ts'
export { type Position, parseTime, positionOf } from '../../console/written-time.ts'
