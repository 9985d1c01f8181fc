"""Interrupt an agent's startup at every disk operation, and check the state after the next start.

The agents run on a simulated file system and open no sockets, so each case supplies the outcome of discovery.
"""

import json
from collections.abc import AsyncIterator, Callable
from contextlib import closing
from copy import deepcopy
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from random import Random
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from raftsim.agent.agent import Agent
from raftsim.agent.cluster_file import read_cluster_file
from raftsim.agent.config import AgentConfig, load
from raftsim.agent.joining import Joining
from raftsim.agent.runtime import Runtime
from raftsim.agent.server_files import node_id_for
from raftsim.agent.waiting_server import WaitingServer
from raftsim.network.live_server import LiveServer
from raftsim.raft.config import Server, initial, of
from raftsim.raft.log import COMMAND, CONFIG, Entry, HardState, Restored, SnapshotMeta, bootstrapped
from raftsim.raft.output import Write
from raftsim.server.discovery_view import Decision
from raftsim.server.history import History
from raftsim.server.storage import wal
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.inspection import inspect
from raftsim.sim.simulated_file_system import SimFileSystem
from raftsim.sim.simulated_files import PowerCut, SimFiles
from tests.depth import stride

A, B, C = (f"127.0.0.1:{port}" for port in (4647, 4657, 4667))
SERVER_DIR = Path("/simulated/data/server")
SMALL_SEGMENTS = wal.WalSettings(segment_bytes=1024)  # Preallocating full-size ones would take most of the time.
RAFT = SERVER_DIR / "raft"
THREE = of(A, B, C)
LOG = [Entry(0, CONFIG, THREE), Entry(1, COMMAND, b"a"), Entry(2, COMMAND, b"b"), Entry(2, CONFIG, THREE)]
SNAPSHOT = SnapshotMeta(2, 1, THREE, 1)


@dataclass
class NewMember:
    """A start without data. `decision` is None if the server bootstraps alone."""

    server_block: dict[str, Any]
    decision: Decision | None = None
    has_cluster_file: bool = False
    has_old_plan: bool = False

    def prepare(self, files: SimFileSystem) -> None:
        if self.has_old_plan:
            with closing(
                DataDir.open(SERVER_DIR, cluster_id="old", server_id=A, files=files, settings=SMALL_SEGMENTS)
            ) as data:
                data.bootstrap(bootstrapped(of(A, B)))
            files.write(SERVER_DIR / "cluster.json", b'{"cluster_id": "old", "first_servers": [], "settings": {}}')

    def check(self, files: SimFileSystem, agent: Agent) -> None:
        stored = inspect(SERVER_DIR, files, SMALL_SEGMENTS.segment_bytes)
        sole_server = Server(agent.id, A, incarnation=stored.identity.incarnation)
        decision = self.decision or Decision(agent.cluster_id, History(agent.cluster_id), initial([sole_server]))
        assert stored.restored == (bootstrapped(decision.first) if decision.first else Restored())
        assert (stored.identity.cluster_id, stored.identity.known_history) == (decision.cluster_id, decision.history)
        assert stored.identity.server_id == agent.id
        assert files.read(SERVER_DIR / "node-id").decode() == (agent.id if agent.raft_protocol == 3 else node_id_for(A))
        cluster_file = read_cluster_file(SERVER_DIR, files)
        assert (cluster_file and cluster_file.cluster_id) == (decision.cluster_id if self.has_cluster_file else None)


@dataclass
class Recovery:
    """A start with a peers.json that lists `survivors`, after which the server must be in `term`."""

    server_block: dict[str, Any]
    survivors: list[str]
    term: int
    mounts: tuple[Path, ...] = ()
    decision: None = None

    def prepare(self, files: SimFileSystem) -> None:
        for path in self.mounts:
            files.mount(path)
        with closing(
            DataDir.open(SERVER_DIR, cluster_id="c", server_id=A, files=files, settings=SMALL_SEGMENTS)
        ) as data:
            data.append([Write(1, HardState(2, B), 1, LOG)])
            data.save_snapshot(SNAPSHOT, [b"state"])
        files.write(RAFT / "peers.json", json.dumps(self.survivors).encode())

    def check(self, files: SimFileSystem, agent: Agent) -> None:
        id_at = node_id_for if agent.raft_protocol == 3 else str
        members = initial(Server(id_at(address), address) for address in self.survivors)
        assert (agent.id, files.read(SERVER_DIR / "node-id").decode()) == (id_at(A), node_id_for(A))
        stored = inspect(SERVER_DIR, files, SMALL_SEGMENTS.segment_bytes)
        assert stored.restored.entries == [LOG[2], Entry(2, CONFIG, members)]
        assert stored.snapshots == [(replace(SNAPSHOT, config=members), len(b"state"))]
        assert (stored.restored.hard.term, stored.restored.hard.founder) == (self.term, True)
        assert stored.identity.known_history == History(agent.history_id, recoveries=1)
        assert files.read(SERVER_DIR / "recovered-histories").decode() == f"{agent.history_id}\n"
        assert not {"peers.json", "recovering"} & set(files.directory(RAFT).names())

        parent = RAFT if RAFT in self.mounts else SERVER_DIR
        (backup_dir,) = (parent / name for name in files.directory(parent).names() if name.startswith("before-"))
        backup = inspect(backup_dir, files, SMALL_SEGMENTS.segment_bytes)
        assert backup.restored == Restored(HardState(2, B), LOG, snapshot=SNAPSHOT)
        assert backup.identity.known_history == History("c")
        assert json.loads(files.read(backup_dir / "raft" / "peers.json")) == self.survivors


