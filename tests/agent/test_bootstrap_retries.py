"""`retry_max` and `start_join` don't interrupt live agents that are agreeing on a cluster ID."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from tests.agent.machines import Machines
from tests.agent.processes import running, wait_until

pytestmark = pytest.mark.live


def server(expect: int, protocol: int = 2, **server_join: Any) -> dict[str, Any]:
    return {"enabled": True, "raft_protocol": protocol, "bootstrap_expect": expect, "server_join": server_join}


def wait_for_leader(machines: Machines) -> None:
    numbers = range(1, len(machines.rpc) + 1)
    wait_until(lambda: all(machines.asked(number, "/v1/status/leader") for number in numbers))


def test_server_with_a_complete_list_waits_for_a_late_server(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    patient, impatient = server(3, retry_join=machines.rpc), server(3, start_join=machines.rpc)
    with ExitStack() as stack:
        stack.enter_context(running(*machines.agent(1, server=patient))).wait_for("found 1 of 3 servers")
        stack.enter_context(running(*machines.agent(2, server=impatient))).wait_for("found 2 of 3 servers")
        stack.enter_context(running(*machines.agent(3, server=impatient)))
        wait_for_leader(machines)


def test_start_join_fails_if_no_peer_is_reachable(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    with running(*machines.agent(1, server=server(3, start_join=machines.rpc))) as agent:
        assert agent.wait() == 1
    assert "gave up after 1 attempt:" in agent.output


def test_one_attempt_is_enough_if_the_other_server_is_the_coordinator(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 2)
    machines.rpc.sort()
    with running(*machines.agent(1, expect=2)) as coordinator:
        coordinator.wait_for("found 1 of 2 servers")
        with running(*machines.agent(2, server=server(2, protocol=3, start_join=machines.rpc[:1]))):
            wait_for_leader(machines)


def test_listed_server_whose_start_join_is_its_own_address_waits(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 2)
    settings: dict[str, Any] = {
        "server": server(2, start_join=machines.rpc[:1]),
        "raftsim": {"servers": [{"address": address} for address in machines.rpc]},
    }
    with running(*machines.agent(1, **settings)) as first:
        first.wait_for("found 1 of 2 servers")
        with running(*machines.agent(2, **settings)):
            wait_for_leader(machines)
