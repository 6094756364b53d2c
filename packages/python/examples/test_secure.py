import json
from urllib.request import urlopen

import pytest
from confluent_kafka import Producer


@pytest.mark.kafka(tls=True, users={"alice": "secret"}, schema_registry=True, topics=["orders:3"])
def test_a_producer_logs_in_over_tls(kafka):
    producer = Producer(kafka.client_config)
    producer.produce("orders", b"apples", partition=2)
    assert producer.flush(30) == 0
    assert kafka.next("orders") == "apples"
    with urlopen(f"{kafka.schema_registry}/subjects") as response:
        assert json.load(response) == []