LISTED = {"bootstrap_expect": 3, "retry_join": [B, C]}
BOOTSTRAP = Decision("c", History("h"), THREE)
JOIN = Decision("c", History("h", 1), None)
CASES = {
    "bootstrap alone": NewMember({"bootstrap_expect": 1, "raft_protocol": 3}),
    "bootstrap from a list": NewMember(LISTED, BOOTSTRAP),
    "bootstrap by discovery": NewMember({"bootstrap_expect": 3, "retry_join": [B]}, BOOTSTRAP, has_cluster_file=True),
    "bootstrap with a new plan": NewMember(LISTED, BOOTSTRAP, has_old_plan=True),
    "join": NewMember({"retry_join": [B], "raft_protocol": 3}, JOIN, has_cluster_file=True),
    "recover alone": Recovery(LISTED, [A], term=2),
    "recover on a mount point": Recovery(LISTED, [A, B], term=1_000_002, mounts=(RAFT,)),
    "recover with a new ID": Recovery({"raft_protocol": 3}, [A, B], term=1_000_002),
    "recover by copying": Recovery(LISTED, [A], term=2, mounts=(RAFT / "wal", RAFT / "snapshots")),
}
FAILURES: dict[str, Callable[[SimFiles, Random], None]] = {
    "lose everything unsynced": lambda disk, _: disk.lose_unsynced(),
    "lose a random part": SimFiles.crash,
    "kill": lambda disk, _: disk.restarted(),
}


@pytest.fixture(params=CASES)
def case(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> NewMember | Recovery:
    case = CASES[request.param]
    monkeypatch.setattr(WaitingServer, "decide", AsyncMock(return_value=case.decision))
    monkeypatch.setattr(LiveServer, "start", AsyncMock())
    monkeypatch.setattr(Joining, "start", Mock())
    return case


def prepare(case: NewMember | Recovery) -> tuple[AgentConfig, SimFileSystem]:
    files = SimFileSystem()
    config_dir = Path("/etc/simulated")
    document = {"data_dir": str(SERVER_DIR.parent), "server": {"enabled": True, **case.server_block}}
    document["raftsim"] = {"bootstrap_wait": "0s"}
    files.make_directory(config_dir)
    files.write(config_dir / "agent.json", json.dumps(document).encode())
    case.prepare(files)
    files.disk.keep_all()
    return load([config_dir], {}, dev=False, files=files), files


async def become_member(config: AgentConfig, files: SimFileSystem) -> Agent:
    agent = Agent(config, None, pytest.fail, files=files, runtime=Runtime(wal_settings=SMALL_SEGMENTS))
    if agent.is_waiting:
        await agent.find_cluster()
    return agent


def cut_power_at(disk: SimFiles, operation: int) -> None:
    """Cut the power before the operation with this number, or halfway through it if it's a write."""
    numbers = count()

    def witness(_name: str, _path: str, size: int) -> None:
        if next(numbers) == operation:
            disk.power = size // 2

    disk.witness = witness


async def interrupted_starts(
    config: AgentConfig, before: SimFileSystem, failure: str, first: int = 0, step: int = 1
) -> AsyncIterator[SimFileSystem]:
    """Yield the files that a start leaves behind if it fails at operation `first`, at `first + step`, and so on."""
    for operation in count(first, step):
        files = deepcopy(before)
        cut_power_at(files.disk, operation)
        try:
            await become_member(config, files)
        except PowerCut:
            print(f"{failure} at operation {operation}")  # noqa: T201 - pytest shows it if the test fails
            files.disk.witness = None
            FAILURES[failure](files.disk, Random(operation))
            yield files
        else:
            assert operation > 0
            assert files.disk.power is None, "the agent ignored a failed operation"
            return


async def check_next_start(case: NewMember | Recovery, config: AgentConfig, files: SimFileSystem) -> None:
    agent = await become_member(config, files)
    case.check(files, agent)
    # The server may now vote and acknowledge writes, so everything that it started from must be durable.
    files.disk.lose_unsynced()
    case.check(files, agent)


async def test_completed_start_survives_power_loss(case: NewMember | Recovery) -> None:
    await check_next_start(case, *prepare(case))


@pytest.mark.parametrize("failure", FAILURES)
async def test_start_succeeds_after_a_failure_at_any_operation(case: NewMember | Recovery, failure: str) -> None:
    config, before = prepare(case)
    first = list(FAILURES).index(failure) % stride()  # Together, the failures interrupt every operation at any depth.
    async for files in interrupted_starts(config, before, failure, first, stride()):
        await check_next_start(case, config, files)


@pytest.mark.soak
@pytest.mark.parametrize("failure", FAILURES)
async def test_start_succeeds_after_a_kill_and_a_second_failure(case: NewMember | Recovery, failure: str) -> None:
    config, before = prepare(case)
    rng = Random(failure)
    step = 10  # Testing every pair of operations would take minutes for each case.
    async for killed in interrupted_starts(config, before, "kill"):
        async for files in interrupted_starts(config, killed, failure, rng.randrange(step), step):
            await check_next_start(case, config, files)
