#!/usr/bin/env bash
exec "$HERE/bin/kafka-run-class.sh" org.apache.kafka.tools.TopicCommand "$@"
