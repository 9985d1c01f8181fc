"""A stream that resumes at a dropped index reports the gap, and only then."""

import asyncio
import json
from contextlib import suppress
from itertools import permutations
from typing import Any

import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables
from raftsim.server import change_events, node
from tests.agent_sim.steps import FREQUENT_SNAPSHOTS, recover, request


def write(world: AgentWorld, count: int = 1) -> list[int]:
    """Write a variable and return its indexes. Each write is followed by an entry that changes nothing."""
    assert world.run_until(lambda: world.leader() is not None, 60)
    indexes = []
    for _ in range(count):
        indexes.append(request(world, world.leader(), "/v1/var/a", "PUT", '{"Items": {"k": "v"}}')["ModifyIndex"])
        request(world, world.leader(), "/v1/var/absent", "DELETE")
    world.run(3)
    return indexes


def streamed(world: AgentWorld, name: str, index: int, topic: str = "*") -> list[tuple[str, int]]:
    async def program(context: Any) -> None:
        url = f"{world.url(name)}/v1/event/stream?index={index}&topic={topic}"
        with suppress(TimeoutError):
            async with asyncio.timeout(2), context.http() as http, http.get(url) as response:
                async for line in response.content:
                    events.extend((event["Topic"], event["Index"]) for event in json.loads(line).get("Events", []))
                pytest.fail("the stream ended")

    events: list[tuple[str, int]] = []
    world.call(program)
    return events


def check_every_index(world: AgentWorld, name: str, written: list[int]) -> None:
    kept = [index for _, index in streamed(world, name, 0)]
    dropped = max(set(written) - set(kept))
    for index in range(1, written[-1] + 3):
        gap = [("Gap", dropped)] if index <= dropped else []
        rest = [other for other in kept if other >= index] or kept[-1:]
        assert streamed(world, name, index) == [*gap, *(("Variable", other) for other in rest)]
    assert streamed(world, name, dropped, "Node:x") == [("Gap", dropped)]


def test_no_gap_if_nothing_was_dropped() -> None:
    with AgentWorld(3) as world:
        written = write(world, 3)
        world.crash("n1")
        world.restart("n1")
        world.run(5)
        assert streamed(world, "n1", 1) == [("Variable", index) for index in written]


def test_no_gap_after_a_snapshot_without_changes() -> None:
    with AgentWorld(1, config=FREQUENT_SNAPSHOTS) as world:
        write(world, 0)
        for _ in range(20):
            request(world, "n1", "/v1/var/absent", "DELETE")
        world.crash("n1")
        world.restart("n1")
        world.run(5)
        assert streamed(world, "n1", 1) == []


def test_full_buffer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(change_events, "MAX_BATCHES", 4)
    with AgentWorld(1) as world:
        check_every_index(world, "n1", write(world, 7))


def test_restart_from_a_snapshot() -> None:
    with AgentWorld(1, config=FREQUENT_SNAPSHOTS) as world:
        written = write(world, 10)
        world.crash("n1")
        world.restart("n1")
        world.run(5)
        check_every_index(world, "n1", written + write(world))


@pytest.mark.parametrize("catch_up", ["snapshot", "replay"])
def test_catching_up(catch_up: str, monkeypatch: pytest.MonkeyPatch) -> None:
    if catch_up == "replay":
        monkeypatch.setattr(node, "FAR_BEHIND_ENTRIES", -1)
    with AgentWorld(3, config=FREQUENT_SNAPSHOTS if catch_up == "snapshot" else {}) as world:
        written = write(world)
        follower = next(name for name in world.names if name != world.leader())
        world.cut_links([link for link in permutations(world.names, 2) if follower in link])
        written += write(world, 10)
        world.heal()
        world.run(10)
        check_every_index(world, follower, written)


def test_restore() -> None:
    with AgentWorld(1) as world:
        written = write(world, 2)
        request(world, "n1", "/v1/operator/snapshot", "PUT", request(world, "n1", "/v1/operator/snapshot"))
        restored = request(world, "n1", "/v1/var/a")["ModifyIndex"]
        (last,) = write(world)
        assert streamed(world, "n1", written[-1] + 1) == [("Gap", restored), ("Variable", last)]
        assert streamed(world, "n1", restored + 1) == [("Variable", last)]


def test_custom_machine_reports_its_snapshot() -> None:
    with AgentWorld(1, config=FREQUENT_SNAPSHOTS | {"raftsim.machine": f"{__name__}:custom_machine"}) as world:
        written = write(world, 10)
        assert streamed(world, "n1", written[0])[0] == ("Variable", written[0])
        world.crash("n1")
        world.restart("n1")
        world.run(5)
        (topic, dropped), *rest = streamed(world, "n1", written[0])
        assert (topic, rest) == ("Gap", [("Variable", index) for index in written if index > dropped])


@pytest.mark.parametrize("machine", [{}, {"raftsim.machine": f"{__name__}:custom_machine"}], ids=["default", "custom"])
@pytest.mark.parametrize("event", ["restart", "restore", "recovery"])
def test_client_that_resumes_after_its_highest_index_gets_a_gap_at_most_once(
    event: str, machine: dict[str, str]
) -> None:
    def resume() -> list[str]:
        events = streamed(world, "n1", max(received) + 1)
        received.extend(index for _, index in events)
        return [topic for topic, _ in events]

    def restart() -> None:
        world.crash("n1")
        world.restart("n1")
        world.run(5)

    with AgentWorld(1, config=FREQUENT_SNAPSHOTS | machine) as world:
        received = write(world, 10)
        for _ in range(20):  # The snapshot ends after the last change.
            request(world, "n1", "/v1/var/absent", "DELETE")
        if event == "restart":
            restart()
        elif event == "restore":
            request(world, "n1", "/v1/operator/snapshot", "PUT", request(world, "n1", "/v1/operator/snapshot"))
        else:
            recover(world, "n1")
        world.run(10)
        # The other two events change every variable's index. A custom snapshot doesn't say when its state changed.
        assert ("Gap" in resume()) == (event != "restart" or bool(machine))
        assert "Gap" not in resume()
        if not machine:
            restart()
            assert "Gap" not in resume()
        assert write(world) == [streamed(world, "n1", max(received) + 1)[0][1]]


def custom_machine() -> Sessions:
    return Sessions(Variables())
