"""Tests of complete servers in one event loop, with real sockets and files."""

import asyncio
import shutil
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from raftsim.machine.base import UnreadableState
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import put_command
from raftsim.network import live_server
from raftsim.network.discovery_request import request_discovery
from raftsim.network.event_loop import loop_factory, run
from raftsim.network.faults import Faults
from raftsim.network.live_server import LiveServer
from raftsim.network.remote_log import LogRequest
from raftsim.network.transport import TcpNetwork
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest
from raftsim.network.wire.handshake import Hello
from raftsim.raft.config import Server, initial
from raftsim.raft.errors import Diverged, EntriesLost, ProtocolViolation
from raftsim.raft.log import bootstrapped
from raftsim.raft.messages import Append
from raftsim.raft.output import Write
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.server.discovery_view import BOOTSTRAPPING, LEADERLESS, LED, DiscoveryView
from raftsim.server.history import History
from raftsim.server.operator_restore import restore_steps
from raftsim.server.regions import Regions, RegionServer
from raftsim.server.requests import (
    LEADERSHIP_LOST,
    LINK_LOST,
    OK,
    REFUSED,
    STOPPED,
    UNKNOWN,
    Join,
    Outcome,
    ReadMembership,
    RemovePeer,
)
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import StorageError
from tests.network.cluster import NODE_SETTINGS, SETTINGS, Cluster, patient, read
from tests.network.helpers import BOUND_S, info_of, reserved_ports, vote
from tests.polling import eventually

LOOPS = [pytest.param(asyncio.new_event_loop, id="asyncio"), pytest.param(loop_factory(), id="installed")]


async def led_by_n1(path: Path, ports: list[int]) -> Cluster:
    cluster = Cluster(path, ports)
    await cluster.start()
    assert await cluster.leader() == "n1"
    await cluster.agreed()
    return cluster


async def time_out_n1(cluster: Cluster) -> None:
    """Wait for n1 to step down by itself, and for n2 to replace it.

    Only one server has short timeouts at any moment, so a stall can't cause another election.
    """
    cluster.change_settings("n1", SETTINGS)
    await eventually(lambda: cluster.servers["n1"].node.status()["role"] != LEADER)
    cluster.change_settings("n1", patient(SETTINGS))
    cluster.change_settings("n3", replace(patient(SETTINGS), stickiness=False))
    cluster.change_settings("n2", replace(SETTINGS, check_quorum=False))
    assert await cluster.leader("n1") == "n2"


