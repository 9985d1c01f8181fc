"""The requests and assertions of the tests of Nomad's Go package `api`, for agents, operators and variables.

Its tests of jobs, client nodes, profiles and schedulers are not here, because raftsim has none.
"""

import base64
import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from nomadpy import Client, QueryOptions, Variable
from nomadpy.error_unexpected_response import UnexpectedResponseError
from nomadpy.operator_autopilot import AutopilotConfiguration, OperatorHealthReply
from nomadpy.variables import ErrCASConflict

from tests.acceptance.shim_server import ShimServer, shim_server
from tests.network.helpers import reserved_ports
from tests.polling import wait_until

pytestmark = pytest.mark.live


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShimServer]:
    with shim_server(tmp_path_factory.mktemp("nomad"), telemetry={"prometheus_metrics": True}) as server:
        yield server


@pytest.fixture
def client(server: ShimServer) -> Client:
    return server.client()


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Callable[..., ShimServer]]:
    with ExitStack() as stack:
        yield lambda **options: stack.enter_context(shim_server(tmp_path, **options))


def test_agent_self_members_and_health(server: ShimServer, client: Client) -> None:
    about = client.agent.self()
    assert about.member.name == client.agent.node_name() == f"{server.name}.global"
    assert (client.agent.datacenter(), client.agent.region()) == ("dc1", "global")
    [member] = client.agent.members().members or []
    assert (member.name, member.addr) == (about.member.name, "127.0.0.1")
    assert member.port
    health = client.agent.health().server
    assert health is not None
    assert health.ok


def test_agent_join(start: Callable[..., ShimServer]) -> None:
    single, waiting = start(), start(expect=0)
    agent = single.client().agent
    with reserved_ports(1) as [closed], pytest.raises(RuntimeError, match="failed joining: 1 error occurred"):
        agent.join(f"127.0.0.1:{closed}")
    assert agent.join(waiting.serf) == (1, "")
    assert [member.status for member in agent.members().members or []] == ["alive", "alive"]


def test_agent_force_leave(client: Client) -> None:
    client.agent.force_leave("nope")
    client.agent.force_leave("nope", prune=True)
    assert [member.status for member in client.agent.members().members or []] == ["alive"]


def test_agent_force_leave_prunes_stopped_server(start: Callable[..., ShimServer]) -> None:
    single, other = start(), start(expect=0)
    agent = single.client().agent
    assert agent.join(other.serf) == (1, "")
    other.stop()
    agent.force_leave(f"{other.name}.global", prune=True)
    wait_until(lambda: [member.name for member in agent.members().members or []] == [f"{single.name}.global"])


def test_agent_monitor(client: Client) -> None:
    frames = client.stream_json("/v1/agent/monitor", QueryOptions(params={"log_level": "debug"}), timeout=60)
    assert any(b"[DEBUG]" in base64.b64decode(frame["Data"]) for frame in frames if frame)
    frames.close()  # type: ignore[attr-defined]


def test_regions_list(start: Callable[..., ShimServer]) -> None:
    first, second = start(region="regionA"), start(region="regionB")
    second.client().agent.join(first.serf)
    wait_until(lambda: first.client().regions.list() == ["regionA", "regionB"])


def test_status_and_system(client: Client) -> None:
    assert client.status.leader()
    client.system.garbage_collect()


def test_operator_raft_configuration_and_peers(client: Client) -> None:
    [only] = client.operator.raft_get_configuration().servers or []
    assert (only.leader, only.voter) == (True, True)
    with pytest.raises(UnexpectedResponseError, match='id "nope" was not found in the Raft configuration'):
        client.operator.raft_remove_peer_by_id("nope")
    with pytest.raises(UnexpectedResponseError, match='address "nope" was not found in the Raft configuration'):
        client.operator.raft_remove_peer_by_address("nope")


def test_operator_autopilot(server: ShimServer, client: Client) -> None:
    operator = client.operator
    config, _ = operator.autopilot_get_configuration()
    assert config.cleanup_dead_servers
    old, new = [AutopilotConfiguration(modify_index=config.modify_index - less) for less in (1, 0)]
    assert not operator.autopilot_cas_configuration(old)[0]
    assert operator.autopilot_cas_configuration(new)[0]
    assert not operator.autopilot_get_configuration()[0].cleanup_dead_servers
    operator.autopilot_set_configuration(config)
    assert operator.autopilot_get_configuration()[0].cleanup_dead_servers

    def health() -> OperatorHealthReply | None:
        try:
            return operator.autopilot_server_health()[0]
        except UnexpectedResponseError:
            return None

    wait_until(health)
    found = health()
    assert found is not None
    assert [(one.name, one.healthy) for one in found.servers or []] == [(f"{server.name}.global", True)]


