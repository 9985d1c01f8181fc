"""A replicated class runs in every kind of simulation, and a failure points to its method."""

from dataclasses import dataclass, field
from functools import partial
from types import ModuleType

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from raftsim.agent.import_state_machine import GivenMachine
from raftsim.base.errors import VacuousTestWarning
from raftsim.bughunt.explore.machine_orders import explore_orders
from raftsim.bughunt.swarm import swarm_run
from raftsim.client import Client
from raftsim.replicated import Call, Replicated, command
from raftsim.replicated.capture import Capture
from raftsim.scenario import Cluster, InvariantBroken
from raftsim.server.node import Node
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import Command
from raftsim.sim.disk import DiskModel
from raftsim.sim.reference_machine import LARGE_STATE
from raftsim.sim.world import World
from raftsim.testing import ClusterStateMachine, on_every_replica, simulate
from tests.depth import scaled
from tests.replicated import banks
from tests.replicated.banks import Bank, Declined


class Banking(ClusterStateMachine):
    machine = Bank
    derive_calls = True

    @on_every_replica
    def conserved(self, bank):
        assert sum(bank.balances.values()) == 200


def run(machine, calls, tier="protocol"):
    with Cluster.simulated(machine=machine, tier=tier) as cluster:
        cluster.wait_for_leader()
        return [cluster.call(getattr(machine, name), *arguments) for name, *arguments in calls]


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_outcomes(tier):
    calls = [("transfer", "bob", "c", 500), ("balance", "c"), ("balance", 1), *[("transfer", "bob", "c", 1)] * 20]
    rejected, failed, invalid, *_, last = run(Bank, calls, tier)
    assert {rejected.kind, failed.kind, invalid.kind} == {"refused"}
    with pytest.raises(Declined, match="500"):
        rejected.unwrap()
    assert "KeyError: 'c' (Bank.balance at banks.py:" in failed.detail
    assert "$.name" in invalid.detail
    assert last.unwrap() == 80


def test_run_reports_an_exception_in_a_query():
    lines = []
    with Cluster.simulated(machine=Bank, on_output=lines.append) as cluster:
        cluster.wait_for_leader()
        cluster.call(Bank.balance, "nobody")
    assert any(line.text.startswith("warning:") and "KeyError: 'nobody'" in line.text for line in lines)


@pytest.mark.parametrize("tier", ["protocol", "agent"])
@pytest.mark.parametrize(
    ("machine", "calls", "message"),
    [
        (banks.RandomId, [("open_account",)], "different results"),
        (banks.SetOrder, [("enter", "a"), ("enter", "b"), ("draw",)], "order of a set"),
        *[(banks.ReadsYear, [("year", clock)], "rely on the time") for clock in range(4)],
        (banks.IntegerRate, [("quote",)], "IntegerRate.rate has the type int"),
        (banks.RejectsLate, [("transfer", "bob", "zoë", 2)], '"target":"zoë"'),
        (banks.RejectsLate, [("transfer", "bob", "c", 2)], r"balances\['bob'\] is 98 instead of 100"),
        (banks.Undeclared, [("transfer", "bob", "c", 2)], r"entry at index \d+: KeyError"),
        (banks.WritingQuery, [("balance", "c")], "changed the state"),
        (banks.HiddenState, [("receipt",)] * 2, "1 instead of 2 after a restart"),
        (banks.WrongType, [("share", "bob", "c")], "WrongType.balances: Expected `int`"),
    ],
)
def test_a_bug_is_reported_with_its_method(machine, calls, message, tier):
    with pytest.raises(InvariantBroken, match=message) as raised:
        run(machine, calls, tier)
    assert f"{machine.__name__}.{calls[-1][0]} at banks.py:" in str(raised.value)


@pytest.mark.hypothesis
@pytest.mark.parametrize(
    ("bank", "message"),
    [(banks.SelfTransfer, "conserved failed .*SelfTransfer.transfer"), (banks.ReadsClock, "ReadsClock.audit .*audits")],
)
def test_derived_calls_find_a_bug(bank, message, tmp_path):
    class Buggy(Banking):
        machine = bank
        failure_directory = tmp_path

    with pytest.raises(InvariantBroken, match=message):
        run_state_machine_as_test(
            Buggy,
            settings=settings(Buggy.TestCase.settings, max_examples=scaled(500, at_least=500), phases=[Phase.generate]),
        )


def test_a_skipped_replay_is_noted(monkeypatch):
    lines = []
    cluster = Cluster.simulated(0, lines.append, machine=Bank)
    cluster.send(Call(Bank.transfer, "alice", "bob", 1), within=5).unwrap()
    with monkeypatch.context() as patch:
        patch.setattr("sys.platform", "emscripten")
        with pytest.warns(VacuousTestWarning, match="browser"):
            cluster.finish()
    assert "browser" in lines[-1].text


def local_class():
    class Local(banks.ReadsYear):
        pass

    return Local


