// Selects the clients for the checks of consumer groups: those that were requested and are installed. The others are reported as not run.
import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../../build/root.ts'
import { cacheDirectory, type Installed, install, isMissing, JAVA_VERSIONS, type Missing, MissingTool } from '../../../harness/install.ts'
import { run } from '../../../harness/process.ts'
import { javaArguments } from '../clients/java.ts'
import { type GroupClient, javaClient, kcatClient, nodeProgram, programClient, sourceProgram } from './client.ts'

const KAFKAJS_PACKAGE = join(ROOT, 'packages/kafkajs')

/** Returns a folder in which `kafkajs` is our package. */
function folderWithAlias(): string {
  const folder = join(cacheDirectory(), 'ottla-kafkajs')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(join(folder, 'node_modules'), { recursive: true })
  symlinkSync(KAFKAJS_PACKAGE, join(folder, 'node_modules/kafkajs'), 'junction')
  return folder
}

/** One client that is installed already. @throws MissingTool */
export async function groupClient(name: string, bootstrap: string): Promise<GroupClient> {
  const wanted = (client: string) => client === name
  const installed = await install(join(ROOT, 'test/system/compat'), { fetch: false, wanted })
  const [client] = await groupClients(bootstrap, installed, wanted, (_client, _checks, why) => {
    throw new MissingTool(why)
  })
  return client!
}

export async function groupClients(
  bootstrap: string,
  installed: Installed,
  wanted: (name: string) => boolean,
  skipped: (client: string, checks: string, why: string) => void,
): Promise<GroupClient[]> {
  const { packages, npm, binding, jars, go, python } = installed
  const version = (name: string) => {
    const file = join(packages, 'node_modules', name, 'package.json')
    return (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version
  }
  const node = process.execPath
  const all: Record<string, () => Promise<GroupClient | Missing>> = {
    async librdkafka() {
      if (isMissing(binding)) return binding
      return programClient({
        ...{ name: 'librdkafka', version: version('@confluentinc/kafka-javascript'), statics: true, cooperative: 'cooperative-sticky' },
        // On a busy machine a commit may fail while the group rebalances, with Apache Kafka as well.
        ...{ commitsWhatItGives: false, command: node, args: [nodeProgram('librdkafka')], bootstrap, packages },
      })
    },
    async kcat() {
      const installedKcat = await run('kcat', ['-V'], { expect: 'any' }).then(
        () => true,
        () => false,
      )
      return installedKcat ? kcatClient('1.7.1', bootstrap) : { missing: 'kcat is not installed (Debian: apt-get install kcat)' }
    },
    async kafkajs() {
      if (isMissing(npm)) return npm
      return programClient({
        ...{ name: 'kafkajs', version: version('kafkajs'), statics: false, commitsWhatItGives: true },
        ...{ command: node, args: [nodeProgram('kafkajs')], bootstrap, packages },
      })
    },
    /** The program for kafkajs, with our package in its place. */
    'ottla-kafkajs': async () => {
      const { version: ourVersion } = JSON.parse(readFileSync(join(KAFKAJS_PACKAGE, 'package.json'), 'utf8')) as { version: string }
      return programClient({
        ...{ name: 'ottla-kafkajs', version: ourVersion, statics: false, commitsWhatItGives: true },
        ...{ command: node, args: [nodeProgram('kafkajs')], bootstrap, packages: folderWithAlias() },
      })
    },
    async platformatic() {
      if (isMissing(npm)) return npm
      return programClient({
        ...{ name: 'platformatic', version: version('@platformatic/kafka'), statics: true, commitsWhatItGives: true },
        ...{ handsOutStale: true, staticsLeave: true },
        ...{ command: node, args: [nodeProgram('platformatic')], bootstrap, packages },
      })
    },
    ottla: async () =>
      programClient({
        ...{ name: 'ottla', version: '', statics: true, cooperative: 'cooperative-sticky', commitsWhatItGives: true },
        ...{ command: node, args: [nodeProgram('ottla')], bootstrap },
      }),
    async 'franz-go'() {
      if (isMissing(go)) return go
      return programClient({
        ...{ name: 'franz-go', version: '1.22.4', statics: true, cooperative: 'cooperative-sticky', commitsWhatItGives: true },
        ...{ command: join(go, 'franz'), args: [], bootstrap },
      })
    },
    async sarama() {
      if (isMissing(go)) return go
      return programClient({
        ...{ name: 'sarama', version: '1.62.0', statics: true, commitsWhatItGives: false },
        ...{ command: join(go, 'sarama'), args: [], bootstrap },
      })
    },
    async 'kafka-python'() {
      if (isMissing(python)) return python
      return programClient({
        ...{ name: 'kafka-python', version: '3.0.13', statics: true, cooperative: 'cooperative-sticky', commitsWhatItGives: true },
        ...{ command: python, args: [sourceProgram('kafka_python.py')], bootstrap },
      })
    },
  }
  for (const javaVersion of JAVA_VERSIONS) {
    all[`java ${javaVersion}`] = async () => {
      const libs = jars.get(javaVersion)!
      return isMissing(libs) ? libs : javaClient(javaVersion, bootstrap, (className, args) => javaArguments(libs, className, args))
    }
  }
  const clients: GroupClient[] = []
  for (const [name, open] of Object.entries(all)) {
    if (!wanted(name)) continue
    const client = await open()
    if ('missing' in client) skipped(name, '(groups)', client.missing)
    else clients.push(client)
  }
  return clients
}
