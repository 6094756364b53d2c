export { VERSION } from '../../env/version.ts'
