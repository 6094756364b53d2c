"""A cluster, its faults, and the questions that it answers."""

import ssl
import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Literal, Self
from urllib.parse import urlencode

from ._control import Control, milliseconds
from ._kafka import Kafka
from ._process import Process
from ._records import setting

__tracebackhide__ = True

type Side = Iterable[int | Literal["clients"]]

_KWARGS = {
    "security.protocol": "security_protocol",
    "sasl.mechanism": "sasl_mechanism",
    "sasl.username": "sasl_plain_username",
    "sasl.password": "sasl_plain_password",
}


class Cluster:
    """Brokers in memory, which run until `close()`, the end of a `with` block, or the end of this process.

    Args:
        nodes: The number of brokers, from 1 to 9. Their ids begin at 1.
        config: Kafka's configuration keys for all brokers, such as {"num.partitions": 3}.
        port: The port of the first broker; the others follow it. Default: free ports.
        users: Names and passwords. Clients must then log in with SASL.
        tls: Whether clients connect with TLS. `client_config` and `client_kwargs` trust the certificate.
        schema_registry: Whether to start a schema registry too.
        timing: "kafka" lets the cluster take as long as Kafka to replace a silent broker.

    Raises:
        RuntimeError: The cluster did not start. The message says why.
    """

    def __init__(
        self,
        nodes: int = 1,
        *,
        config: Mapping[str, object] | None = None,
        port: int | None = None,
        users: Mapping[str, str] | None = None,
        tls: bool = False,
        schema_registry: bool = False,
        timing: Literal["quick", "kafka"] | None = None,
    ) -> None:
        flags = {"nodes": nodes, "port": port, "timing": timing, "schema-registry": 0 if schema_registry else None}
        arguments = (
            [f"--{flag}={value}" for flag, value in flags.items() if value is not None]
            + [f"-X{key}={setting(value)}" for key, value in (config or {}).items()]
            + [f"--user={name}:{password}" for name, password in (users or {}).items()]
        )
        self._attach(Process([*arguments, "--tls"] if tls else arguments))

    def _attach(self, process: Process) -> None:
        self._process = process
        try:
            ready = self._process.wait_until_ready()
            if remarks := self._process.read_log().strip():
                warnings.warn(remarks, stacklevel=3)
        except BaseException:
            self._process.close()
            raise
        self.bootstrap_servers: str = ready["bootstrapServers"]
        """The addresses for any Kafka client: "host:port,host:port"."""
        self.schema_registry: str | None = ready.get("schemaRegistry")
        """The URL of the schema registry, if there is one."""
        self.variables: dict[str, str] = ready["variables"]
        """Environment variables that lead a program to this cluster, such as KAFKA_BOOTSTRAP_SERVERS."""
        self.has_strays: bool = False
        """Whether an ended scope has left a client open that may create its topics again, or write to them."""
        self._control = Control(ready["control"], self._process.read_log)
        self._client_config: dict[str, str] = ready["clientProperties"]["librdkafka"]
        self._scope_ids: list[str] = []
        self._applied: dict[str, int] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Cluster {self.bootstrap_servers}>"

    @property
    def client_config(self) -> dict[str, str]:
        """The settings for confluent-kafka: addresses, TLS and the login of the first user."""
        return dict(self._client_config)

    @property
    def client_kwargs(self) -> dict[str, Any]:
        """The same as arguments for kafka-python and aiokafka."""
        config = self._client_config
        kwargs: dict[str, Any] = {name: config[key] for key, name in _KWARGS.items() if key in config}
        if "ssl.ca.pem" in config:
            kwargs["ssl_context"] = ssl.create_default_context(cadata=config["ssl.ca.pem"])
        return {"bootstrap_servers": self.bootstrap_servers.split(","), **kwargs}

    def close(self) -> None:
        """End the brokers. Their data is gone."""
        self._process.close()

    @contextmanager
    def scope(
        self, name: str | None = None, *, topics: Iterable[str] = (), timeout: float | None = None
    ) -> Iterator[Kafka]:
        """Give the calls of one test. At the end, its faults are undone and its topics and groups are removed.

        Anything older stays, so scopes can be nested. `name` goes into the names of new topics, and `timeout` is the
        default for all waits: 4 seconds, or more with Kafka's timing or a real Kafka. `topics` are created unless they
        exist, each as "name" or "name:partitions:replicas".
        """
        parent = self._scope_ids[-1] if self._scope_ids else None
        answer = self._control.post("/scopes", name=name, parent=parent, timeoutMs=milliseconds(timeout))
        scope_id = answer["id"]
        self._scope_ids.append(scope_id)
        try:
            if topics:
                names = [topics] if isinstance(topics, str) else list(topics)
                self._control.post(f"/scopes/{scope_id}/ensure-topics", topics=names)
            yield Kafka(self, self._control, scope_id, answer["timeoutMs"] / 1000)
        finally:
            self._scope_ids.remove(scope_id)
            self.has_strays = self._control.call("DELETE", f"/scopes/{scope_id}").get("strays", False)
            sys.stderr.write(self._process.read_log())

    def reset(self) -> None:
        """Remove all topics, groups, settings and schemas, also those that are older than the test."""
        self._control.post("/reset")

    # Questions. Those for a node wait until there is a running one, other than `other_than`; by default for 30 s.

    def leader_of(
        self, topic: str, partition: int = 0, *, other_than: int | None = None, timeout: float | None = None
    ) -> int:
        """Wait until a partition has a leader, and return its id."""
        return self._node("/leader", timeout, {"topic": topic, "partition": partition, "not": other_than})

    def coordinator_of(
        self,
        group: str | None = None,
        *,
        transactional_id: str | None = None,
        other_than: int | None = None,
        timeout: float | None = None,
    ) -> int:
        """Wait until a group or a transactional id has a coordinator, and return its id."""
        body = {"group": group, "transactionalId": transactional_id, "not": other_than}
        return self._node("/coordinator", timeout, body)

    def controller(self, *, other_than: int | None = None, timeout: float | None = None) -> int:
        """Wait until the cluster has a controller, and return its id."""
        return self._node("/controller", timeout, {"not": other_than})

    def wait_in_sync(self, topic: str | None = None, *, timeout: float | None = None) -> None:
        """Wait until all replicas of a topic, or of all topics, are in sync."""
        self._control.post("/in-sync", topic=topic, timeoutMs=milliseconds(timeout))

    def status(self) -> dict[str, Any]:
        """Return the nodes with their states, and the faults of requests, as the control API gives them."""
        return dict(self._control.call("GET", "/status"))

    def topics(self) -> list[dict[str, Any]]:
        """Return the topics with their partitions, leaders and replicas, as the control API gives them."""
        return list(self._control.call("GET", "/topics"))

    def groups(self) -> list[dict[str, Any]]:
        """Return the groups with their members, offsets and lag, as the control API gives them."""
        return list(self._control.call("GET", "/groups"))

    def requests(
        self, api: str | None = None, *, topic: str | None = None, client_id: str | None = None
    ) -> list[dict[str, Any]]:
        """Return the requests that clients have sent, as the control API gives them."""
        filters = {"api": api, "topic": topic, "clientId": client_id}
        query = urlencode({name: value for name, value in filters.items() if value is not None})
        return list(self._control.call("GET", f"/requests?{query}"))

    def check(self) -> None:
        """Raise an AssertionError if a rule of replication is broken."""
        self._control.post("/check")

    # Faults. Each call returns when its fault is in force.

    def kill(self, node: int, *, power: bool = False) -> None:
        """End a node at once, as SIGKILL does. With `power`, it also loses the data that it has not flushed."""
        self._on_node(node, "kill", power=power)

    def stop(self, node: int) -> None:
        """Let a node hand over its partitions and end."""
        self._on_node(node, "stop")

    def restart(self, node: int, *, new_address: bool = False) -> None:
        """Start a node again, with its data. With `new_address`, it comes back at another port; `status()` has it."""
        self._on_node(node, "restart", newAddress=new_address or None)

    def rolling_restart(self, *, timeout: float | None = None) -> None:
        """Stop and restart all nodes in turn. `timeout` limits each wait until all replicas are in sync."""
        self._control.post("/rolling-restart", timeoutMs=milliseconds(timeout))

    def add_broker(self) -> int:
        """Add a broker with an empty disk, and return its id."""
        return int(self._control.post("/add-broker")["id"])

    def pause(self, node: int) -> None:
        """Pause a node with its connections open, as SIGSTOP does."""
        self._on_node(node, "pause")

    def resume(self, node: int) -> None:
        """Let a paused node go on."""
        self._on_node(node, "resume")

    def slow_disk(self, node: int, delay: float | None = None) -> None:
        """Delay each write and flush of a node by `delay` seconds. Default: 0.2."""
        self._on_node(node, "slow-disk", delayMs=milliseconds(delay))

    def full_disk(self, node: int) -> None:
        """Leave a node no space for new records."""
        self._on_node(node, "full-disk")

    def hang_disk(self, node: int) -> None:
        """Let no operation of a node's disk return."""
        self._on_node(node, "hung-disk")

    def slow_link(self, node: int, delay: float | None = None) -> None:
        """Delay each round trip to a node by `delay` seconds. Default: 0.2."""
        self._on_node(node, "slow-link", delayMs=milliseconds(delay))

    def clock_jump(self, node: int, offset: float) -> None:
        """Set the clock of a node wrong by `offset` seconds."""
        self._on_node(node, "clock-jump", offsetMs=milliseconds(offset))

    def partition(self, side: Side, other_side: Side, *, one_way: bool = False) -> None:
        """Cut the network between two lists of nodes. "clients" can stand in a list."""
        self._control.call("POST", "/partition", {"from": list(side), "to": list(other_side), "oneWay": one_way})

    def heal(self) -> None:
        """End all faults of the network, disks, clocks and requests."""
        self._count_faults()
        self._control.post("/heal")

    def move_leader(self, topic: str, partition: int = 0, *, to: int | None = None) -> int:
        """Give a partition another leader while all nodes run, and return its id."""
        return self._node("/move-leader", None, {"topic": topic, "partition": partition, "to": to})

    def move_coordinator(
        self, group: str | None = None, *, transactional_id: str | None = None, to: int | None = None
    ) -> int:
        """Give a group or a transactional id another coordinator while all nodes run, and return its id."""
        return self._node("/move-coordinator", None, {"group": group, "transactionalId": transactional_id, "to": to})

    def rebalance(self, group: str) -> None:
        """Begin a rebalance of a group."""
        self._control.post("/rebalance", group=group)

    def expel(
        self, group: str, *, client_id: str | None = None, member_id: str | None = None, instance_id: str | None = None
    ) -> list[str]:
        """Remove members from a group, by default all, and return their member ids."""
        answer = self._control.post(
            "/expel", group=group, clientId=client_id, memberId=member_id, instanceId=instance_id
        )
        return list(answer["members"])

    def fail(
        self,
        api: str,
        *,
        error: str | None = None,
        lose_answer: bool = False,
        close: bool = False,
        delay: float | None = None,
        times: int | None = None,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        client_id: str | None = None,
        node: int | None = None,
    ) -> Fault:
        """Let requests of one of Kafka's APIs fail, such as "Produce": `times` of them, or all until `undo()`.

        `error` refuses them with this error of Kafka. `lose_answer` ends the connection after the request is done, and
        `close` before. `delay` delays the response, in seconds. The other arguments choose the requests.
        """
        effect = {"error": error, "loseAnswer": lose_answer or None, "close": close or None}
        filters = {"api": api, "topic": topic, "partition": partition, "group": group, "clientId": client_id}
        answer = self._control.post("/faults", **effect, **filters, node=node, times=times, delayMs=milliseconds(delay))
        return Fault(self, answer["id"])

    def throttle(
        self,
        duration: float,
        *,
        api: str | None = None,
        times: int | None = None,
        topic: str | None = None,
        group: str | None = None,
        client_id: str | None = None,
        node: int | None = None,
    ) -> Fault:
        """Throttle clients for `duration` seconds after each request, as a quota does. Default: Produce and Fetch."""
        filters = {"api": api, "topic": topic, "group": group, "clientId": client_id, "node": node}
        answer = self._control.post("/throttle", **filters, times=times, throttleMs=milliseconds(duration))
        return Fault(self, answer["id"])

    def _count_faults(self) -> dict[str, int]:
        """Return the counts of the faults in force, and keep them: the server forgets a fault when it ends."""
        counts = {fault["id"]: fault["applied"] for fault in self._control.call("GET", "/faults")}
        self._applied |= counts
        return counts

    def _node(self, path: str, timeout: float | None, body: Mapping[str, object]) -> int:
        return int(self._control.post(path, **body, timeoutMs=milliseconds(timeout))["node"])

    def _on_node(self, node: int, fault: str, /, **body: object) -> None:
        if not isinstance(node, int):
            raise TypeError(f"node must be the id of a node, not {node!r}")
        self._control.post(f"/nodes/{node}/{fault}", **body)


class Fault:
    """A fault of requests, from `Cluster.fail` or `Cluster.throttle`."""

    def __init__(self, cluster: Cluster, fault_id: str) -> None:
        self._cluster = cluster
        self._id = fault_id

    @property
    def applied(self) -> int:
        """The number of requests that have met the fault."""
        self._cluster._count_faults()
        return self._cluster._applied.get(self._id, 0)

    def undo(self) -> None:
        """End the fault, unless it has ended already."""
        if self._id in self._cluster._count_faults():
            self._cluster._applied[self._id] = self._cluster._control.call("DELETE", f"/faults/{self._id}")["applied"]
