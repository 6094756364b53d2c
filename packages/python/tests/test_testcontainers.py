import socket

import pytest
from confluent_kafka import KafkaException, Producer
from testcontainers.community.kafka import KafkaContainer as RealContainer

import ottla
from ottla.testcontainers import KafkaContainer


@pytest.fixture(autouse=True)
def docker(monkeypatch):
    """A listener in the place of Docker's socket. No test may connect to it."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        monkeypatch.setenv("DOCKER_HOST", f"tcp://127.0.0.1:{server.getsockname()[1]}")
        yield
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_choices_can_be_read_back():
    container = KafkaContainer(port=9888, listener_name="OUTER", security_protocol="SASL_PLAINTEXT")
    assert (container.port, container.listener_name, container.security_protocol) == (9888, "OUTER", "SASL_PLAINTEXT")
    assert [container.kraft_enabled, container.with_kraft().kraft_enabled] == [False, True]


def test_variables_nodes_and_faults():
    with KafkaContainer("apache/kafka").with_kraft().with_env("KAFKA_NUM_PARTITIONS", 2).with_nodes(3) as container:
        producer = Producer(
            {"bootstrap.servers": f"{container.get_container_host_ip()}:{container.get_exposed_port(9093)}"}
        )
        with container.cluster.scope(timeout=30) as kafka:
            kafka.create_topic("orders")
            assert len(producer.list_topics(timeout=30).brokers) == 3
            container.cluster.kill(container.cluster.leader_of("orders", 1))
            producer.produce("orders", b"apples", partition=1)
            assert kafka.next("orders") == "apples"
    with pytest.raises(RuntimeError, match="not running"):
        container.get_bootstrap_server()


@pytest.mark.parametrize(
    ("call", "name"),
    [
        (lambda: KafkaContainer().with_network(object()), "with_network"),
        (lambda: KafkaContainer().exec("ls"), "exec"),
        (lambda: KafkaContainer(volumes=[("a", "b", "ro")]), "volumes"),
    ],
)
def test_a_call_that_needs_a_container_is_refused_by_name(call, name):
    with pytest.raises(NotImplementedError, match=f"{name} needs a real container.*Ottla's image"):
        call()


def test_a_real_kafka_takes_its_place(monkeypatch):
    with ottla.Cluster() as real:
        monkeypatch.setenv("OTTLA_TEST_KAFKA", real.bootstrap_servers)
        with KafkaContainer() as container:
            assert container.get_bootstrap_server() == real.bootstrap_servers


def test_the_option_replaces_only_the_kafka_container(run_pytest, pytester):
    pytester.makeconftest("from testcontainers.kafka import KafkaContainer; assert hasattr(KafkaContainer, 'cluster')")
    source = """
        import testcontainers.kafka
        from testcontainers.community.kafka import KafkaContainer, RedpandaContainer
        from testcontainers.core.container import DockerContainer

        def test_unchanged():
            assert issubclass(RedpandaContainer, DockerContainer)
            assert testcontainers.kafka.KafkaContainer is KafkaContainer
            with KafkaContainer() as kafka:
                assert kafka.get_bootstrap_server().startswith("127.0.0.1:")
    """
    run_pytest(source, "--ottla-testcontainers", "-Wignore::DeprecationWarning").assert_outcomes(passed=1)


def test_it_has_each_public_method_of_the_real_class():
    methods = [name for name in dir(RealContainer) if not name.startswith("_") and not name.isupper()]
    assert "with_kraft" in methods
    assert [name for name in methods if not hasattr(KafkaContainer, name)] == []


def test_a_paused_container_responds_only_after_unpause():
    with KafkaContainer().with_env("KAFKA_NODE_ID", 7) as container:
        wrapped = container.get_wrapped_container()
        wrapped.pause()
        assert wrapped.status == "paused"
        producer = Producer({"bootstrap.servers": container.get_bootstrap_server()})
        with pytest.raises(KafkaException):
            producer.list_topics(timeout=0.3)
        wrapped.unpause()
        assert list(producer.list_topics(timeout=30).brokers) == [7]
        with pytest.raises(NotImplementedError, match=r"kill needs a real container.*cluster\.pause"):
            wrapped.kill()
        wrapped.pause()


def test_attributes_and_hooks_are_obeyed_or_named():
    class Own(KafkaContainer):
        def configure(self):
            super().configure()
            login = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a";'
            self.with_env("KAFKA_SASL_JAAS_CONFIG", login)

        def tc_start(self):
            self.create_file(b"", "/start.sh")

    container = Own()
    container.cluster_id = "4L6g3nShT-eMCtK--X86sw"
    container.listeners = "OUTER://0.0.0.0:9093"
    container.security_protocol_map = "OUTER:SASL_PLAINTEXT"
    login = {"sasl.mechanism": "PLAIN", "sasl.username": "alice", "sasl.password": "a"}
    with pytest.warns(UserWarning, match="tc_start has no effect"):
        container.start()
    with container:
        address = container.get_bootstrap_server()
        producer = Producer({"bootstrap.servers": address, "security.protocol": "SASL_PLAINTEXT", **login})
        assert producer.list_topics(timeout=30).cluster_id == container.cluster_id