@pytest.mark.parametrize("factory", LOOPS)
def test_cluster_lifecycle(factory: Callable[[], asyncio.AbstractEventLoop], tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        cluster = Cluster(tmp_path, ports)
        await cluster.start()
        leader = await cluster.leader()
        follower, other = sorted(set(cluster.servers) - {leader})

        # a command to the leader, one relayed by a follower, and all kinds of reads on every server
        await cluster.agreed()
        assert (await cluster.put(leader, "a")).kind == OK
        relayed = await cluster.put(follower, "b")
        assert (relayed.kind, relayed.forwarded, relayed.value["result"]) == (OK, True, "ok")
        for server in cluster.servers.values():
            assert await read(server, "b", stale=False) == "b"
        await cluster.agreed()
        for server in cluster.servers.values():
            assert await read(server, "a", stale=True) == "a"

        # the leader stops, the others continue; it restarts and catches up from its disk
        await cluster.stop(leader)
        assert (await cluster.put(await cluster.leader(), "c")).kind == OK
        await cluster.start(leader)
        await cluster.agreed()
        assert await read(cluster.servers[leader], "a", stale=True) == "a"
        assert await read(cluster.servers[leader], "c", stale=True) == "c"

        # a member is removed: it learns of it, and the others continue without it
        leader = await cluster.leader()
        follower, other = sorted(set(cluster.servers) - {leader})
        removed = await cluster.servers[other].call(RemovePeer(id=follower))
        assert removed.kind == OK, removed
        await eventually(lambda: len(cluster.servers[follower].node.status()["configuration"]["servers"]) == 2)
        await cluster.stop(follower)
        assert (await cluster.put(other, "d")).kind == OK
        membership = (await cluster.servers[other].call(ReadMembership())).value
        assert sorted(server["name"] for server in membership["servers"]) == sorted(
            f"{id}.global" for id in (leader, other)
        )
        await cluster.stop()
        assert cluster.failures == []
        assert {"n1 start", "n1 deliver", "n1 synced"} <= set(cluster.events)

    with asyncio.Runner(loop_factory=factory) as runner:
        runner.run(main())


async def test_isolated_leader_is_replaced_and_rejoins_as_a_follower(tmp_path: Path, ports: list[int]) -> None:
    cluster = await led_by_n1(tmp_path, ports)
    old, new = "n1", "n2"
    made = cluster.servers[old].faults
    assert made is not None
    faults = made.links
    faults.block(set(cluster.servers) - {old})
    waiting = asyncio.create_task(cluster.put(old, "lost"))
    await eventually(lambda: cluster.servers[old].node.status()["pending_requests"])
    await time_out_n1(cluster)
    assert await waiting == Outcome(UNKNOWN, reason=LEADERSHIP_LOST)
    assert (await cluster.put(new, "kept")).kind == OK
    assert faults.dropped > 0
    faults.block([])
    await cluster.agreed()
    assert await read(cluster.servers[old], "kept", stale=True) == "kept"
    assert await read(cluster.servers[old], "lost", stale=True) is None
    await cluster.stop()


async def test_pending_requests_are_unknown_when_a_server_stops(tmp_path: Path, ports: list[int]) -> None:
    cluster = Cluster(tmp_path, ports)
    await cluster.start("n1", "n2")
    leader = await cluster.leader()
    (follower,) = set(cluster.servers) - {leader}
    await cluster.agreed()
    server = cluster.servers[leader]
    await cluster.stop(follower)
    waiting = asyncio.create_task(cluster.put(leader, "a"))
    cancelled = asyncio.create_task(cluster.put(leader, "b"))
    await eventually(lambda: server.node.status()["pending_requests"] == 2)
    cancelled.cancel()
    await cluster.stop(leader)
    assert await waiting == Outcome(UNKNOWN, reason=STOPPED)
    assert cancelled.cancelled()
    assert await server.call(ReadMembership(stale=True)) == Outcome(REFUSED, reason=STOPPED)
    await server.stop()  # a second stop has no effect
    assert cluster.failures == []


async def test_failing_disk_stops_the_server_and_nothing_is_acknowledged(
    tmp_path: Path, ports: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = Cluster(tmp_path, ports)
    await cluster.start()
    leader = await cluster.leader()
    follower = min(set(cluster.servers) - {leader})
    await cluster.agreed()

    def fail(_writes: Sequence[Write]) -> None:
        raise StorageError("wal/1: input/output error")

    monkeypatch.setattr(cluster.data[leader], "append", fail)
    relayed = asyncio.create_task(cluster.put(follower, "a"))
    assert (await cluster.put(leader, "a")).kind == UNKNOWN
    await eventually(lambda: cluster.failures == [(leader, "wal/1: input/output error")])
    assert await relayed == Outcome(UNKNOWN, reason=LINK_LOST, forwarded=True)
    assert (await cluster.put(await cluster.leader(leader), "b")).kind == OK
    await cluster.stop()


async def test_leader_whose_disk_hangs_is_replaced(
    tmp_path: Path, ports: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The server keeps running, and becomes a follower once the disk recovers (B17)."""
    cluster = await led_by_n1(tmp_path, ports)
    old, new = "n1", "n2"
    disk_hangs, disk_recovered = threading.Event(), threading.Event()
    append = cluster.data[old].append

    def hang(writes: Sequence[Write]) -> None:
        disk_hangs.set()
        assert disk_recovered.wait(BOUND_S)
        append(writes)

    monkeypatch.setattr(cluster.data[old], "append", hang)
    waiting = asyncio.create_task(cluster.put(old, "waiting"))
    await eventually(disk_hangs.is_set)
    await time_out_n1(cluster)
    assert (await cluster.put(new, "kept")).kind == OK
    assert cluster.servers[old].node.status()["role"] == FOLLOWER
    disk_recovered.set()
    await cluster.agreed()
    assert await read(cluster.servers[old], "kept", stale=True) == "kept"
    assert (await waiting).kind == UNKNOWN
    assert cluster.failures == []
    await cluster.stop()


async def test_internal_error_stops_the_server(
    tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = await led_by_n1(tmp_path, ports)
    leader = "n1"

    def broken(_index: int, _data: bytes) -> None:
        raise AssertionError("an invariant is broken")

    monkeypatch.setattr(cluster.servers[leader]._node.router._machine, "apply", broken)
    assert await cluster.put(leader, "a") == Outcome(UNKNOWN, reason=STOPPED)
    assert cluster.failures == [(leader, "internal error: AssertionError('an invariant is broken')")]
    assert "internal error" in caplog.text
    await cluster.stop()


async def test_server_with_rolled_back_data_directory_stops(tmp_path: Path, ports: list[int]) -> None:
    cluster = await led_by_n1(tmp_path, ports)  # A new leader wouldn't know about earlier acknowledgments.
    leader, follower = "n1", "n2"

    def acknowledged() -> bool:
        statuses = [server.node.status() for server in cluster.servers.values()]
        return any(
            status["followers"] and all(each["match_index"] == status["last_log_index"] for each in status["followers"])
            for status in statuses
        )

    await eventually(acknowledged, "the follower has caught up")
    await cluster.stop(follower)
    shutil.copytree(tmp_path / follower, tmp_path / "older")
    await cluster.start(follower)
    assert (await cluster.put(leader, "a")).kind == OK
    await eventually(acknowledged, "the follower has acknowledged it")
    await cluster.stop(follower)
    shutil.rmtree(tmp_path / follower)
    (tmp_path / "older").rename(tmp_path / follower)
    await cluster.start(follower)
    await eventually(lambda: cluster.failures, "the follower detects the loss")
    ((failed, reason),) = cluster.failures
    assert failed == follower
    assert "acknowledged entries" in reason
    await cluster.stop(follower)
    with pytest.raises(StorageError, match="the log ends at index") as caught:
        cluster.make(follower)
    assert str(caught.value) == reason
    await cluster.stop()


async def test_start_fails_if_port_is_in_use(tmp_path: Path, ports: list[int]) -> None:
    cluster = Cluster(tmp_path, ports)
    await cluster.start("n1")
    cluster.ports["n2"] = cluster.ports["n1"]
    second = cluster.make("n2")
    with pytest.raises(OSError, match=f"127.0.0.1:{ports[0]}: Address already in use"):
        await second.start()
    await second.stop()
    DataDir.open(tmp_path / "n2", cluster_id="c", server_id="n2").close()  # the lock was released
    await cluster.stop()


def test_run_uses_installed_event_loop() -> None:
    async def main() -> str:
        return type(asyncio.get_running_loop()).__module__

    factory = loop_factory()
    assert run(main()) == ("uvloop" if factory is not None else "asyncio.unix_events")


# A leader whose process exits is replaced immediately, without waiting for an election timeout.


async def stopped(cluster: Cluster) -> None:
    await cluster.stop("n1")


async def broken(cluster: Cluster) -> None:
    """Fail n1's disk. Its sockets close immediately, as they would when its process exits."""

    def fail(_writes: Sequence[Write]) -> None:
        raise StorageError("wal/1: input/output error")

    setattr(cluster.data["n1"], "append", fail)  # noqa: B010 - a method, so it cannot be assigned to
    await cluster.put("n1", "a")
    assert cluster.failures == [("n1", "wal/1: input/output error")]


@pytest.mark.parametrize("factory", LOOPS)
@pytest.mark.parametrize("end", [stopped, broken])
def test_fast_failover_skips_election_timeout(
    end: Callable[[Cluster], Awaitable[None]],
    factory: Callable[[], asyncio.AbstractEventLoop],
    tmp_path: Path,
) -> None:
    async def main(ports: list[int]) -> None:
        cluster = await led_by_n1(tmp_path, ports)
        try:
            await end(cluster)
            async with asyncio.timeout(BOUND_S):
                survivor = await cluster.leader("n1")
                assert (await cluster.put(survivor, "b")).kind == OK
        finally:
            await cluster.stop()

    with reserved_ports(3) as ports, asyncio.Runner(loop_factory=factory) as runner:
        runner.run(main(ports))


# an operator's restore, and lease reads

COUNT = 60
VALUE = "x" * 60_000  # 3.6 MB in total, which makes several parts


@pytest.fixture
async def cluster(tmp_path: Path, ports: list[int]) -> AsyncIterator[Cluster]:
    cluster = Cluster(tmp_path, ports)
    yield cluster
    await cluster.stop()


def archive() -> list[bytes]:
    machine = standard_machine()
    for index in range(1, COUNT + 1):
        machine.apply(index, put_command("default", f"k{index}", {"key": VALUE}, None, index))
    return list(machine.snapshot())


async def test_large_restore_reaches_all_servers_and_survives_a_restart(cluster: Cluster) -> None:
    await cluster.start()
    leader = await cluster.leader()
    follower = min(set(cluster.servers) - {leader})
    assert (await cluster.put(follower, "old")).kind == OK
    outcome = await cluster.servers[follower].call_all(restore_steps(archive(), saved_index=0))
    assert outcome == Outcome(OK, {"index": outcome.value["index"]})
    await cluster.agreed()
    servers = list(cluster.servers.values())
    await eventually(
        lambda: all(server.node.status()["snapshot_index"] == outcome.value["index"] for server in servers)
    )
    await cluster.stop()
    await cluster.start()
    await cluster.leader()
    await cluster.agreed()
    assert await read(cluster.servers[follower], "k7", stale=False) == VALUE
    assert await read(cluster.servers[follower], "old", stale=False) is None
    assert cluster.failures == []


async def test_lease_read_skips_heartbeat_round(cluster: Cluster) -> None:
    leases = cluster.settings = replace(SETTINGS, lease_reads=True, fast_failover=False)
    await cluster.start("n1")
    cluster.settings = SETTINGS  # With leases, a new server doesn't vote until its election timeout has passed.
    await cluster.start("n2", "n3")
    leader = cluster.servers[await cluster.leader()]
    for id in cluster.servers:
        cluster.change_settings(id, patient(leases))
    assert (await cluster.put("n1", "a")).kind == OK
    raft = leader._node.raft
    for _ in range(1000):  # a heartbeat may interfere
        round = raft.round
        assert await read(leader, "a", stale=False) == "a"
        if raft.round == round:
            return
    raise AssertionError("every read has cost a round")


@pytest.mark.parametrize(
    ("outcome", "message"),
    [
        (Outcome(REFUSED, reason=STOPPED), "nothing was changed"),
        (Outcome(UNKNOWN, reason=STOPPED), "may have been added"),
    ],
)
async def test_failed_join_reports_whether_it_may_have_taken_effect(
    tmp_path: Path, ports: list[int], monkeypatch: pytest.MonkeyPatch, outcome: Outcome, message: str
) -> None:
    cluster = Cluster(tmp_path, ports[:1])
    await cluster.start()
    try:
        monkeypatch.setattr(cluster.servers["n1"], "client_request", lambda _, done: done(outcome))
        request = DiscoveryRequest(DiscoveryView(info_of("n2", ports[1]), "c"), joins=True)
        response = await request_discovery(f"127.0.0.1:{ports[0]}", request, None)
        assert message in response.refusal
        assert STOPPED in response.refusal
    finally:
        await cluster.stop()


class OfflineServer:
    """Server n1 with a mock network, so that the test provides all of its input."""

    def __init__(self, path: Path) -> None:
        self.network = Mock(TcpNetwork, process="p1")
        self.network.silences.return_value = False
        self.network.check_identity.side_effect = lambda _peer, _process, on_result: on_result("")
        self.data = DataDir.open(path, cluster_id="c", server_id="n1")
        self.failures: list[str] = []

    async def start(self, *, empty: bool = False, **options: Any) -> LiveServer:
        if not empty:
            self.data.bootstrap(bootstrapped(initial([Server(f"n{i}", f"127.0.0.1:{i}") for i in (1, 2, 3)])))
        self.server = LiveServer(
            info=info_of("n1", 1),
            data=self.data,
            listen=("127.0.0.1", 1),
            machine=standard_machine(),
            settings=patient(SETTINGS),
            node_settings=NODE_SETTINGS,
            on_failure=self.failures.append,
            **options,
        )
        await self.server.start()
        return self.server

    def discover(self, view: DiscoveryView, *, joins: bool = True) -> Answer:
        responses: list[Answer] = []
        self.server.on_discovery_request(DiscoveryRequest(view, joins), responses.append)
        (response,) = responses
        return response


@pytest.fixture
async def offline(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[OfflineServer]:
    offline = OfflineServer(tmp_path / "n1")
    monkeypatch.setattr(live_server, "TcpNetwork", Mock(return_value=offline.network))
    yield offline
    await offline.server.stop()


async def test_discovery_view_follows_the_first_election(offline: OfflineServer) -> None:
    server = await offline.start()
    assert (server.view.stage, server.view.has_term, server.view.coordinated) == (BOOTSTRAPPING, False, True)
    server.peer_accepted(Hello("c", info_of("n2", 2), incarnation=7))
    server.peer_accepted(Hello("c", info_of("n9", 9), incarnation=7))  # not an initial server
    server.receive(vote("n2", "n1"))
    assert (server.view.stage, server.view.has_term) == (LEADERLESS, True)
    server.peer_accepted(Hello("c", info_of("n3", 3), incarnation=7))  # after the bootstrap
    server.receive(Append(1, "n2", "n1", 0, 0, []))
    assert (server.view.stage, server.view.started) == (LED, (("n2", 7),))


async def test_empty_server_responds_to_a_join_as_if_it_had_no_cluster(offline: OfflineServer) -> None:
    server = await offline.start(empty=True)
    assert server.view.stage == LEADERLESS
    assert offline.discover(DiscoveryView(info_of("n2", 2), "c")) == Answer(replace(server.view, cluster_id=""))


@pytest.mark.parametrize("cluster_id", ["", "c"])
@pytest.mark.parametrize(
    ("number", "joins", "is_added"), [(0, True, True), (4, True, True), (4, False, False), (1, True, False)]
)
async def test_only_another_server_that_asks_to_join_is_added(offline, cluster_id, number, joins, is_added) -> None:
    server = await offline.start()
    server.client_request = Mock(side_effect=lambda _request, done: done(Outcome(OK)))
    sender = info_of(f"n{number}", 9)
    assert offline.discover(DiscoveryView(sender, cluster_id), joins=joins) == Answer(server.view)
    requests = [call.args[0] for call in server.client_request.call_args_list]
    assert requests == ([Join(sender.id, sender.address)] if is_added else [])
    assert offline.network.found.called == bool(cluster_id)


@pytest.mark.parametrize(
    ("view", "reason"),
    [
        (DiscoveryView(info_of("n4", 4), "a"), "this server belongs to 'a'"),
        (DiscoveryView(info_of("n4", 4), "z"), "this server belongs to 'z'"),
        (DiscoveryView(info_of("n4", 4), "c", history=History("other")), "this server has 'other'"),
        (DiscoveryView(info_of("n4", 4)), "duplicate"),
    ],
)
async def test_rejected_join_reports_the_conflict(offline: OfflineServer, view: DiscoveryView, reason: str) -> None:
    offline.data.identity = replace(offline.data.identity, history=History("h"))
    offline.network.check_identity.side_effect = lambda _peer, _process, on_result: on_result("duplicate")
    await offline.start(regions=Regions(RegionServer("global", "127.0.0.1:1", "http://global")))
    assert reason in offline.discover(view).refusal
    offline.network.found.assert_not_called()


async def test_server_in_another_region_is_advertised_instead_of_added(offline: OfflineServer) -> None:
    local = RegionServer("global", "127.0.0.1:1", "http://global")
    remote = RegionServer("west", "127.0.0.1:4", "http://west")
    server = await offline.start(regions=Regions(local))
    assert offline.discover(DiscoveryView(info_of("n4", 4), "other", regional=(remote,))).refusal == ""
    assert server.view.regional == (local, remote)


@pytest.mark.parametrize(
    "error",
    [StorageError("oops"), UnreadableState("oops"), Diverged("n2", 5), EntriesLost("n2", 5, 1), RuntimeError("oops")],
)
async def test_request_that_halts_the_server_has_an_unknown_outcome(offline, monkeypatch, error) -> None:
    server = await offline.start()
    monkeypatch.setattr(server._node, "request", Mock(side_effect=error))
    outcomes: list[Outcome] = []
    for _ in range(2):
        server.client_request(ReadMembership(), outcomes.append)
    assert outcomes == [Outcome(UNKNOWN, reason=STOPPED), Outcome(REFUSED, reason=STOPPED)]
    (failure,) = offline.failures
    assert str(error) in failure
    assert ("internal error" in failure) == (type(error) is RuntimeError)


async def test_protocol_violation_does_not_halt_the_server(offline: OfflineServer, monkeypatch) -> None:
    server = await offline.start()
    monkeypatch.setattr(server._node, "receive", Mock(side_effect=ProtocolViolation("oops")))
    with pytest.raises(ProtocolViolation):
        server.receive(vote("n2", "n1"))
    assert offline.failures == []


async def test_halted_server_ignores_input(offline: OfflineServer) -> None:
    server = await offline.start()
    server.identity_taken("first")
    offline.network.reset_mock()
    server.identity_taken("second")
    server.receive(vote("n2", "n1"))
    server.synced(1)
    server.found(DiscoveryView(info_of("n2", 2), "c"))
    assert (offline.failures, offline.network.mock_calls, server.node.term) == (["first"], [], 0)


async def test_messages_are_flushed_after_each_turn_and_sync(offline: OfflineServer, monkeypatch) -> None:
    server = await offline.start()
    monkeypatch.setattr(server._node, "synced", Mock())
    server.receive(vote("n2", "n1"))
    await asyncio.sleep(0)
    offline.network.flush.assert_called()
    offline.network.flush.reset_mock()
    server.synced(1)
    offline.network.flush.assert_called_once()


async def test_messages_are_not_left_on_hold_after_a_protocol_violation(offline: OfflineServer, monkeypatch) -> None:
    server = await offline.start()
    monkeypatch.setattr(server._node, "synced", Mock(side_effect=ProtocolViolation("bad")))
    offline.network.reset_mock()
    with pytest.raises(ProtocolViolation):
        server.synced(1)
    assert [name for name, *_ in offline.network.mock_calls] == ["hold", "flush"]


async def test_pings_repeat(offline: OfflineServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(live_server, "PING_INTERVAL_S", 0.001)
    server, ping = await offline.start(), Mock()
    monkeypatch.setattr(server._node, "ping", ping)
    await eventually(lambda: ping.call_count >= 2)


async def test_stop_clears_a_disk_stall_and_only_runs_once(offline: OfflineServer) -> None:
    faults = Faults()
    server = await offline.start(faults=faults)
    faults.disk.stall(faults.clock.now() + BOUND_S)
    await server.stop()
    await server.stop()
    faults.disk.begin("write", "a")
    assert faults.report()["disk"] == {}
    offline.network.stop.assert_awaited_once()


async def test_log_request_is_rejected_without_a_log(offline: OfflineServer) -> None:
    server = await offline.start()
    with pytest.raises(ProtocolViolation):
        server.open_log(LogRequest("c", "INFO", as_json=False, location=False))
