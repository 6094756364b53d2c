// For the command line: reads dates and times.
export { parseTime } from '../../console/written-time.ts'
