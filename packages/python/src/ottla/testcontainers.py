"""A class with the shape of Testcontainers' `KafkaContainer`. Ottla serves it, and Docker is never asked."""

import json
import warnings
from collections.abc import Callable, Mapping
from typing import Any, NoReturn, Self

from ._cluster import Cluster
from ._process import Process
from ._records import setting

__all__ = ["KafkaContainer"]
__tracebackhide__ = True

_ARGUMENTS_FOR_DOCKER = ("command", "entrypoint", "mounts", "network", "network_mode", "transferables", "volumes")
_OUTAGE = " For an outage, use cluster.pause(1) and cluster.resume(1), or cluster.kill(1) and cluster.restart(1)."
# The attributes of Testcontainers' class that become variables at the start.
_VARIABLES = {
    "listeners": "KAFKA_LISTENERS",
    "security_protocol_map": "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
    "cluster_id": "CLUSTER_ID",
}


def _needs_container(feature: str, advice: str = "") -> NotImplementedError:
    return NotImplementedError(
        f"{feature} needs a real container, and Ottla runs without one here. "
        f"Use Testcontainers' own class with Ottla's image for this test.{advice}"
    )


def _refused(name: str, advice: str = "") -> Callable[..., NoReturn]:
    def refuse(*_: object, **__: object) -> NoReturn:
        raise _needs_container(name, advice)

    return refuse


class _ContainerCluster(Cluster):
    def __init__(self, arguments: list[str], variables: Mapping[str, str]) -> None:
        self._attach(Process(arguments, {"OTTLA_TEST_CONTAINER": json.dumps(variables)}))

    def node_ids(self, state: str) -> list[int]:
        return [node["id"] for node in self._control.call("GET", "/status")["nodes"] if node["state"] == state]


class _WrappedContainer:
    """The part of Docker's own container object that outage tests use."""

    def __init__(self, cluster: _ContainerCluster) -> None:
        self._cluster = cluster

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):
            raise AttributeError(name)
        raise _needs_container(f"get_wrapped_container().{name}", _OUTAGE)

    @property
    def status(self) -> str:
        return "paused" if self._cluster.node_ids("paused") else "running"

    def pause(self) -> None:
        # An external Kafka has no nodes here, and the fault then skips the test.
        for node in self._cluster.node_ids("running") or [1]:
            self._cluster.pause(node)

    def unpause(self) -> None:
        for node in self._cluster.node_ids("paused"):
            self._cluster.resume(node)

    def reload(self) -> None:
        """Do nothing, because `status` is always current."""


