"""The strategies for property tests find bugs, and end with few steps."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import find, given, settings

from raftsim.machine import Machine
from raftsim.scenario.model.target import InvariantBroken
from raftsim.testing import TestedCluster, clusters, faults
from tests.machine.tickets import Forgetful, Silent, Tickets

FEW = settings(deadline=None, max_examples=30, database=None, derandomize=True)


def sell(cluster: TestedCluster, steps: list[dict[str, Any]]) -> list[int]:
    """The numbers of tickets that a client gets between faults."""
    outcomes = []
    for step in steps:
        cluster.fault(step)
        outcomes.append(cluster.command(b"sell"))
    return [outcome.value for outcome in outcomes if outcome.kind == "ok"]


def test_lists_of_faults_shrink() -> None:
    assert find(faults(), lambda steps: {"crash": "leader"} in steps, settings=FEW) == [{"crash": "leader"}]
    assert len(find(faults(), lambda steps: len(steps) >= 12, settings=FEW)) == 12


def test_a_right_machine_gives_no_number_twice() -> None:
    @FEW
    @given(clusters(machine=Tickets), faults())
    def rule(cluster: TestedCluster, steps: list[dict[str, Any]]) -> None:
        numbers = sell(cluster, steps)
        assert len(numbers) == len(set(numbers))

    rule()


@pytest.mark.parametrize("machine", [Forgetful, "tests.machine.tickets:Forgetful"])
def test_a_counter_that_is_missing_from_the_snapshot_is_found(machine: str | Callable[[], Machine]) -> None:
    @settings(FEW, phases=[phase for phase in FEW.phases if phase.name != "shrink"])
    @given(clusters(machine=machine), faults())
    def rule(cluster: TestedCluster, steps: list[dict[str, Any]]) -> None:
        sell(cluster, steps)

    with pytest.raises(InvariantBroken) as broken:
        rule()
    assert re.search(
        r"returned \d+ instead of \d+ for 'sell' at index \d+: its snapshot is missing part", str(broken.value)
    )


def test_a_machine_without_samples() -> None:
    cluster = TestedCluster.simulated(1, machine=Silent)
    assert cluster.command(b"sell").value == 1
    with pytest.raises(RuntimeError, match="has no sample_requests"):
        cluster.put(1)


def test_a_cluster_of_variables() -> None:
    cluster = TestedCluster.simulated(1)
    assert cluster.write("a", "b").kind == "ok"
    assert [cluster.value("a"), cluster.value("b")] == ["b", None]
    for _ in range(2):  # impossible the second time, which does nothing
        cluster.fault({"crash": "all"})
    assert cluster.write("a", "c").kind == "refused"
    cluster.repair()
    assert cluster.value("a") == "b"
