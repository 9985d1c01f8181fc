"""Every interface behaves the same in these tests. Each covers a lot, because live clusters are slow to start.

A busy machine can cause an election at any time, so requests that should succeed are retried.
"""

from itertools import count

import pytest

from tests.conformance.conftest import SIMULATED

SERVERS = {"n1", "n2", "n3"}


def write_next(cluster, numbers):
    """Write the next number until a write is acknowledged, and return that number as a string."""
    values = []

    def is_acknowledged():
        values.append(str(next(numbers)))
        return cluster.write(values[-1]) == "ok"

    cluster.until(is_acknowledged)
    return values[-1]


@pytest.mark.parametrize("interface", SIMULATED)
def test_time_passes_while_a_condition_is_false(run):
    def body(cluster):
        cluster.leader()
        cluster.kill("leader")
        assert "leader" not in cluster.roles().values()
        cluster.until(lambda: "leader" in cluster.roles().values())

    run(body)


def test_failover_and_quorum_loss(run):
    def body(cluster):
        numbers = count(1)
        cluster.leader()
        before = cluster.commit_index()
        value = write_next(cluster, numbers)
        assert cluster.commit_index() > before

        old = cluster.leader()
        cluster.kill(old)
        assert cluster.leader(other_than=old) != old
        cluster.until(lambda: cluster.roles().keys() == SERVERS - {old})
        cluster.until(lambda: cluster.read() == value)
        cluster.restart(old)
        cluster.until(lambda: cluster.roles().keys() == SERVERS)
        value = write_next(cluster, numbers)

        # If the second isolation replaced the first, the removal would have a quorum.
        first, second = sorted(SERVERS - {cluster.leader()})
        cluster.isolate(first)
        cluster.isolate(second)
        assert cluster.remove(second, within="1s") != "ok"
        cluster.until(lambda: cluster.configuration() == (SERVERS, set()))
        cluster.heal()
        cluster.until(lambda: cluster.read() == value)
        if hasattr(cluster, "verify"):
            cluster.verify()

    run(body)


def test_replacing_a_peer(run, interface):
    def body(cluster):
        def change(request, voters, non_voters):
            outcomes = []

            def is_done():
                outcomes.append(request())
                return outcomes[-1] == "ok" or cluster.configuration() == (voters, non_voters)

            cluster.until(is_done)
            cluster.until(lambda: cluster.configuration() == (voters, non_voters))
            assert set(outcomes) != {"refused"}
            if interface in SIMULATED:
                assert outcomes == ["ok"]

        cluster.leader()
        assert cluster.add() == "ok"
        cluster.until(lambda: cluster.configuration() == (SERVERS, {"n4"}))
        change(lambda: cluster.promote("n4"), SERVERS | {"n4"}, set())
        removed = min(SERVERS - {cluster.leader()})  # the first server that `follower` would otherwise select
        change(lambda: cluster.remove(removed), (SERVERS | {"n4"}) - {removed}, set())
        cluster.until(lambda: cluster.remove(removed) == ("error" if interface == "cli" else "refused"))

        cluster.leader()
        cluster.kill("follower")
        cluster.until(lambda: len(cluster.roles()) == 3)
        cluster.until(lambda: removed in cluster.roles())
        value = write_next(cluster, count(1))
        cluster.until(lambda: cluster.read() == value)

    run(body)
