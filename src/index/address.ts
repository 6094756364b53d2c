// Addresses for the command line.
export { formatAddress, parseBindAddress, parseServiceAddress, whyNoHostName } from '../util/address.ts'
