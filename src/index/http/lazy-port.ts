// For the command line: the port of the console, without the console.
export { LazyPort } from '../../env/real/http/port.ts'
