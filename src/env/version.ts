// The version of this program. The build replaces this module (build/version.ts); the values here are those of code that runs from its
// sources.

/** The version in package.json, such as `0.3.0`. */
export const RELEASE: string = '0.0.0'

/** The release and the build, such as `0.3.0+1a2b3c4`. */
export const VERSION: string = '0.0.0+sources'
