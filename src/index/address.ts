// Addresses for the command line.
export { formatAddress, isLoopback, parseBindAddress, parseServiceAddress, whyNoHostName } from '../util/address.ts'