def test_operator_scheduler_configuration(client: Client) -> None:
    operator = client.operator
    config = operator.scheduler_get_configuration()[0].scheduler_config
    assert config is not None
    assert config.preemption_config.system_scheduler_enabled
    config.scheduler_algorithm = "spread"
    config.pause_eval_broker = config.reject_job_registration = config.memory_oversubscription_enabled = True
    assert operator.scheduler_set_configuration(config)[0].updated
    changed = operator.scheduler_get_configuration()[0].scheduler_config
    assert changed is not None
    config.modify_index = changed.modify_index
    assert changed == config


def test_operator_metrics(start: Callable[..., ShimServer], client: Client) -> None:
    operator = start().client().operator
    summary, _ = operator.metrics_summary(QueryOptions(params={"pretty": "1"}))
    assert summary.timestamp
    assert summary.gauges
    assert summary.counters
    # The first interval is empty if it ends just after the server starts.
    wait_until(lambda: operator.metrics_summary(QueryOptions())[0].samples)
    assert b"# HELP" in client.operator.metrics(QueryOptions(params={"format": "prometheus"}))


def test_operator_snapshot(client: Client) -> None:
    client.variables.create(Variable(path="snapshot/a", items={"k": "v"}))
    saved, _ = client.raw_query("/v1/operator/snapshot")
    client.variables.delete("snapshot/a")
    client.put("/v1/operator/snapshot", saved)
    assert client.variables.read("snapshot/a")[0].items == {"k": "v"}
    client.variables.delete("snapshot/a")


def test_variables_lifecycle(client: Client) -> None:
    variables = client.variables
    with pytest.raises(UnexpectedResponseError, match=r"400 \(variable missing required Items object\)"):
        variables.create(Variable(path="bad/var"))
    items = {"k1": "v1", "k2": "v2"}
    first, _ = variables.create(Variable("default", "my/first/variable", items=dict(items)))
    assert first.items == items
    assert min(first.create_index, first.create_time, first.modify_index, first.modify_time) > 0
    second, _ = variables.create(Variable("default", "other/variable/b", items=dict(items)))
    first.items = {**items, "new": "yes"}
    updated, _ = variables.update(first)
    assert updated.items == first.items
    assert updated.modify_index != first.modify_index
    assert variables.list()[0] == [updated.metadata(), second.metadata()]
    page, meta = variables.list(QueryOptions(per_page=1))
    assert page == variables.prefix_list("my")[0] == [updated.metadata()]
    assert meta.next_token
    variables.delete(first.path)
    with pytest.raises(LookupError, match="variable not found"):
        variables.read(first.path)
    assert variables.list()[0] == [second.metadata()]
    variables.delete(second.path)


def test_variables_with_check_and_set(client: Client) -> None:
    variables = client.variables
    old = Variable(path="cas/variable/a", items={"key1": "value1"})
    variables.create(old)
    now, _ = variables.update(Variable(path=old.path, items={"key1": "value1", "new": "yes"}))
    with pytest.raises(ErrCASConflict) as refused:
        variables.checked_update(old)
    assert refused.value.conflict == now
    with pytest.raises(ErrCASConflict) as refused:
        variables.checked_delete(old.path, old.modify_index)
    assert refused.value.conflict == now
    variables.checked_delete(old.path, now.modify_index)


def test_variables_locks(client: Client) -> None:
    variables = client.variables
    items = {"k1": "v1", "k2": "v2"}
    created, _ = variables.create(Variable("default", "my/lock", items=dict(items)))
    held, _ = variables.acquire_lock(created)
    assert held.items == items
    assert held.modify_index != created.modify_index
    renewed, _ = variables.renew_lock(held)
    assert (renewed.modify_index, renewed.lock) == (held.modify_index, held.lock)
    [listed] = variables.prefix_list("my/lock")[0]
    assert listed.lock is not None  # ACLs are off
    held.items = None
    released, _ = variables.release_lock(held)
    assert (released.items, released.lock) == (None, None)
    assert released.modify_index != held.modify_index
    variables.delete(created.path)


def test_event_stream(start: Callable[..., ShimServer]) -> None:
    server = start()
    client = server.client()
    with pytest.raises(UnexpectedResponseError, match="Invalid key value pair"):
        next(client.event_stream.stream({"Variable": ["::*"]}))
    client.variables.create(Variable(path="a", items={"k": "v"}))
    stream = client.event_stream.stream({"Variable": []}, timeout=60)
    [event] = next(stream).events or []
    assert (event.topic, event.key) == ("Variable", "a")
    server.stop()
    assert json.dumps(list(stream)) == "[]"
