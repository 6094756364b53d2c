// The image confluentinc/cp-kafka names key stores, and files with their passwords, by their names in one folder.
import { join } from 'node:path'

/** Returns the trimmed text of the file that a variable names, or throws an error with the variable's name. */
export type ReadText = (file: { readonly name: string; readonly path: string }) => string

interface Variable {
  readonly name: string
  readonly value: string
}

const FOLDER = '/etc/kafka/secrets'
const FILES: readonly (readonly [variable: string, key: string])[] = [
  ['ssl.keystore.filename', 'ssl.keystore.location'],
  ['ssl.truststore.filename', 'ssl.truststore.location'],
]
const PASSWORDS: readonly (readonly [variable: string, key: string])[] = [
  ['ssl.keystore.credentials', 'ssl.keystore.password'],
  ['ssl.key.credentials', 'ssl.key.password'],
  ['ssl.truststore.credentials', 'ssl.truststore.password'],
]

/** Keys of the variables that `withStores` reads. */
export const STORE_VARIABLES: readonly string[] = [...FILES, ...PASSWORDS].map(([variable]) => variable)

/**
 * Adds the settings that follow from the variables of the image.
 * @param names  gets the variable of each setting, for error messages
 * @param given  all variables by key
 */
export function withStores(
  config: Record<string, string>,
  names: Map<string, string>,
  given: ReadonlyMap<string, Variable>,
  readText: ReadText,
): void {
  for (const [variable, key] of [...FILES, ...PASSWORDS]) {
    const file = given.get(variable)
    if (file === undefined || config[key] !== undefined) continue
    const path = join(FOLDER, file.value)
    config[key] = variable.endsWith('filename') ? path : readText({ name: file.name, path })
    names.set(key, file.name)
  }
}
