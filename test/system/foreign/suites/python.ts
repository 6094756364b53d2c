// Suites in source packages of PyPI.
import { AT_9092, AUTHORIZER, AUTO_CREATE, type Suite } from '../suite.ts'

const PYTEST = '.venv/bin/python -m pytest -q -rA --show-capture=no --no-fold-skipped'

const fromPypi = (name: string, requirements: string) => `
  python3 -m venv .venv
  .venv/bin/pip download --quiet --no-deps --no-binary ${name} ${name}==$VERSION
  tar -xzf *.tar.gz --strip-components 1
  .venv/bin/pip install --quiet --no-compile ${name}==$VERSION pytest ${requirements}`

export const PYTHON_SUITES: readonly Suite[] = [
  {
    name: 'kafka-python',
    version: '3.0.13',
    passCount: 55,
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
    passCount: 38,
    install: fromPypi('kombu', 'confluent-kafka'),
    start: `${AT_9092} ${AUTO_CREATE}`,
    test: `${PYTEST} t/integration/test_kafka.py`,
  },
  {
    name: 'taskiq-aio-kafka',
    version: '1.0.0',
    passCount: 12,
    // The versions of its lock file.
    install: fromPypi('taskiq-aio-kafka', 'anyio aiokafka==0.12.0 kafka-python==2.2.15'),
    start: `${AT_9092} ${AUTO_CREATE}`,
    test: `TEST_KAFKA_URL=localhost:9092 ${PYTEST} tests`,
  },
  {
    name: 'arroyo',
    version: '2.48.0',
    passCount: 39,
    install: `${fromPypi('sentry-arroyo', '')}
      touch tests/__init__.py
      cp "$HERE/arroyo_assertions.py" tests/assertions.py`,
    start: `${AT_9092} ${AUTO_CREATE}`,
    test: `DEFAULT_BROKERS=localhost:9092 ${PYTEST} tests/backends/test_kafka.py tests/test_kip848_e2e.py`,
  },
]
