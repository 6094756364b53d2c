// Test suites of other projects that a package registry serves. They run unchanged, against a cluster on localhost:9092 and up.

export interface Suite {
  readonly name: string
  readonly version: string
  /** A script for `sh` that fills an empty folder. It gets `$VERSION`. */
  readonly install: string
  /** Arguments of `ottla start`. */
  readonly start: string
  /** A script for `sh` that runs the tests in that folder, without a network. It prints a line for each test (outcomes.ts). */
  readonly test: string
  /** The tests that may fail, each with the reason. */
  readonly mayFail?: Readonly<Record<string, string>>
}

const AT_9092 = '-p 9092 -X advertised.listeners=PLAINTEXT://localhost:9092'
const WITH_SASL = '-X listeners=PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093'
const AUTO_CREATE = '-X auto.create.topics.enable=true'
const NO_DELAY = '-X group.initial.rebalance.delay.ms=0'
const AUTHORIZER = '-X authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer -X allow.everyone.if.no.acl.found=true'
const PYTEST = '.venv/bin/python -m pytest -q -rA --show-capture=no --no-fold-skipped'
const GO_TEST = './suite.test -test.v -test.timeout 40m'

/** Builds `suite.test` in the folder of each package. */
const fromGo = (module: string, packages = '.') => `
  cp -R "$(go mod download -json ${module}@v$VERSION | sed -n 's/.*"Dir": "\\(.*\\)",/\\1/p')/." . && chmod -R u+w .
  for each in $(sed -n 's/^replace \\([^ ]*\\) => \\.\\..*/\\1/p' go.mod); do go mod edit -dropreplace $each; done
  for each in ${packages}; do GOWORK=off go test -mod=mod -vet=off -c -o $each/suite.test ./$each; done`

const fromPypi = (name: string, requirements: string) => `
  python3 -m venv .venv
  .venv/bin/pip download --quiet --no-deps --no-binary ${name} ${name}==$VERSION
  tar -xzf *.tar.gz --strip-components 1
  .venv/bin/pip install --quiet --no-compile ${name}==$VERSION pytest ${requirements}`

export const SUITES: readonly Suite[] = [
  {
    name: 'franz-go',
    version: '1.22.2',
    install: fromGo('github.com/twmb/franz-go', 'pkg/kgo'),
    start: `${WITH_SASL} --user testuser:testpass`,
    // The test of regular expressions also reads __consumer_offsets, so it runs first and alone.
    test: `
      export KGO_SEEDS=localhost:9092 KGO_TEST_RF=1 KGO_TEST_RECORDS=50000 KGO_LOG_LEVEL=none
      export KGO_TEST_SCRAM=testuser:testpass KGO_TEST_SCRAM_SEEDS=localhost:9093
      cd pkg/kgo
      ${GO_TEST} -test.run Test848RegexBrokerResolves
      ${GO_TEST} -test.skip Test848RegexBrokerResolves`,
  },
  {
    name: 'kafka-go',
    version: '0.4.51',
    install: fromGo('github.com/segmentio/kafka-go', '. sasl'),
    start: `${WITH_SASL} ${AUTO_CREATE} ${NO_DELAY} ${AUTHORIZER} -X message.max.bytes=200000000
      --user adminplain:admin-secret --user adminscram256:admin-secret-256 --user adminscram512:admin-secret-512`,
    // TestReaderConsumerGroup panics in its own code with Kafka too, which ends the run.
    test: `export KAFKA_VERSION=4.3.1; ${GO_TEST} -test.skip 'TestReaderConsumerGroup$'; cd sasl && ${GO_TEST}`,
    mayFail: { TestReaderReadCompactedMessage: 'it sets segment.bytes to 200, which Kafka refuses too' },
  },
  {
    name: 'watermill-kafka',
    version: '3.0.6',
    install: fromGo('github.com/ThreeDotsLabs/watermill-kafka/v3', 'pkg/kafka'),
    start: `${AT_9092} ${AUTO_CREATE} ${NO_DELAY}`,
    test: `cd pkg/kafka && WATERMILL_TEST_KAFKA_BROKERS=localhost:9092 ${GO_TEST}`,
  },
  {
    name: 'kafka-python',
    version: '3.0.13',
    // The published source lacks two files. With an external broker, the tests only need the names in them.
    install: `${fromPypi('kafka-python', 'py pytest-mock pytest-timeout crc32c lz4 python-snappy xxhash zstandard')}
      touch test/__init__.py
      printf 'from unittest.mock import Mock\\nExternalService = SpawnedService = lambda *_: Mock()\\n' >test/service.py`,
    start: `${AT_9092} ${AUTO_CREATE} ${AUTHORIZER} --node-id 0 -X num.partitions=4 -X group.min.session.timeout.ms=1000`,
    // Its tests of SASL and TLS start Kafka themselves.
    test: `KAFKA_VERSION=4.3.1 KAFKA_URI=kafka://localhost:9092 KAFKA_ROOT=. ${PYTEST} test/integration -k 'not sasl and not ssl'`,
  },
  {
    name: 'kombu',
    version: '5.7.0',
    install: fromPypi('kombu', 'confluent-kafka'),
    start: `${AT_9092} ${AUTO_CREATE}`,
    test: `${PYTEST} t/integration/test_kafka.py`,
  },
  {
    name: 'taskiq-aio-kafka',
    version: '1.0.0',
    // The versions of its lock file.
    install: fromPypi('taskiq-aio-kafka', 'anyio aiokafka==0.12.0 kafka-python==2.2.15'),
    start: `${AT_9092} ${AUTO_CREATE}`,
    test: `TEST_KAFKA_URL=localhost:9092 ${PYTEST} tests`,
  },
]
