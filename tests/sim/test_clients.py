"""Clients in virtual time, under all kinds of faults: their history is linearizable, applied once, and durable."""

from collections import Counter
from collections.abc import Callable, Iterator
from functools import cache
from itertools import pairwise, product
from typing import Any

import pytest

from raftsim.bughunt.swarm.client_requests import get
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.check import OK, VIOLATED, Map, Operation, linearizable
from raftsim.check.client_history.client_guarantees import exactly_once, freshness, lost_writes
from raftsim.machine.sessions import Sessions
from raftsim.sim.clients import Clients, Load
from raftsim.sim.workload import Mix
from raftsim.sim.world import World
from tests.bughunt.mutants.injection import force_stale_reads
from tests.depth import scaled
from tests.sim.chaos import Chaos

LOADS = {
    "closed": Load(clients=6),
    "closed, with lists": Load(clients=4, mix=Mix(lists=2, cas=0)),
    "closed, without sessions": Load(clients=6, sessions=False),
    "open": Load(clients=3, open_loop_interval_s=0.2, mix=Mix(keys=6)),
    "impatient": Load(clients=6, answer_timeout_s=0.05, patience_s=0.2),
}


def check_history(world: World, clients: Clients, mix: Mix) -> list[Operation]:
    """Read every key at the end. Returns the history, which must pass all checks."""
    final = {}
    for key in mix.names():
        variable = world.request(elected(world), get(key)).value["variable"]
        final[key] = variable and variable["Items"]["value"]
    history = clients.history()
    history_result = linearizable(history, Map())
    assert history_result.verdict == OK, str(history_result)
    assert freshness(history, Map()) == []
    assert exactly_once(history, Map()) == []
    assert lost_writes(history, final, world.now, Map()) == []
    return history


SEEDS = range(scaled(3))


@cache
def run_with_faults(seed: int, name: str) -> tuple[World, Clients]:
    """A cluster after a storm, and its clients."""
    chaos, load = Chaos(seed), LOADS[name]
    clients = Clients(chaos.world, load, seed)
    chaos.inject_faults(6)
    clients.stop()
    heal_and_verify(chaos.world, retire=not chaos.setup.protected, corrupt=chaos.losses.corrupt)
    assert chaos.world.run_until(lambda: clients.idle, load.patience_s + 5)
    return chaos.world, clients


@pytest.mark.parametrize("name", LOADS)
@pytest.mark.parametrize("seed", SEEDS)
def test_histories_under_faults_pass_all_checks(seed: int, name: str) -> None:
    check_history(*run_with_faults(seed, name), LOADS[name].mix)


def test_fault_runs_cover_all_outcomes_and_operations() -> None:
    outcomes: Counter[str] = Counter()
    functions: Counter[str] = Counter()
    for seed, name in product(SEEDS, LOADS):
        _, clients = run_with_faults(seed, name)
        outcomes += clients.outcomes
        functions += Counter(operation.function for operation in clients.history())
    assert all(outcomes[kind] > 20 for kind in ("ok", "refused", "unknown")), outcomes
    assert all(functions[function] > 20 for function in ("get", "put", "cas", "delete")), functions


def run_without_faults(seed: int, load: Load, for_s: float = 3) -> tuple[World, Clients]:
    world = World(3, seed=seed)
    elected(world)
    clients = Clients(world, load, seed)
    world.run(for_s)
    clients.stop()
    assert world.run_until(lambda: clients.idle, 10)
    return world, clients


def test_history_is_deterministic() -> None:
    first, second, other = (run_without_faults(seed, LOADS["open"])[1].history() for seed in (1, 1, 2))
    assert first == second != other


def test_only_open_loop_clients_overlap_requests() -> None:
    assert not any(overlaps(run_without_faults(1, LOADS["closed"])[1].history()))
    _, clients = run_without_faults(1, Load(clients=1, open_loop_interval_s=0.005))
    history = clients.history()
    assert len({operation.process for operation in history}) == len(history) > 300
    assert any(second.called < (first.returned or 0) for first, second in pairwise(history))


def overlaps(history: list[Operation]) -> Iterator[bool]:
    """For each operation, yield whether it started before its process's previous operation returned."""
    last: dict[str, Operation] = {}
    for operation in history:
        before = last.get(operation.process)
        yield before is not None and before.returned is not None and operation.called < before.returned
        last[operation.process] = operation


def test_duplicate_application_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    def forgetful(machine: Sessions, index: int, id: int, sequence: int, command: bytes) -> dict[str, Any]:
        del id, sequence
        return {"outcome": "ok", "value": machine._machine.apply(index, command)}

    monkeypatch.setattr(Sessions, "_apply_once", forgetful)
    assert any_run_shows(lambda history: bool(exactly_once(history, Map())))


def test_stale_reads_are_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    force_stale_reads(monkeypatch)
    assert any_run_shows(
        lambda history: linearizable(history, Map()).verdict == VIOLATED and bool(freshness(history, Map()))
    )


def any_run_shows(has_bug: Callable[[list[Operation]], bool]) -> bool:
    """Whether one of a few storms shows the bug."""
    for seed in range(10):
        chaos = Chaos(seed)
        clients = Clients(chaos.world, LOADS["impatient"], seed)
        chaos.inject_faults(6)
        if has_bug(clients.history()):
            return True
    return False
