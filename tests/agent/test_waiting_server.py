"""The server that does not know its cluster yet."""

from collections.abc import Callable
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from raftsim.agent import ConfigError, waiting_server
from raftsim.agent.config import load
from raftsim.agent.startup import Action, BootstrapSettings, Startup
from raftsim.agent.waiting_server import WaitingServer
from raftsim.machine.standard import standard_machine
from raftsim.network.acceptor import Acceptor
from raftsim.network.dialer import Dialer
from raftsim.raft.config import of
from raftsim.server.discovery_view import Decision, DiscoveryView
from raftsim.server.history import History
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import Regions, RegionServer
from raftsim.server.requests import OK, Outcome, ReadStatus, Request

A, B, C = (f"127.0.0.{number}:4647" for number in (1, 2, 3))


async def test_pending_requests_are_handed_over_after_joining() -> None:
    config = replace(load([], {}, dev=True), rpc_bind=("127.0.0.1", 0))
    regions = Regions(RegionServer("global", "a", "http://a"))
    info = PeerInfo("a", "a.global", "a", 3)
    settings, startup = BootstrapSettings("a"), Startup(Action.SEARCH)
    waiting = WaitingServer(config, info, standard_machine(), regions, None, settings, startup, Dialer(), Acceptor())
    await waiting.start()
    outcomes: list[Outcome] = []
    taken: list[Request] = []

    def take(request: Request, done: Callable[[Outcome], None]) -> None:
        taken.append(request)
        done(Outcome(OK))

    waiting.client_request(ReadStatus(leader=True), outcomes.append)
    waiting.hand_over(take)
    await waiting.stop()
    assert taken == [ReadStatus(leader=True)]
    assert outcomes == [Outcome(OK)]


@pytest.fixture
def port(monkeypatch):
    """Replace the discovery port with a mock that finds an existing cluster."""
    port = AsyncMock()
    port.run.return_value = Decision("c", History("c"), None)

    def create(discovery, _interval_s, report, *_):
        port.discovery, port.report = discovery, report
        return port

    monkeypatch.setattr(waiting_server, "DiscoveryPort", create)
    return port


def create_server(plan=None, action=Action.SEARCH, contacts=(), **changes):
    config = replace(load([], {}, dev=True), **changes)
    settings = BootstrapSettings(A, plan, config.bootstrap_expect, config.retry_join)
    regions = Regions(RegionServer("global", A, "http://a"))
    startup = Startup(action, (*config.retry_join, *contacts))
    return WaitingServer(
        config,
        PeerInfo(A, "a.global", A, 2),
        standard_machine(),
        regions,
        None,
        settings,
        startup,
        Dialer(),
        Acceptor(),
    )


@pytest.mark.parametrize(
    ("plan", "retry_join", "limit"),
    [(None, (), 0), (None, (B,), 4), (of(A, B), (B,), 4), (of(A, B), (B, C), 0), (of(A, B, C), (B,), 0)],
)
async def test_retry_max_applies_only_to_the_join_list(port, plan, retry_join, limit) -> None:
    await create_server(plan, retry_join=retry_join, retry_max=4).decide(None)
    port.run.assert_called_once_with(limit)


@pytest.mark.parametrize(("retry_max", "count"), [(1, "1 attempt:"), (2, "2 attempts:")])
async def test_giving_up_reports_the_attempts(port, retry_max, count) -> None:
    port.run.return_value = None
    with pytest.raises(ConfigError, match=count):
        await create_server(retry_join=(B,), retry_max=retry_max).decide(None)


async def test_discovered_cluster_must_be_the_configured_one(port) -> None:
    assert await create_server(cluster_id="c").decide(None) == port.run.return_value
    with pytest.raises(ConfigError, match="'c', not 'd'"):
        await create_server(cluster_id="d").decide(None)


@pytest.mark.parametrize(
    ("settings", "first", "warning"),
    [
        ({"plan": of(A), "contacts": (B,)}, of(A), "found no cluster"),
        ({"plan": of(A)}, of(A), ""),
        ({"plan": of(A, B)}, of(A, B), ""),
        ({"plan": of(A, B)}, None, "non-voter"),
        ({"bootstrap_expect": 3}, None, "non-voter"),
        ({}, None, ""),
    ],
)
async def test_unexpected_decision_is_a_warning(port, caplog, settings, first, warning) -> None:
    port.run.return_value = Decision("c", History("c"), first)
    await create_server(**settings).decide(None)
    assert len(caplog.records) == bool(warning)
    assert warning in caplog.text


@pytest.mark.parametrize(("plan", "level"), [(None, "INFO"), (of(A, B), "DEBUG")])
async def test_progress_is_logged_unless_there_is_a_callback(port, caplog, plan, level) -> None:
    caplog.set_level("DEBUG", "raftsim")
    port.run.return_value = Decision("c", History("c"), of(A, B))
    waiting, reports = create_server(plan), []
    for callback in (None, reports.append):
        await waiting.decide(callback)
        port.report("searching")
    assert [record.levelname for record in caplog.records] == [level]
    assert reports == ["searching"]


@pytest.mark.usefixtures("port")
@pytest.mark.parametrize("plan", [None, of(A, B)])
async def test_changes_in_progress_are_watched_only_with_a_plan(monkeypatch, plan) -> None:
    monkeypatch.setattr(waiting_server, "log_progress", AsyncMock())
    waiting = create_server(plan)
    await waiting.start()
    await waiting.stop()
    assert waiting_server.log_progress.called == (plan is not None)


@pytest.mark.parametrize(("settings", "members"), [({}, [B]), ({"plan": of(A, B)}, []), ({"action": Action.JOIN}, [])])
async def test_server_waiting_to_be_added_does_not_join_found_members(port, settings, members) -> None:
    waiting = create_server(**settings)
    port.discovery.receive_view(DiscoveryView(PeerInfo(B, "b.global", B, 2), "c"), B)
    assert waiting.members_to_join == members


async def test_joining_server_ignores_bootstrap_expect(port) -> None:
    status = create_server(action=Action.JOIN, bootstrap_expect=3).node.status()
    assert port.discovery.view.expect == 0
    assert "add-peer" in status["why"]["waits_for"]
    assert (status["why"]["waits_for_join"], status["why"]["waits_for_leader"]) == (True, False)
    assert "measured" in status


async def test_earlier_members_are_queried_but_not_required(port) -> None:
    create_server(bootstrap_expect=2, retry_join=(B,), contacts=(C,))
    assert (set(port.discovery.to_try), set(port.discovery.missing)) == ({B, C}, {B})


async def test_only_servers_that_accept_are_recorded(port) -> None:
    port.query.side_effect = ["other region", ""]
    waiting = create_server()
    assert [await waiting.contact(address) for address in (B, C)] == ["other region", ""]
    assert waiting.met == [C]
