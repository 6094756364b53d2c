// Bugs in reading settings and text files.
import type { Mutant } from '../mutants.ts'

export const CONFIG_MUTANTS: readonly Mutant[] = [
  {
    name: 'a byte-order mark stays in the text',
    file: 'src/util/saved-text.ts',
    text: 'return this.#decoded(bytes.subarray(markBytes))',
    replacement: "return this.#decoded(encoding === 'utf-8' ? bytes : bytes.subarray(markBytes))",
    caughtBy: 'test/util/saved-text.test.ts',
  },
  {
    name: 'a character of UTF-16 that is cut between two chunks is lost',
    file: 'src/util/saved-text.ts',
    text: 'const end = highByte >= 0xd8 && highByte <= 0xdb ? lastUnit : lastUnit + 2',
    replacement: 'const end = lastUnit + 2',
    caughtBy: 'test/util/saved-text.test.ts',
  },
  {
    name: 'plain values that look like UTF-16 are rewritten',
    file: 'bin/commands/records/record-input.ts',
    text: 'new Utf8Converter({ marksOnly: !isText })',
    replacement: 'new Utf8Converter({ marksOnly: false })',
    caughtBy: 'test/bin/records/record-input.test.ts',
  },
  {
    name: 'a bad byte in JSON is stored as a replacement character',
    file: 'bin/commands/records/record-input.ts',
    text: 'if (invalid !== -1)',
    replacement: 'if (invalid === 0)',
    caughtBy: 'test/bin/records/record-input.test.ts',
  },
  {
    name: 'the address that Kubernetes gives a Service is used as a port',
    file: 'src/config/image/kubernetes.ts',
    text: "return OF_KUBERNETES.test(name) || (name.endsWith('_PORT') && ADDRESS_OF_KUBERNETES.test(value))",
    replacement: 'return OF_KUBERNETES.test(name)',
    caughtBy: 'test/bin/start/environment.test.ts',
  },
  {
    name: 'brokers advertise the port that -p replaced',
    file: 'src/config/listeners.ts',
    text: "...(advertised && { 'advertised.listeners': moved('advertised.listeners') })",
    replacement: '',
    caughtBy: 'test/config/config.test.ts',
  },
  {
    name: 'a value is committed that nodes of the previous release cannot read',
    file: 'src/metadata/decide/configs.ts',
    text: 'const EMPTY_POLICY_LEVEL = 2',
    replacement: 'const EMPTY_POLICY_LEVEL = 1',
    caughtBy: 'test/metadata/scenarios.test.ts',
  },
]
