// Suites in packages of npm. Confluent's client for Node holds the source of librdkafka, with its tests.
import { AT_9092, AUTHORIZER, AUTO_CREATE, FOR_LIBRDKAFKA, NEAREST_REPLICA, type Suite } from '../suite.ts'

/** librdkafka's tests have numbers. The slowest come first. */
const NUMBERS = {
  cluster: '0113 0081 0098 0077 0045 0052 0101 0102 0103 0109 0115 0119 0129',
  connections: '0049 0075 0076 0088 0094',
  groups: '0089 0091 0018 0019 0026 0030 0033 0050 0056 0067 0069 0084 0093 0099 0118 0122 0130 0132 0137 0140',
  everyday: `0002 0003 0005 0007 0008 0011 0012 0013 0014 0015 0016 0017 0020 0021 0022 0029 0031 0034 0035 0036 0039 0040 0041 0042
    0044 0048 0051 0053 0054 0057 0059 0060 0061 0063 0064 0065 0070 0073 0082 0083 0085 0086 0090 0110 0112 0114 0123 0125 0127`,
  share: '0170 0171 0172 0173 0175 0176 0177 0178 0179 0180 0181 0184 0185',
}
const THREE_NODES = `-n 3 -p 9092 -X num.partitions=4 ${AUTHORIZER}`

// Without RapidJSON, the tests that read the client's statistics skip themselves. GCC 15 and later refuse a template of
// RapidJSON 1.1.0 that no test uses, unless -Wno-template-body is given.
const LIBRDKAFKA = {
  version: '2.15.1',
  debian: FOR_LIBRDKAFKA,
  partOf: 'librdkafka',
  needs: 'java 4.3.1',
  install: `
    tar -xzf "$(npm pack --silent @confluentinc/kafka-javascript@1.10.1)" --strip-components 3 package/deps/librdkafka
    apt-get download -qq rapidjson-dev && dpkg-deb -x rapidjson-dev*.deb rapidjson
    export CPLUS_INCLUDE_PATH=$PWD/rapidjson/usr/include
    ./configure --disable-gssapi --disable-curl --disable-optimization --CXXFLAGS=-Wno-template-body >build.log
    grep -q 'WITH_RAPIDJSON 1' config.h
    make -j2 libs >>build.log
    make -j2 -C tests build >>build.log
    KAFKA_PATH=$CACHE/kafka-4.3.1 make -C tests/java >>build.log`,
}

/** The tests mostly wait, so four run at a time. */
const numbers = (lists: readonly string[], { settings = '', scenario = 'default' } = {}) => `
  cd tests
  export KAFKA_PATH=$HERE BROKERS=localhost:9092 TEST_KAFKA_VERSION=4.3.1 RDKAFKA_TEST_CONF=$(basename "$DATA" .data).conf
  printf '%s\\n' bootstrap.servers=$BROKERS broker.address.family=v4 test.timeout.multiplier=3 ${settings} >$RDKAFKA_TEST_CONF
  grep -oE '[0-9]+' <<<'${lists.join(' ')}' | xargs -P 4 -I NUMBER "$HERE/bin/librdkafka-test" NUMBER -s ${scenario}`

export const NPM_SUITES: readonly Suite[] = [
  {
    ...LIBRDKAFKA,
    name: 'librdkafka',
    passCount: 87,
    // Several tests expect consumers that start together in one generation, which only Kafka's rebalance delay gives.
    // 0052 gives its records timestamps of 1970, so a check of retention during that delay would delete them.
    start: `${THREE_NODES} ${AUTO_CREATE} ${NEAREST_REPLICA} -X group.initial.rebalance.delay.ms=3000 -X log.retention.check.interval.ms=7200000
      -X 1:broker.rack=RACK1 -X 2:broker.rack=RACK2 -X 3:broker.rack=RACK3`,
    test: numbers([NUMBERS.cluster, NUMBERS.groups, NUMBERS.connections, '0001', NUMBERS.everyday]),
    // It reads a broker's metrics by JMX.
    hollow: /0016/,
  },
  {
    ...LIBRDKAFKA,
    name: 'librdkafka-groups',
    passCount: 32,
    // 0091 closes two members 20 s after a heartbeat, and fails if another one comes in between. So the interval must not divide 20 s.
    start: `${THREE_NODES} ${AUTO_CREATE} -X group.share.min.record.lock.duration.ms=1000
      -X group.consumer.min.session.timeout.ms=6000 -X group.consumer.session.timeout.ms=10000
      -X group.consumer.min.heartbeat.interval.ms=4300 -X group.consumer.heartbeat.interval.ms=4300`,
    test: `export TEST_CONSUMER_GROUP_PROTOCOL=consumer ${numbers([NUMBERS.share, NUMBERS.groups, '0102'])}`,
  },
  {
    ...LIBRDKAFKA,
    name: 'librdkafka-topics',
    passCount: 3,
    start: `${THREE_NODES} -X auto.create.topics.enable=false`,
    test: numbers(['0045 0107 0111'], { scenario: 'noautocreate' }),
  },
  {
    ...LIBRDKAFKA,
    name: 'librdkafka-security',
    passCount: 50,
    // librdkafka logs in again after 90 % of a session. The rest must be enough for the requests that are queued ahead of its handshake:
    // Ottla, like Kafka, closes the connection if it reads one of them after the session has ended.
    start: `${THREE_NODES} ${AUTO_CREATE} --tls --user alice:secret -X connections.max.reauth.ms=40000`,
    test: numbers(['0135 0142', NUMBERS.everyday], {
      settings: `security.protocol=SASL_SSL "ssl.ca.location=$DATA/node-1/tls/ca.pem" sasl.mechanism=PLAIN sasl.username=alice sasl.password=secret`,
    }),
  },
  {
    name: 'schemaregistry',
    version: '1.10.1',
    passCount: 23,
    needs: 'librdkafka',
    install: `
      tar -xzf "$(npm pack --silent @confluentinc/schemaregistry@$VERSION)" --strip-components 1
      npm pkg delete devDependencies
      npm install --silent --ignore-scripts jest@29 uuid@10`,
    start: `${AT_9092} --schema-registry 8081`,
    test: `NODE_PATH=$CACHE/npm/node_modules node_modules/.bin/jest --verbose --runInBand --config '{"transform":{}}' 'dist/e2e/.*js$'`,
  },
]
