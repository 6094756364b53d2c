// Files of any disk, for code that can wait for each step. The hot paths use the callbacks of `DiskFile` themselves.
import { type DiskFile, EnvError } from './env.ts'

/** @param position  default: the end of the file */
export function writeFile(file: DiskFile, bytes: Buffer, position: number = file.size): Promise<void> {
  return new Promise((resolve, reject) => file.write([bytes], position, error => (error === undefined ? resolve() : reject(error))))
}

export function flushFile(file: DiskFile): Promise<void> {
  return new Promise((resolve, reject) => file.flush(error => (error === undefined ? resolve() : reject(error))))
}

/** Whether the error means that a file or a folder is not there. */
export function isMissing(error: unknown): boolean {
  return error instanceof EnvError && error.code === 'ENOENT'
}

/** Whether the error means a file where a folder was expected, or a folder where a file was expected. */
export function isOfOtherKind(error: unknown): boolean {
  return error instanceof EnvError && (error.code === 'ENOTDIR' || error.code === 'EISDIR')
}
