"""Plays 200 tests in random order through the control API, with confluent-kafka as their client.

A fifth of them kill nodes, or leave consumers, settings and transactions behind. Each test first checks that it
sees nothing of the others. Arguments: a seed. It runs inside `ottla run -n 3 --topic shared`.
"""

import http.client
import json
import os
import random
import statistics
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

CLIENT = {"bootstrap.servers": os.environ["KAFKA_BROKERS"], "log_level": 0, "reconnect.backoff.max.ms": 100}
api = http.client.HTTPConnection(os.environ["OTTLA_CONTROL"].removeprefix("http://"))
chance = random.Random(int(sys.argv[1]))
left_open = []


def call(path, method="POST", **body):
    api.request(method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"})
    response = api.getresponse()
    answer = json.load(response)
    assert response.status == 200, answer["error"]
    return answer


def read(topic, count, **settings):
    """Returns the consumer, still open, and the values. All tests use the same group."""
    consumer = Consumer({**CLIENT, "group.id": "billing", "auto.offset.reset": "earliest", **settings})
    consumer.subscribe([topic])
    return consumer, [message.value().decode() for message in consumer.consume(count, 30)]


def write(scope, name):
    call(f"{scope}/topics", name="orders", partitions=3)
    for partition in range(3):
        call(f"{scope}/send", topic="orders", value=name, partition=partition)


def only_sends(scope, name):
    write(scope, name)
    call(f"{scope}/send", topic="shared", value=name)
    call(f"{scope}/expect/records", topic="orders", values=[name] * 3)
    call(f"{scope}/expect/records", topic="shared", values=[name])


def consumes(scope, name, stays=False):
    write(scope, name)
    consumer, values = read("orders", 3, **{"group.protocol": chance.choice(["classic", "consumer"])})
    assert values == [name] * 3, values
    consumer.commit(asynchronous=False)
    call(f"{scope}/expect/committed", group="billing", topic="orders", offset=[1, 1, 1])
    if stays:
        left_open.append(consumer)
    else:
        consumer.close()


def reads_committed(scope, name):
    """An open transaction of an earlier test would hide the record."""
    offset = call(f"{scope}/send", topic="shared", value=name)["offset"]
    consumer = Consumer({**CLIENT, "group.id": "billing", "isolation.level": "read_committed"})
    consumer.assign([TopicPartition("shared", 0, offset)])
    assert [message.value().decode() for message in consumer.consume(1, 30)] == [name]
    consumer.close()


def leaves_a_consumer(scope, name):
    consumes(scope, name, stays=True)


def kills(scope, name):
    consumes(scope, name, stays=chance.random() < 0.5)
    action = chance.choice(["kill", "kill", "stop", "pause"])
    for node in chance.sample([1, 2, 3], 1 if action == "stop" else chance.choice([1, 1, 2, 3])):
        call(f"/nodes/{node}/{action}")


def leaves_a_transaction(_scope, name):
    producer = Producer({**CLIENT, "transactional.id": chance.choice(["payments", name])})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce("shared", "never committed")
    assert producer.flush(30) == 0
    left_open.append(producer)


def changes_settings(_scope, _name):
    admin = AdminClient(CLIENT)
    changes = [("broker", str(chance.randint(1, 3)), "message.max.bytes"), ("topic", "shared", "max.message.bytes")]
    for kind, name, key in changes:
        entry = ConfigEntry(key, "14", incremental_operation=AlterConfigOpType.SET)
        for result in admin.incremental_alter_configs(
            [ConfigResource(kind, name, incremental_configs=[entry])]
        ).values():
            result.result(30)


def leaders():
    return {topic["name"]: [each["leader"] for each in topic["partitions"]] for topic in call("/topics", "GET")}


calm = [only_sends] * 110 + [consumes] * 30 + [reads_committed] * 20
tests = calm + [kills] * 16 + [leaves_a_consumer] * 10 + [leaves_a_transaction] * 8 + [changes_settings] * 6
chance.shuffle(tests)
at_first = leaders()
clean_up_ms = []
for number, test in enumerate(tests):
    name = f"{test.__name__}-{number}"
    print(name, file=sys.stderr)
    scope = "/scopes/" + call("/scopes", name=name, timeoutMs=30_000)["id"]
    assert leaders() == at_first, leaders()
    assert call("/groups", "GET") == [], call("/groups", "GET")
    assert [node["state"] for node in call("/status", "GET")["nodes"]] == ["running"] * 3
    test(scope, name)
    started = time.monotonic()
    call(scope, "DELETE")
    if test in calm:
        clean_up_ms.append(1000 * (time.monotonic() - started))
call("/check")
print(json.dumps({"tests": len(tests), "medianCleanUpMs": statistics.median(clean_up_ms)}), flush=True)
# The clients that were left open would each take their time to close.
os._exit(0)
