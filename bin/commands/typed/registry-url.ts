// The value of --schema-registry where it names a registry to ask.
import { UsageError } from '../terminal/failure.ts'

/** The message does not show the text, because it may have a password. */
export function registryUrl(text: string | undefined): URL | undefined {
  if (text === undefined) return undefined
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text)
  throw new UsageError('--schema-registry: expected a URL such as http://localhost:8081 or https://NAME:SECRET@registry.example')
}
