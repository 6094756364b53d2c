// Addresses for the command line.
export { formatAddress, isLoopback, parseBindAddress, parseServiceAddress, type ServiceAddress, whyNoHostName } from '../util/address.ts'