@pytest.mark.parametrize("machine", [lambda: banks.ReadsYear({"zoë": 1}), partial(banks.ReadsYear, {}), local_class()])
def test_any_factory_is_replayed(machine):
    with pytest.raises(InvariantBroken, match="two processes differ"), Cluster.simulated(machine=machine) as cluster:
        cluster.send(Call(banks.ReadsYear.year, 0), within=5)


def test_a_local_generic_class_with_records_is_replayed():
    @dataclass
    class Tag:
        name: str

    @dataclass
    class Store[T](Replicated):
        items: list[T] = field(default_factory=list)

        @command
        def list(self, item: T) -> list[int]:
            self.items.append(item)
            return [hash(item.name)]

    class Tags(Store[Tag]):
        pass

    with pytest.raises(InvariantBroken, match="two processes differ"), Cluster.simulated(machine=Tags) as cluster:
        cluster.send(Call(Tags.list, Tag("a")), within=5)


def test_factory_that_uses_a_lazy_module_is_replayed(monkeypatch):
    monkeypatch.setattr(banks, "__class__", type("LazyModule", (ModuleType,), {}))
    test_any_factory_is_replayed(lambda: banks.ReadsYear({"zoë": 1}))


@pytest.mark.parametrize(
    ("machine", "call", "message"),
    [
        (banks.RejectsLate, Call(Bank.transfer, "1", "nobody", 1), "changed the state before it raised"),
        (banks.WritingQuery, Call(Bank.balance, "nobody"), "changed the state"),
        (banks.HiddenState, Call(banks.HiddenState.receipt), "after a restart"),
    ],
)
def test_a_large_state_is_checked(machine, call, message):
    cluster = Cluster.simulated(machine=lambda: machine(dict.fromkeys(map(str, range(5000)), 100)))
    for _ in range(15):
        cluster.send(Call(Bank.transfer, "1", "2", 1), within=5).unwrap()
    assert LARGE_STATE in cluster._context.target.reference.notes()
    with pytest.raises(InvariantBroken, match=message):
        [cluster.send(call), cluster.send(call)]


def test_a_result_of_another_type_keeps_the_outcome():
    @command
    def transfer(_, source: str, target: str, amount: int) -> str: ...

    outcome = Cluster.simulated(machine=Bank).send(Call(transfer, "alice", "bob", 1), within=5)
    assert (outcome.kind, outcome.reason) == ("ok", "bad result")


def test_deriving_calls_needs_a_replicated_class():
    with pytest.raises(TypeError, match="derive_calls requires"):
        type("Test", (ClusterStateMachine,), {"derive_calls": True})


def test_the_swarm_and_explore_derive_their_requests():
    assert swarm_run.run(1, 2.0, machine=GivenMachine(Bank)).verdict == "pass"
    assert not explore_orders(GivenMachine(Bank), 1, 100).violation
    assert "HiddenState.receipt" in explore_orders(GivenMachine(banks.HiddenState), 2, 100).violation


@pytest.mark.virtual(machine=Bank)
async def test_virtual_cluster(virtual_cluster):
    async with Client(map(virtual_cluster.rpc_address, virtual_cluster.names)) as client:
        virtual_cluster.kill("leader")
        assert await client.call(Bank.transfer, "alice", "bob", 1) == 99
    assert (await virtual_cluster.call(Bank.balance, "bob")).unwrap() == 101


@pytest.mark.parametrize("machine", [banks.Undeclared, banks.RejectsLate])
def test_simulate_reports_a_bug(machine):
    async def main(cluster):
        await cluster.call(machine.transfer, "bob", "c", 1)

    with pytest.raises(InvariantBroken, match=f"{machine.__name__}.transfer"):
        simulate(main, machine=machine)


def test_a_large_snapshot_is_spread_over_turns(monkeypatch):
    slices_per_turn = []
    turn, advance = Node.turn, Capture.advance

    def counted_turn(node):
        slices_per_turn.append(0)
        turn(node)

    def counted_advance(capture):
        slices_per_turn[-1] += not capture.is_complete
        advance(capture)

    monkeypatch.setattr(Node, "turn", counted_turn)
    monkeypatch.setattr(Capture, "advance", counted_advance)
    machine = GivenMachine(lambda: Bank(dict.fromkeys(map(str, range(20_000)), 100)))
    disk = DiskModel(save_min_s=1, save_max_s=1)
    world = World(1, machine=machine, disk=disk, node_settings=NodeSettings(snapshot_threshold_entries=4))
    assert all(world.request("n1", Command(Call(Bank.transfer, "1", "2", 1).request)).ok for _ in range(5))
    assert sum(slices_per_turn) >= 20
    assert max(slices_per_turn) <= 2


def test_a_server_stops_at_a_restore_that_only_the_others_can_read():
    class Newer(Bank):
        state_version = 2

    states = iter([Newer(), Newer(), Bank()])
    world = World(3, machine=GivenMachine(lambda: next(states)), strict=False)
    assert world.request("n1", Command(Call(Bank.transfer, "alice", "bob", 1).request)).ok
    world.restore("n1", GivenMachine(Newer)().snapshot())
    world.run(2)
    assert len(world.alive) == 2
    assert "state_version 2" in world.violations[0].sentence
