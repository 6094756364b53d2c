// Every command loads this file: the version, and functions that show control characters instead of sending them to a terminal.
export { VERSION } from '../../env/version.ts'
export { isPropertyName, shownValue, withoutSecrets } from '../../util/input/secrets.ts'
export { shellWord, visible, visibleBytes, visibleLines } from '../../util/quote.ts'
