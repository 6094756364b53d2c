"""A test in Python against a cluster that can be broken.

Start the cluster, then this program with the address of its control API:

    ottla start -n 3 --control 9000
    python3 faults.py http://127.0.0.1:9000
"""

import json
import sys
import urllib.request
from typing import Any

from confluent_kafka import Consumer, Producer


def control(method: str, path: str, body: object = None) -> Any:
    """Calls the control API; its description is at /openapi.json."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(sys.argv[1] + path, data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request) as answer:
        return json.load(answer)


servers = control("GET", "/status")["bootstrapServers"]
producer = Producer({"bootstrap.servers": servers, "client.id": "shop", "enable.idempotence": True})

# The first two attempts to write are refused, and the answer to the third is lost.
# The producer must repeat each of them.
refused = control("POST", "/faults", {"api": "Produce", "topic": "orders", "error": "NOT_ENOUGH_REPLICAS", "times": 2})
lost = control("POST", "/faults", {"api": "Produce", "topic": "orders", "loseAnswer": True, "times": 1})
producer.produce("orders", "3 apples")
assert producer.flush(30) == 0
assert control("DELETE", f"/faults/{refused['id']}")["applied"] == 2
assert control("DELETE", f"/faults/{lost['id']}")["applied"] == 1

# A broker dies, and the next record is written all the same.
control("POST", "/nodes/1/kill")
producer.produce("orders", "2 pears")
assert producer.flush(30) == 0
control("POST", "/nodes/1/restart")

consumer = Consumer({"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
orders: list[str] = []
while len(orders) < 2:
    message = consumer.poll(30)
    assert message is not None
    assert message.error() is None, message.error()
    orders.append((message.value() or b"").decode())
consumer.close()
assert orders == ["3 apples", "2 pears"], orders

clients = {request["clientId"] for request in control("GET", "/requests?topic=orders&api=Produce")}
assert clients == {"shop"}, clients
print("All orders are there, each of them once.")
