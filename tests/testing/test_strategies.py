"""The Hypothesis strategies find bugs and shrink to a few steps."""

from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import Phase, find, given, settings

from raftsim.machine import Machine
from raftsim.scenario.model.target import InvariantBroken
from raftsim.testing import TestedCluster, clusters, faults
from tests.depth import scaled
from tests.machine.tickets import Forgetful, Silent, Tickets


def sell(cluster: TestedCluster, steps: list[dict[str, Any]]) -> list[int]:
    """Buy a ticket after each step, and return the numbers of the acknowledged sales."""
    outcomes = []
    for step in steps:
        cluster.fault(step)
        outcomes.append(cluster.command(b"sell"))
    return [outcome.value for outcome in outcomes if outcome.kind == "ok"]


def test_fault_lists_shrink() -> None:
    assert find(
        faults(), lambda steps: {"crash": "leader"} in steps, settings=settings(max_examples=scaled(50, at_least=50))
    ) == [{"crash": "leader"}]
    assert (
        len(find(faults(), lambda steps: len(steps) >= 12, settings=settings(max_examples=scaled(50, at_least=50))))
        == 12
    )


@pytest.mark.hypothesis
def test_correct_machine_never_sells_duplicate_tickets() -> None:
    sales: list[int] = []

    @given(clusters(machine=Tickets), faults())
    def check(cluster: TestedCluster, steps: list[dict[str, Any]]) -> None:
        numbers = sell(cluster, steps)
        assert len(numbers) == len(set(numbers))
        sales.append(len(numbers))

    check()
    assert sum(count > 1 for count in sales) > len(sales) / 4, "too few examples could have had a duplicate"


@pytest.mark.parametrize("machine", [Forgetful, "tests.machine.tickets:Forgetful"])
@pytest.mark.hypothesis
def test_incomplete_snapshot_is_detected(machine: str | Callable[[], Machine]) -> None:
    @settings(phases=[Phase.generate], report_multiple_bugs=False)
    @given(clusters(machine=machine), faults())
    def check(cluster: TestedCluster, steps: list[dict[str, Any]]) -> None:
        sell(cluster, steps)

    with pytest.raises(InvariantBroken, match=r"'sell'.*snapshot is missing"):
        check()


def test_put_requires_sample_requests() -> None:
    cluster = TestedCluster.simulated(1, machine=Silent)
    assert cluster.command(b"sell").value == 1
    with pytest.raises(RuntimeError, match="has no sample_requests"):
        cluster.put(1)


def test_variables_survive_full_outage() -> None:
    cluster = TestedCluster.simulated(1)
    assert cluster.write("a", "b").kind == "ok"
    assert [cluster.value("a"), cluster.value("b")] == ["b", None]
    for _ in range(2):  # The second step is impossible, so it does nothing.
        cluster.fault({"crash": "all"})
    assert cluster.write("a", "c").kind == "refused"
    cluster.repair()
    assert cluster.value("a") == "b"
