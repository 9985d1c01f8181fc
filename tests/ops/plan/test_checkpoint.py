"""A checkpoint puts objects back as they were, so each further failure meets the same cluster."""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from itertools import count
from random import Random
from types import CellType

import pytest

from raftsim.ops.plan import rehearsal
from raftsim.ops.plan.checkpoint import checkpoint
from raftsim.ops.plan.rehearsal import rehearse
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.trace.digest import Digest
from tests.ops.plan.plans import PLANS, plan


@dataclass(slots=True)
class Slotted:
    value: object


class Both(Slotted):
    """It has a slot and a dict."""


def restore(undo):
    for call, arguments in undo:
        call(*arguments)


@pytest.mark.parametrize(
    ("make", "change"),
    [
        (lambda: [1, [2]], lambda one: one.pop().append(3)),
        (list, lambda one: one.append(3)),
        (lambda: {"a": 1, "b": 2}, lambda one: one.update(a=one.pop("a"))),
        (lambda: ({1},), lambda one: one[0].add(2)),
        (lambda: Counter(a=2), lambda one: one.update("ab")),
        (lambda: defaultdict(list, a=[]), lambda one: one["a"].append(one["b"])),
        (lambda: deque([1, 2], maxlen=2), lambda one: one.append(3)),
        (lambda: bytearray(b"a"), lambda one: one.extend(b"b")),
        (lambda: Both(Slotted(1)), lambda one: setattr(one.value, "value", 2)),
    ],
)
def test_containers_and_slots_can_be_restored_repeatedly(make, change) -> None:
    one = make()
    undo = checkpoint(one)
    for _ in range(2):
        change(one)
        assert repr(one) != repr(make())
        restore(undo)
        assert repr(one) == repr(make())


def test_objects_referenced_by_callables_are_restored() -> None:
    rng, numbers, defaults, calls = Random(1), [1], [], 0
    both = Both(0)
    both.old = 1

    def change(default=defaults):
        nonlocal calls
        calls += 1
        default.append(1)
        both.new = vars(both).pop("old")

    functions = [change, rng.random, partial(numbers.append, 2)]
    undo = checkpoint(functions)
    first = [function() for function in functions]
    restore(undo)
    assert (calls, numbers, defaults, vars(both), rng.random()) == (0, [1], [], {"old": 1}, first[1])


@pytest.mark.parametrize(
    "hidden",
    [(one for one in "ab"), iter([1]), count(), sha256(), OrderedDict(), Slotted.__new__(Slotted), CellType()],
    ids=type,
)
def test_unrestorable_state_has_no_checkpoint(hidden) -> None:
    assert checkpoint([Both({"key": hidden})]) is None


FIVE = {"name": "five", "cluster": {"nodes": 5}}
OTHER_PLANS = {
    "snapshots": plan(FIVE | {"settings": {"snapshot_threshold_entries": 20}}, "stop n2; put {count: 90}; start n2"),
    "files": plan(FIVE | {"disks": {"form": "bytes"}}, "stop n1; start n1"),
    "autopilot": plan({"name": "a", "cluster": {"nodes": 3, "product": "nomad"}}, "add n4; wait 15s; leave n1"),
}
SAMPLE = ("stop one of four", *OTHER_PLANS)
digests = []  # a global, so that no checkpoint has it


def observe(event):
    digests[-1](event)


@pytest.mark.parametrize(
    "name", [name if name in SAMPLE else pytest.param(name, marks=pytest.mark.soak) for name in PLANS | OTHER_PLANS]
)
def test_restored_checkpoint_matches_full_replay(name, monkeypatch) -> None:
    chosen = PLANS[name].plan if name in PLANS else OTHER_PLANS[name]
    play, made, played = rehearsal._Simulation._try, [], []

    def digested(future, futures):
        digests.append(Digest())
        result = future(futures)
        played.append((result, digests.pop().hexdigest()))
        return result

    def counted(root):
        made.append(checkpoint(root))
        return made[-1]

    def futures_with(save):
        digests[:], played[:] = [lambda _: None], []
        monkeypatch.setattr(rehearsal, "checkpoint", save)
        return rehearse(chosen.scenario(chosen.steps), 0, 0, 2), [*played]

    monkeypatch.setattr(rehearsal, "SimTarget", partial(SimTarget, observers=[observe]))
    monkeypatch.setattr(rehearsal._Simulation, "_try", lambda futures, future: play(futures, partial(digested, future)))
    assert futures_with(counted) == futures_with(lambda _: None)
    assert made
    assert all(made), "the simulator has a new kind of object, which makes plans slow"
