"""A name that's only imported under `TYPE_CHECKING` works in any annotation outside a `Replicated` class."""

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, precondition, rule

from raftsim.embed.arguments import create_machine
from raftsim.machine.sessions import Sessions
from raftsim.scenario import Cluster, InvariantBroken
from raftsim.testing import ClusterStateMachine, clusters, on_every_replica, simulate
from tests.depth import scaled
from tests.replicated.banks import Bank

if TYPE_CHECKING:
    from decimal import Decimal as Unimported

SHORT = settings(max_examples=scaled(2, at_least=2), phases=[Phase.generate], deadline=None)


@pytest.fixture
async def leader(virtual_cluster: Unimported) -> Unimported:
    return virtual_cluster.leader


async def test_virtual_test_and_fixture(virtual_cluster: Unimported, leader: Unimported) -> Unimported:
    assert virtual_cluster.leader == leader


@pytest.mark.raftsim(nodes=1)
def test_marker_of_a_test_that_may_request_the_fixture(request: Unimported):
    assert "raftsim_cluster" not in request.fixturenames


def test_factory_of_an_embedded_server():
    def new_bank() -> Unimported:
        return Bank()

    assert isinstance(create_machine(new_bank), Sessions)


def test_program_and_factory_of_simulate(tmp_path):
    def new_bank() -> Unimported:
        return Bank()

    async def main(cluster: Unimported) -> Unimported:
        await cluster.call(Bank.transfer, "bob", "c", 1)
        return (await cluster.call(Bank.balance, "c")).value

    assert simulate(main, machine=new_bank, trace=tmp_path / "run.jsonl") == 1


def test_local_state_machine_is_replayed():
    @dataclass
    class Hasher:
        unused: Unimported | None = None

        def check_command(self, data: Unimported) -> None: ...
        def query(self, query: Unimported) -> None: ...
        def snapshot(self) -> Unimported:
            return iter([b""])

        def restore(self, _: Unimported) -> Unimported:
            yield

        def replace(self, *_: Unimported) -> Unimported:
            yield

        def apply(self, _: int, data: Unimported, *, modulus: int = 1000) -> int:
            return hash(data) % modulus

    cluster = Cluster.simulated(machine=partial(Hasher))
    cluster.wait_for_leader()
    assert cluster.command(b"a").ok
    with pytest.raises(InvariantBroken, match="two processes differ"):
        cluster.finish()


@pytest.mark.hypothesis
def test_property():
    leaders = []

    @SHORT
    @given(clusters(nodes=3))
    def check(cluster: Unimported) -> Unimported:
        leaders.append(cluster.wait_for_leader())

    check()
    assert leaders


def test_rules_and_invariants():
    called = set()

    class Transfers(ClusterStateMachine):
        inject_fault = change_membership = recover = None
        machine: Unimported = Bank

        @initialize()
        def prepare(self) -> Unimported:
            called.add("prepare")

        @precondition(lambda _: True)
        @rule(amount=st.just(1))
        def transfer(self, amount: Unimported) -> Unimported:
            self.cluster.call(Bank.transfer, "bob", "c", amount)

        @invariant()
        def holds(self) -> Unimported:
            called.add("holds")

        @on_every_replica
        def is_bank(self, bank: Unimported) -> Unimported:
            called.add(type(bank).__name__)

    Transfers.TestCase.settings = settings(SHORT, stateful_step_count=4)
    Transfers.TestCase().runTest()
    assert called == {"prepare", "holds", "Bank"}
