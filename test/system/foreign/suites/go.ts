// Suites in Go modules.
import { AT_9092, AUTHORIZER, AUTO_CREATE, NEAREST_REPLICA, NO_DELAY, type Suite, WITH_SASL } from '../suite.ts'

const GO_TEST = './suite.test -test.v -test.timeout 40m'
const SARAMA_NODES = [1, 2, 3, 4, 5]
const SARAMA_PROXIES = SARAMA_NODES.map(id => ({
  name: `kafka${id}`,
  listen: `127.0.0.1:${29090 + id}`,
  upstream: `127.0.0.1:${9091 + id}`,
}))
const CONFLUENT_SETTINGS = {
  Brokers: 'localhost:9092',
  BrokersSasl: 'localhost:9093',
  SaslUsername: 'testuser',
  SaslPassword: 'testpass',
  SaslMechanism: 'PLAIN',
}

/** Builds `suite.test` in the folder of each package. */
const fromGo = (module: string, packages = '.', beforeBuild = '') => `
  cp -R "$(go mod download -json ${module}@v$VERSION | sed -n 's/.*"Dir": "\\(.*\\)",/\\1/p')/." . && chmod -R u+w .
  for each in $(sed -n 's/^replace \\([^ ]*\\) => \\.\\..*/\\1/p' go.mod); do go mod edit -dropreplace $each; done
  ${beforeBuild}
  for each in ${packages}; do GOWORK=off go test -mod=mod -vet=off -c -o $each/suite.test ./$each; done`

export const GO_SUITES: readonly Suite[] = [
  {
    name: 'franz-go',
    version: '1.22.2',
    passCount: 151,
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
    passCount: 153,
    install: fromGo('github.com/segmentio/kafka-go', '. sasl'),
    start: `${WITH_SASL} ${AUTO_CREATE} ${NO_DELAY} ${AUTHORIZER} -X message.max.bytes=200000000
      --user adminplain:admin-secret --user adminscram256:admin-secret-256 --user adminscram512:admin-secret-512`,
    test: `
      export KAFKA_VERSION=4.3.1
      echo '--- SKIP: TestReaderConsumerGroup'
      ${GO_TEST} -test.skip 'TestReaderConsumerGroup$'
      cd sasl && ${GO_TEST}`,
    mayFail: {
      TestReaderConsumerGroup: 'it panics in its own code with Kafka too, which would end the run',
      TestReaderReadCompactedMessage: 'it sets segment.bytes to 200, which Kafka refuses too',
    },
  },
  {
    name: 'watermill-kafka',
    version: '3.0.6',
    passCount: 8,
    install: fromGo('github.com/ThreeDotsLabs/watermill-kafka/v3', 'pkg/kafka'),
    start: `${AT_9092} ${AUTO_CREATE} ${NO_DELAY}`,
    test: `cd pkg/kafka && WATERMILL_TEST_KAFKA_BROKERS=localhost:9092 ${GO_TEST}`,
  },
  {
    name: 'sarama',
    version: '1.62.0',
    passCount: 66,
    install: `${fromGo('github.com/IBM/sarama', '.', 'export GOFLAGS=-tags=functional')}
      GOBIN=$PWD go install github.com/Shopify/toxiproxy/v2/cmd/server@v2.12.0
      echo '${JSON.stringify(SARAMA_PROXIES)}' >proxies.json`,
    // With Ottla's default of min.insync.replicas, a group would have no coordinator while one of its two replicas is down.
    test: `
      export PATH=$HERE/bin:$PATH TOXIPROXY_ADDR=http://127.0.0.1:8474 KAFKA_VERSION=4.3.1
      export SETTINGS='${NO_DELAY} ${NEAREST_REPLICA} -X auto.create.topics.enable=false -X min.insync.replicas=1
        -X default.replication.factor=2 -X offsets.topic.replication.factor=2 -X transaction.state.log.replication.factor=2
        -X cluster.secret=of-the-tests-of-sarama --controller-quorum-voters ${SARAMA_NODES.map(id => `${id}@127.0.0.1:${10091 + id}`)}'
      ./server -host 127.0.0.1 -config proxies.json >proxies.log 2>&1 &
      for id in {1..5}; do docker compose start kafka-$id; done
      timeout 90 sh -c 'until node "$OTTLA" topic create ready -b localhost:29091 --replication-factor 5; do sleep 1; done'
      ${GO_TEST} -test.run "^($(grep -ohP '^func \\KTest\\w+' functional*_test.go | paste -sd '|'))$"`,
  },
  {
    name: 'confluent-kafka-go',
    version: '2.14.1',
    passCount: 42,
    install: fromGo(
      'github.com/confluentinc/confluent-kafka-go/v2',
      'kafka',
      `sed -i '/^\\tif testconf.DockerNeeded &&/,/^\\t}/d; /modules.compose"/d; /compose.LocalDockerCompose/d' kafka/integration_test.go
      echo '${JSON.stringify(CONFLUENT_SETTINGS)}' >kafka/testconf.json`,
    ),
    start: `${WITH_SASL} ${AUTO_CREATE} ${AUTHORIZER} --user testuser:testpass -X num.partitions=4`,
    // Its tests with a broker are the subtests of TestIntegration.
    test: `cd kafka && ${GO_TEST} -test.run 'TestIntegration|TestTransactional' | sed -E '/ TestIntegration( |$)/d; s,^ *(.* )TestIntegration/([^/]*)$,\\1\\2,'`,
    mayFail: { TestTransactionalProducer: 'its Flush(-1) does not wait, so it often fails with Kafka too' },
  },
  {
    name: 'gocloud',
    version: '0.49.0',
    passCount: 5,
    install: fromGo('gocloud.dev/pubsub/kafkapubsub'),
    start: `${AT_9092} -X auto.create.topics.enable=false -X group.initial.rebalance.delay.ms=100`,
    test: GO_TEST,
  },
]
