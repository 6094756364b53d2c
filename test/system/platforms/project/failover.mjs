// Starts three processes as a user does, and kills the one that leads the topic.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { Kafka } from 'ottla'
import { exchange } from './exchange.mjs'

const ottla = words => ['node_modules/ottla/dist/bin/ottla.js', ...words.split(' '), '--data', 'cluster-data']
const cluster = spawn(process.execPath, ottla('start -n 3 --port 0 --json'), { stdio: ['ignore', 'pipe', 'inherit'] })
try {
  const [line] = await once(createInterface(cluster.stdout), 'line')
  const { bootstrap } = JSON.parse(line)
  await exchange(bootstrap, 1)
  const kafka = new Kafka({ bootstrapServers: bootstrap })
  const [{ partitions }] = await kafka.admin().describeTopics(['tour'])
  await kafka.close()
  execFileSync(process.execPath, ottla(`node kill ${partitions[0].leaderId}`))
  await exchange(bootstrap, 2)
} finally {
  cluster.kill()
}
