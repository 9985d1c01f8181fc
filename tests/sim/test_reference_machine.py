"""Test the comparison of a custom state machine against a reference that never restarts."""

import re
from collections.abc import Callable

import pytest

from raftsim.machine.base import Machine
from raftsim.machine.sessions import Sessions
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command, Outcome, Query
from raftsim.sim.clients import Clients, Load
from raftsim.sim.reference_machine import Reference
from raftsim.sim.world import World
from raftsim.trace.events import OUTCOME, REQUEST, Event
from tests.machine.tickets import Forgetful, ForgetsSold, Moody, Tickets

EARLY = NodeSettings(snapshot_threshold_entries=5, trailing_entries=0)


def after_a_crash(machine: Callable[[], Machine]) -> str:
    """Restart the leader under client load, and return the first violation, or "" if there's none."""
    world = World(3, seed=1, machine=lambda: Sessions(machine()), compared=True, strict=False, node_settings=EARLY)
    assert world.reference is not None
    clients = Clients(world, Load(2), seed=1, samples=world.reference.samples)
    assert world.run_until(lambda: len(clients.operations) > 100, 10)
    crashed = world.leader()
    assert crashed is not None
    world.crash(crashed)
    world.run(1)
    world.restart(crashed)
    world.run(2)
    assert clients.outcomes[OK] > 200
    assert {violation.invariant for violation in world.violations[:1]} <= {"equal answers"}
    return world.violations[0].sentence if world.violations else ""


@pytest.mark.parametrize(
    ("machine", "reported"),
    [
        (
            Forgetful,
            r"n\d returned \d+ instead of \d+ for 'sell' at index \d+: its snapshot is missing part of the state",
        ),
        (ForgetsSold, r"n\d returned \d+ instead of \d+ for \('sold',\) after index \d+: its snapshot is missing .*"),
        (Moody, r"n\d returned .* for 'sell' .*: the same commands produce different results"),
        (Tickets, ""),
    ],
)
def test_the_violation_explains_the_cause(machine: Callable[[], Machine], reported: str) -> None:
    assert re.fullmatch(reported, after_a_crash(machine))


def test_different_initial_state_is_detected() -> None:
    instances = []

    class Odd(Tickets):
        def __init__(self) -> None:
            super().__init__()
            instances.append(self)
            self.last = 1000 * (len(instances) == 2)

    expected = r"state\[0\] is 1000 instead of 0: its state depends on something other than the commands"
    assert re.search(expected, after_a_crash(Odd))


def test_reference_follows_operator_restore() -> None:
    world = World(3, seed=1, machine=Tickets, compared=True, node_settings=EARLY)
    for _ in range(3):
        world.request("n1", Command(b"sell"))
    restored = world.restore("n1", iter([b"[70, 50]"]))
    assert world.run_until(lambda: restored.outcome is not None, 10)
    assert [world.request("n2", Command(b"sell")).value, world.request("n3", Query(("sold",))).value] == [71, 51]


def test_wrong_client_result_is_detected() -> None:
    reported: list[str] = []
    reference = Reference(Tickets, lambda _, sentence: reported.append(sentence))
    reference.applied("n1", 3, b"sell", 1, restored=False)
    for number, answer in enumerate([1, 2]):
        reference.observe(Event(0.0, "n1", REQUEST, (number, Command(b"sell"))))
        reference.observe(Event(0.0, "n1", OUTCOME, (number, Outcome(OK, answer))))
    (message,) = reported
    assert re.search(r"n1 returned 2 .*'sell'", message)
