// For the command line: the end of its process.
export { exitProcess } from '../../env/real/storage/exit.ts'
