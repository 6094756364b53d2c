// The version of this program. The build replaces this module by the version in package.json and the build's own name (build/version.ts).
// The values here are those of code that runs from its sources; a test compares them with package.json.

/** The version in package.json. */
export const RELEASE: string = '0.7.0'

/** The release and the build, such as `0.7.0+1a2b3c4`. */
export const VERSION: string = `${RELEASE}+sources`
