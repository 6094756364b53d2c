// Counts orders in Redis. If a response is lost, ioredis sends the command again, and the program sees no error.
import { Redis } from 'ioredis'
import { eachOrder, isRepaired } from './shop.mjs'

const redis = new Redis(String(process.env['REDIS_URL'])).on('error', error => console.error(error.message))

// Advice: make each write safe to repeat. Give it a key made of the record's id,
// Advice: or store the record's offset in the same atomic step and skip the offsets that are already processed
const COUNT_ONCE = `
  if tonumber(ARGV[2]) > tonumber(redis.call('HGET', KEYS[2], ARGV[1]) or -1) then
    redis.call('HSET', KEYS[2], ARGV[1], ARGV[2])
    redis.call('INCR', KEYS[1])
  end`

await eachOrder(async ({ partition, message }) => {
  if (isRepaired) await redis.eval(COUNT_ONCE, 2, 'orders', 'offsets', partition, message.offset)
  else await redis.incr('orders')
})
