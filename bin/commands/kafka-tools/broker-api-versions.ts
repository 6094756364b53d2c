// `ottla kafka-broker-api-versions`: lists the brokers, and the versions of each API that they support. Health checks call it.

import { apiVersionsOf } from '../../../src/index/command-line/api-versions.ts'
import { formatAddress } from '../../../src/util/address.ts'
import { withAdmin } from '../connection/connection.ts'
import { clientProperties } from '../connection/properties.ts'
import { print } from '../terminal/output.ts'
import { Arguments } from './arguments.ts'

const OPTIONS = { 'bootstrap-server': 'value', 'command-config': 'value' } as const

export async function brokerApiVersions(args: readonly string[]): Promise<void> {
  const given = new Arguments(args, OPTIONS)
  const bootstrapServer = given.need('bootstrap-server')
  const { security } = await clientProperties(given.get('command-config'), {}, [])
  await withAdmin({ bootstrapServer, security }, async admin => {
    const { brokers } = await admin.describeCluster()
    for (const broker of brokers) {
      const lines = (await apiVersionsOf(broker, security)).map(({ key, name = 'UNKNOWN', minVersion, maxVersion, usable }) => {
        const range = minVersion === maxVersion ? String(minVersion) : `${minVersion} to ${maxVersion}`
        return `\t${name}(${key}): ${range} [${usable === undefined ? 'unusable: node too new' : `usable: ${usable}`}]`
      })
      await print(`${formatAddress(broker)} (id: ${broker.nodeId} rack: ${broker.rack} isFenced: false) -> (\n${lines.join(',\n')}\n)\n`)
    }
  })
}
