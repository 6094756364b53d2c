// Suites in crates. Only the files in `tests` run, because the others need no broker.
import { AUTO_CREATE, FOR_LIBRDKAFKA, NO_DELAY, type Suite } from '../suite.ts'

const CARGO = 'CARGO_PROFILE_DEV_DEBUG=0 CARGO_INCREMENTAL=0 CARGO_TARGET_DIR=$CACHE/foreign/target cargo'
const ALL_FILES = `--test '*'`

/** The crate's own choice of a compiler is dropped, because it would have to be downloaded. Some locked versions no longer build. */
const fromCrate = (name: string, files: string, beforeBuild: string) => `
  cargo info --quiet ${name}@$VERSION >/dev/null
  tar -xzf "$(ls "\${CARGO_HOME:-$HOME/.cargo}"/registry/cache/*/${name}-$VERSION.crate | head -1)" --strip-components 1
  rm -f rust-toolchain.toml
  ${beforeBuild}
  ${CARGO} test --quiet --no-run ${files}`

/** C libraries write to standard error in the middle of a test's line. */
const cargoTest = (files: string, args = '') => `${CARGO} test --offline --no-fail-fast ${files} -- ${args} 2>errors.log
  code=$?; cat errors.log; exit $code`

const KRAFKA_FILES = '--test integration_tests --test sasl_integration_tests'

export const RUST_SUITES: readonly Suite[] = [
  {
    name: 'rust-rdkafka',
    version: '0.40.0',
    passCount: 72,
    debian: [...FOR_LIBRDKAFKA, 'libclang-dev'],
    install: fromCrate(
      'rdkafka',
      `--features zstd ${ALL_FILES}`,
      `cargo update --quiet rdkafka-sys
      cargo remove --quiet --dev testcontainers-modules async-std smol clap hdrhistogram
      cargo add --quiet --dev tokio --features full
      echo '#[derive(Debug)] pub struct KafkaContext { pub bootstrap_servers: String, pub version: String }
        impl KafkaContext { pub async fn shared() -> anyhow::Result<std::sync::Arc<Self>> {
          Ok(Self { bootstrap_servers: "127.0.0.1:9092".into(), version: "4.3.1".into() }.into()) } }' >tests/utils/containers.rs`,
    ),
    start: `-p 9092 -X advertised.listeners=PLAINTEXT://127.0.0.1:9092 ${AUTO_CREATE} ${NO_DELAY}`,
    test: cargoTest(`--features zstd ${ALL_FILES}`),
  },
  {
    name: 'krafka',
    version: '0.28.1',
    passCount: 70,
    needs: 'java 4.3.1',
    install: fromCrate(
      'krafka',
      KRAFKA_FILES,
      `rm Cargo.lock
      cargo remove --quiet --dev testcontainers criterion proptest rstest
      sed -i -E '/^use testcontainers|^const .*ContainerPort/d; /^(impl Image |impl ApacheKafka|(async )?fn (kafka|broker|exec|start_broker)\\()/,/^}/d' \\
        tests/{,sasl_}integration_tests.rs
      echo 'fn kafka() -> String { "127.0.0.1:9092".into() }' >>tests/integration_tests.rs
      echo 'fn broker() -> Broker { let at = |port| format!("127.0.0.1:{port}");
        Broker { version: "4.3.1".into(), sasl_plaintext: at(9093), sasl_ssl: at(9094), plain_only: at(9095), ca_pem: "ca.pem".into() } }' \\
        >>tests/sasl_integration_tests.rs
      certify() { openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=$1 -keyout $1.key -out $1.pem "\${@:2}" 2>/dev/null; }
      certify ca
      certify broker -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost,IP:127.0.0.1
      openssl pkcs12 -export -in broker.pem -inkey broker.key -passout pass:secret -out broker.p12
      cp "$HERE/krafka.properties" .`,
    ),
    start: `-c krafka.properties ${NO_DELAY}`,
    test: `
      for each in bob:256 bob:512 carol:256; do
        "$HERE/bin/kafka-run-class.sh" kafka.admin.ConfigCommand --bootstrap-server 127.0.0.1:9092 --alter --user \${each%:*} \\
          --add-config "SCRAM-SHA-\${each#*:}=[password=\${each%:*}-secret]"
      done
      ${cargoTest(KRAFKA_FILES, '--ignored')}`,
  },
  {
    name: 'rskafka',
    version: '0.6.0',
    passCount: 43,
    debian: FOR_LIBRDKAFKA,
    install: fromCrate('rskafka', ALL_FILES, 'cargo update --quiet rsasl; cargo remove --quiet --dev criterion proptest proptest-derive'),
    start: `-n 3 -p 9092 -X auto.create.topics.enable=false ${NO_DELAY}`,
    test: `
      read -r < <(node "$OTTLA" start --json --memory -p 9192 --user admin:admin-secret)
      export TEST_INTEGRATION=1 TEST_BROKER_IMPL=kafka KAFKA_CONNECT=localhost:9092 KAFKA_SASL_CONNECT=localhost:9192
      ${cargoTest(ALL_FILES)}`,
    hollow: /java|socks5/,
  },
  {
    name: 'samsa',
    version: '0.1.8',
    passCount: 18,
    install: fromCrate(
      'samsa',
      ALL_FILES,
      'cargo update --quiet rsasl; cargo remove --quiet --dev criterion; truncate -s 0 tests/redpanda_*',
    ),
    start: `-n 2 -p 9092 ${NO_DELAY}`,
    // The tests of one file share a topic.
    test: `KAFKA_BROKERS=127.0.0.1:9092,127.0.0.1:9093 ${cargoTest(ALL_FILES, '--test-threads=1')}`,
    mayFail: { multi_partition_writing_and_reading: 'samsa cannot read a response with an empty partition, with Kafka too' },
  },
]