class KafkaContainer:
    """Takes the place of `testcontainers.kafka.KafkaContainer`. It is no subclass: that constructor calls Docker.

    `image`, and the methods that only concern Docker, have no effect. Those that need a real container raise
    NotImplementedError. `with_nodes` and `cluster` are Ottla's own.
    """

    def __init__(
        self,
        image: str = "",
        port: int = 9093,
        wait_strategy_check_string: str = "",
        listener_name: str = "PLAINTEXT",
        security_protocol: str = "PLAINTEXT",
        **kwargs: Any,
    ) -> None:
        self.image = image
        self.port = int(kwargs.get("port_to_expose", port))
        self.listener_name = listener_name
        self.security_protocol = security_protocol
        self.kraft_enabled = False
        self.boot_command = ""
        self.cluster_id = "MkU3OEVBNTcwNTJENDM2Qk"
        self.listeners = f"{listener_name}://0.0.0.0:{self.port}"
        self.security_protocol_map = f"{listener_name}:{security_protocol}"
        self._defaults = {name: getattr(self, name) for name in _VARIABLES}
        self.env: dict[str, object] = {
            **(kwargs.get("env") or {}),
            "KAFKA_LISTENERS": self.listeners,
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": self.security_protocol_map,
        }
        self._host_port: int | str = 0
        self._nodes = 1
        self._cluster: _ContainerCluster | None = None
        self.with_kwargs(**kwargs)

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def cluster(self) -> Cluster:
        """The brokers, for faults such as `container.cluster.kill(1)`."""
        return self._running()

    def _running(self) -> _ContainerCluster:
        if self._cluster is None:
            raise RuntimeError("The container is not running. Call start() first.")
        return self._cluster

    @property
    def status(self) -> str:
        """Either "running" or "not_started"."""
        return "not_started" if self._cluster is None else "running"

    def with_nodes(self, count: int) -> Self:
        """Set the number of brokers, from 1 to 9."""
        self._nodes = count
        return self

    def with_env(self, key: str, value: object) -> Self:
        """Set a `KAFKA_…` variable, as for Ottla's image."""
        self.env[key] = value
        return self

    def with_envs(self, **variables: object) -> Self:
        """Set several variables."""
        self.env |= variables
        return self

    def with_kraft(self) -> Self:
        """Set `kraft_enabled`. The brokers are the same without it."""
        self.kraft_enabled = True
        return self

    def with_cluster_id(self, cluster_id: str) -> Self:
        """Set the id of the cluster."""
        self.cluster_id = cluster_id
        return self.with_env("CLUSTER_ID", cluster_id)

    def with_bind_ports(self, container: int | str, host: int | str | None = None) -> Self:
        """Give the first broker a fixed port, if `container` is the port for clients."""
        if self._is_client_port(container):
            self._host_port = host or 0
        return self

    def with_kwargs(self, **kwargs: object) -> Self:
        """Refuse those of Docker's arguments that need a real container. The others have no effect."""
        for name in _ARGUMENTS_FOR_DOCKER:
            if kwargs.get(name):
                raise _needs_container(f"The argument {name}")
        return self

    def configure(self) -> None:
        """Turn the attributes that were changed into variables. `start` calls it, and a subclass may set more here."""
        for name, variable in _VARIABLES.items():
            if getattr(self, name) != self._defaults[name]:
                self.with_env(variable, getattr(self, name))

    def _configure(self) -> None:
        """Do nothing. This hook of all containers is for subclasses."""

    def _run_hooks(self) -> None:
        for hook in ("configure", "_configure"):
            try:
                getattr(self, hook)()
            except (NotImplementedError, AttributeError) as error:
                warnings.warn(f"The rest of {hook} has no effect: {error}", stacklevel=3)
        for name in ("boot_command", "tc_start", "_configure_kraft", "_configure_zookeeper"):
            if getattr(self, name, None) and getattr(type(self), name, True) is not getattr(KafkaContainer, name, None):
                warnings.warn(f"{name} has no effect: Ottla runs without a container here.", stacklevel=3)

    def start(self, timeout: float = 30) -> Self:
        """Start the brokers. With OTTLA_TEST_KAFKA, use that Kafka instead."""
        if self._cluster is None:
            self._run_hooks()
            arguments = [f"--container={self.port}", f"--nodes={self._nodes}", f"--port={self._host_port}"]
            self._cluster = _ContainerCluster(arguments, {name: setting(value) for name, value in self.env.items()})
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        """End the brokers. Their data is gone."""
        if self._cluster is not None:
            self._cluster.close()
            self._cluster = None

    def get_bootstrap_server(self) -> str:
        """Return the address of the first broker. `cluster.bootstrap_servers` has all."""
        return self.cluster.bootstrap_servers.split(",")[0]

    def get_container_host_ip(self) -> str:
        """Return the host of the first broker."""
        return self.get_bootstrap_server().rpartition(":")[0]

    def get_exposed_port(self, port: int | str) -> int:
        """Return the port of the first broker. Only the port for clients is mapped."""
        if not self._is_client_port(port):
            raise _needs_container(f"Only the port {self.port} is mapped. get_exposed_port({port})")
        return int(self.get_bootstrap_server().rpartition(":")[2])

    def get_wrapped_container(self) -> _WrappedContainer:
        """Return an object whose `pause` and `unpause` act on all brokers."""
        return _WrappedContainer(self._running())

    def _is_client_port(self, port: int | str) -> bool:
        return str(port).removesuffix("/tcp") == str(self.port)

    def _without_effect(self, *_: object, **__: object) -> Self:
        return self

    with_name = with_exposed_ports = with_network_aliases = with_tmpfs_mount = _without_effect
    maybe_emulate_amd64 = waiting_for = reload = _without_effect

    with_network = _refused("with_network")
    with_command = _refused("with_command")
    with_env_file = _refused("with_env_file")
    with_volume_mapping = _refused("with_volume_mapping")
    with_copy_into_container = _refused("with_copy_into_container")
    copy_into_container = _refused("copy_into_container")
    copy_from_container = _refused("copy_from_container")
    exec = _refused("exec", _OUTAGE)
    wait = _refused("wait")
    get_logs = _refused("get_logs")
    get_container_id = _refused("get_container_id", _OUTAGE)
    get_container_info = _refused("get_container_info")
    get_docker_client = _refused("get_docker_client", _OUTAGE)
    create_file = _refused("create_file")
    tc_start = _refused("tc_start")
