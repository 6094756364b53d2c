// For the command line: reads the JAAS files of Java's programs.
export { type JaasSection, parseJaasFile } from '../../security/sasl/jaas.ts'
export { decodeText } from '../../util/saved-text.ts'
