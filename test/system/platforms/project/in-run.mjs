import { exchange } from './exchange.mjs'

await exchange(process.env.KAFKA_BROKERS, 1)
