// For the command line: the check of ports, and the port of the console without the console.
export { checkPort } from '../../env/real/free-port.ts'
export { LazyPort } from '../../env/real/http/port.ts'
