"""Kill, pause, and partition servers under load from 32 clients with sessions, then check the client history."""

import asyncio
import json
import time
from collections import Counter
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from random import Random

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.sim.workload import Mix, with_values
from tests.acceptance.historians import IMPATIENT, PATIENT, check_history, historian, until_all_succeed, work_beside
from tests.acceptance.nemesis import KINDS, Nemesis, until_converged

pytestmark = [pytest.mark.integration, pytest.mark.live]

SERVERS, CLIENTS = 5, 32
CAS = Mix("soak/cas/", keys=40)  # many keys: a key with too many concurrent operations cannot be checked
LISTED = Mix("soak/list/", keys=4, cas=0, lists=4)
LAST_KEY = "soak/last"
CALM_BOUND_S = 60.0  # generous: this machine may be busy

NewCluster = Callable[..., LocalCluster]


@pytest.mark.parametrize(
    ("for_s", "seed"), [(6, 1), pytest.param(600, 2, marks=[pytest.mark.soak, pytest.mark.timeout(2_400)])]
)
async def test_history_is_linearizable_under_faults(
    new_cluster: NewCluster, tmp_path: Path, for_s: float, seed: int
) -> None:
    """Run clients and faults for `for_s` seconds, repair the cluster, read every key, and check the history."""
    cluster = new_cluster(SERVERS, faults=True)
    addresses = [node.plan.rpc_address for node in cluster.nodes.values()]
    nemesis = Nemesis(cluster, Random(f"{seed}/nemesis"), 0.5, 3.0)
    until = time.monotonic() + for_s
    async with AsyncExitStack() as stack:
        # Every fourth client gives up soon. It uses no lists: with unknown outcomes, they take too long to check.
        kinds = [(IMPATIENT, [CAS]), *[(PATIENT, [CAS, CAS, LISTED])] * 3]
        clients = [
            await historian(stack, addresses, f"c{number}", *kinds[number % len(kinds)], seed)
            for number in range(CLIENTS)
        ]
        async with asyncio.TaskGroup() as tasks:
            breaking = tasks.create_task(nemesis.work(until))
            for client in clients:
                tasks.create_task(work_beside(breaking, client))
        await until_all_succeed(clients, LAST_KEY, CALM_BOUND_S)
        await until_converged(cluster, CALM_BOUND_S)
        reader = await historian(stack, addresses, "reader", PATIENT, [CAS], seed)
        for key in (*CAS.names(), *LISTED.names(), LAST_KEY):
            assert await reader.get(key), f"{key} cannot be read"
    history = with_values(operation for client in (*clients, reader) for operation in client.history)
    outcomes = sum((client.outcomes for client in clients), Counter[str]())
    report = {"operations": len(history), "outcomes": outcomes, "faults": nemesis.faults, "terms": nemesis.terms}
    report |= {"functions": Counter(operation.function for operation in history), "dropped": nemesis.dropped}
    problems, verdicts = check_history(history, reader)
    print(json.dumps(report | verdicts))  # noqa: T201 - the result of a soak test
    if problems:
        lines = [f"{operation} index {operation.index}\n" for operation in history]
        (tmp_path / "history.txt").write_text("".join(lines))
    assert problems == [], f"see {tmp_path / 'history.txt'}"
    assert_not_vacuous(outcomes, nemesis)


def assert_not_vacuous(outcomes: Counter[str], nemesis: Nemesis) -> None:
    assert outcomes["ok"] > 500, outcomes
    assert {f"{kind} leader" for kind in KINDS} <= nemesis.faults.keys()
    assert nemesis.dropped > 0
    assert nemesis.terms[1] > nemesis.terms[0]
