"""The initial state and the exactness of snapshots, in simulation."""

from dataclasses import dataclass, field
from typing import Any

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from raftsim.machine import InvalidRequest
from raftsim.machine.class_defaults import INITIAL_STATE
from raftsim.machine.plain_class import adapted
from raftsim.machine.sessions import session_command
from raftsim.replicated import Call, Replicated, command
from raftsim.scenario import Cluster, InvariantBroken
from raftsim.testing import ClusterStateMachine
from tests.depth import scaled
from tests.replicated.banks import Bank
from tests.replicated.test_adapter import saved

QUICK = settings(ClusterStateMachine.TestCase.settings, max_examples=scaled(3, at_least=3), phases=[Phase.generate])


@dataclass
class Lists(Replicated):
    first: list[int] = field(default_factory=list)
    second: list[int] = field(default_factory=list)
    extra: Any = field(default_factory=lambda: {(1, 2)})
    padding: list[str] = field(default_factory=list)

    @command
    def pad(self, size: int) -> None:
        self.padding.append("a" * min(abs(size), 100_000))

    @command
    def link(self, is_shared: bool) -> None:
        self.second = self.first if is_shared else []


@dataclass
class RicherBank(Bank):
    balances: dict[str, int] = field(default_factory=lambda: {"alice": 7, "carol": 8})


@pytest.mark.parametrize("wrap", [lambda data: data, lambda data: session_command(1, 1, data)])
def test_a_client_cannot_replace_the_state(wrap):
    with pytest.raises(InvalidRequest):
        adapted(Bank()).check_command(wrap(INITIAL_STATE + saved(Bank({"eve": 1}))))


def test_every_server_starts_from_the_first_leaders_defaults():
    numbers = iter(range(1000))
    with Cluster.simulated(machine=lambda: Bank({"alice": 100 + next(numbers), "bob": 0})) as cluster:
        cluster.send(Call(Bank.transfer, "alice", "bob", 1), within=5).unwrap()
        assert len({cluster.send(Call(Bank.balance, "alice"), via=name).unwrap() for name in cluster.names}) == 1


@pytest.mark.hypothesis
def test_a_rehearsal_accepts_a_changed_default():
    class Upgrade(ClusterStateMachine):
        machine = RicherBank
        previous_machine = Bank
        derive_calls = True

    run_state_machine_as_test(Upgrade, settings=QUICK)


@pytest.mark.parametrize("padding", [0, 20_000, 100_000], ids=["small", "over the budget", "large"])
def test_a_simulation_blames_the_command_that_shares_an_object(padding):
    with pytest.raises(InvariantBroken) as raised, Cluster.simulated(machine=Lists) as cluster:  # noqa: PT012
        cluster.send(Call(Lists.pad, padding), within=5).unwrap()
        for is_shared in [False] * 20 + [True]:
            cluster.call(Lists.link, is_shared)
        for _ in range(20):
            cluster.call(Lists.pad, 1)
    assert """'link {"is_shared":true}'""" in str(raised.value)
    assert "Lists.first and Lists.second have the same list" in str(raised.value)


@pytest.mark.hypothesis
def test_a_derived_test_finds_a_shared_object(tmp_path):
    class Sharing(ClusterStateMachine):
        machine = Lists
        derive_calls = (Lists.link,)
        failure_directory = tmp_path

    with pytest.raises(InvariantBroken, match=r"link .*Lists\.first and Lists\.second have the same list"):
        run_state_machine_as_test(Sharing, settings=QUICK)
