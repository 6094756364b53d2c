"""The plugin, seen from test files that run in a pytest of their own."""

import ottla


def test_a_project_without_kafka_pays_nothing_and_keeps_its_own_names(run_pytest):
    run_pytest("""
        import sys
        import pytest

        @pytest.fixture
        def kafka():
            return "mine"

        @pytest.mark.kafka("any meaning")
        def test_own_fixture(kafka):
            assert kafka == "mine"
            assert "ottla" not in sys.modules
    """).assert_outcomes(passed=1)


def test_a_failed_wait_shows_the_line_of_the_test_and_the_state(run_pytest):
    result = run_pytest(
        """
        import pytest

        def test_waits(kafka, topic):
            kafka.send(topic, "seen")
            kafka.next(topic, lambda value: value == "other", timeout=0.1)

        @pytest.mark.asyncio
        async def test_awaits(kafka, topic):
            kafka.send(topic, "seen")
            await kafka.aio.assert_records(topic, ["other"], timeout=0.1)
    """,
        "-p",
        "asyncio",
        "-o",
        "asyncio_default_fixture_loop_scope=function",
    )
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines([">*kafka.next(*", "E*WaitTimeoutError: None of 1 unread record matches*", "E*seen*"])
    result.stdout.no_re_match_line(r".*(ottla|futures)/\w+\.py")


def test_marks_override_each_other_and_the_defaults(run_pytest, pytester):
    pytester.makeconftest("""
        import pytest

        @pytest.fixture(scope="session")
        def ottla_options():
            return {"nodes": 2, "config": {"num.partitions": 4}}
    """)
    run_pytest("""
        import os
        import pytest

        def test_defaults(kafka):
            assert kafka.bootstrap_servers.count(":") == 2
            assert os.environ["KAFKA_BOOTSTRAP_SERVERS"] == kafka.bootstrap_servers

        @pytest.mark.kafka(nodes=3, timeout=0.5)
        class TestMarked:
            @pytest.mark.kafka(nodes=1)
            def test_marks(self, kafka, topic):
                assert kafka.bootstrap_servers.count(":") == 1
                kafka.send(topic, "fits", partition=3)
                with pytest.raises(AssertionError, match="500 ms"):
                    kafka.next("nothing")

        def test_variables_are_gone():
            assert "OTTLA_CONTROL" not in os.environ
    """).assert_outcomes(passed=3)


def test_wider_fixtures_keep_their_topics_and_other_tests_do_not_see_them(run_pytest):
    run_pytest("""
        import pytest

        def names(kafka):
            return [topic["name"] for topic in kafka.cluster.topics()]

        @pytest.fixture(scope="session")
        def of_session(session_kafka):
            return session_kafka.create_topic("of-session")

        @pytest.fixture(scope="class")
        def of_class(class_kafka):
            return class_kafka.create_topic("of-class")

        class TestOfAClass:
            def test_first(self, kafka, of_class):
                kafka.create_topic("of-test")

            def test_begins_a_wider_fixture(self, kafka, of_session):
                assert names(kafka) == [of_session]

            def test_last(self, kafka, of_class):
                assert names(kafka) == [of_class]

        def test_alone(kafka):
            assert names(kafka) == []

        def test_later(kafka, of_session):
            assert names(kafka) == [of_session]
    """).assert_outcomes(passed=5)


def test_mistakes_with_marks_and_fixtures_are_named(run_pytest):
    result = run_pytest("""
        import pytest

        @pytest.mark.kafka(3)
        def test_positional(kafka): ...

        @pytest.mark.kafka(node=3)
        def test_mistyped(kafka): ...

        @pytest.mark.kafka(nodes=3)
        def test_other_options(kafka, module_kafka): ...

        def test_two_clusters(kafka, module_kafka, session_kafka): ...
    """)
    result.assert_outcomes(errors=4)
    result.stdout.fnmatch_lines(
        ["*only keywords*", "*unexpected keyword argument 'node'*", "*Put the mark on the class*", "*only one of them*"]
    )


def test_a_cluster_serves_the_next_test_unless_an_open_client_knows_a_fixed_topic(run_pytest):
    run_pytest("""
        from confluent_kafka import Consumer, Producer

        addresses, left_open = [], []

        def write(kafka, topic):
            addresses.append(kafka.bootstrap_servers)
            producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
            producer.produce(topic, "hello")
            assert producer.flush(30) == 0
            return producer

        def test_closes_its_clients(kafka):
            write(kafka, "orders").close()
            settings = {"group.id": "billing", "auto.offset.reset": "earliest"}
            with Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings}) as consumer:
                consumer.subscribe(["orders"])
                assert consumer.poll(30).value() == b"hello"

        def test_leaves_a_client_of_a_fresh_topic(kafka, topic):
            left_open.append(write(kafka, topic))

        def test_leaves_a_client_of_a_fixed_topic(kafka):
            left_open.append(write(kafka, "orders"))

        def test_gets_another_cluster(kafka):
            assert addresses[0] == addresses[1] == addresses[2] != kafka.bootstrap_servers
    """).assert_outcomes(passed=4)


def test_the_test_after_a_dead_cluster_gets_a_new_one(run_pytest):
    run_pytest("""
        def test_ends_it(kafka):
            kafka.cluster.close()

        def test_next(kafka, topic):
            kafka.send(topic, "hello")
    """).assert_outcomes(passed=2, errors=1)


def test_against_another_kafka_faults_are_skipped_with_the_reason(run_pytest, monkeypatch):
    with ottla.Cluster() as other:
        monkeypatch.setenv("OTTLA_TEST_KAFKA", other.bootstrap_servers)
        result = run_pytest(
            f"""
            import pytest

            def test_round_trip(kafka, topic):
                assert kafka.bootstrap_servers == {other.bootstrap_servers!r}
                kafka.send(topic, "hello")
                assert kafka.next(topic) == "hello"

            @pytest.mark.kafka(nodes=3)
            def test_failover(kafka, topic):
                kafka.cluster.kill(kafka.cluster.leader_of(topic))
            """,
            "-rs",
        )
        result.assert_outcomes(passed=1, skipped=1)
        result.stdout.fnmatch_lines(["SKIPPED*OTTLA_TEST_KAFKA*"])
        assert other.topics() == []
