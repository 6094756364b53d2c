#!/usr/bin/env bash
# Runs a class with Kafka's jars. The suites call Kafka's tools by the names of their scripts.
exec java -XX:TieredStopAtLevel=1 -cp "$CLASSPATH:$CACHE/kafka-4.3.1/libs/*" "$@"
