import { VERSION } from '../../src/index/command-line/version.ts'

/** Returns the release and the build, such as `0.3.0+1a2b3c4`. */
export function version(): string {
  return VERSION
}
