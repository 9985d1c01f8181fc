"""nomadpy, a typed port of Nomad's Go client, drives three servers that answer as with raft protocol 3."""

from collections.abc import Callable

import pytest
from nomadpy import ACLPolicy, ACLToken, Client, Config, Variable
from nomadpy.error_unexpected_response import UnexpectedResponseError
from nomadpy.operator_autopilot import OperatorHealthReply
from nomadpy.variables import ErrCASConflict

from raftsim.local_cluster.cluster import LocalCluster
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]
UUID_CHARS = 36


@pytest.fixture
def cluster(new_cluster: Callable[..., LocalCluster]) -> LocalCluster:
    return new_cluster(raft_protocol=3, autopilot=True)


@pytest.fixture(scope="module")
def shared_cluster(new_shared_cluster: Callable[..., LocalCluster]) -> LocalCluster:
    return new_shared_cluster(raft_protocol=3, autopilot=True)


def client_of(cluster: LocalCluster, name: str = "n1") -> Client:
    return Client(Config(address=f"http://{cluster.nodes[name].plan.http_address}"))


def healthy(client: Client) -> OperatorHealthReply:
    """Wait until the cluster is healthy and return the reply. The leader updates it every two seconds."""
    return wait_until(client.operator.autopilot_server_health, retry_on=UnexpectedResponseError)[0]


def test_operator_api(cluster: LocalCluster) -> None:
    client = client_of(cluster)
    servers = client.operator.raft_get_configuration().servers
    assert servers is not None
    assert sorted(len(server.id) for server in servers) == [UUID_CHARS] * 3
    assert {server.raft_protocol for server in servers} == {"3"}
    leader = next(server for server in servers if server.leader)
    assert client.status.leader() == leader.address
    assert sorted(client.status.peers()) == sorted(server.address for server in servers)
    assert client.regions.list() == ["global"]

    config, _ = client.operator.autopilot_get_configuration()
    config.max_trailing_logs = 300
    done, _ = client.operator.autopilot_cas_configuration(config)
    assert done
    assert client.operator.autopilot_get_configuration()[0].max_trailing_logs == 300
    health = healthy(client)
    assert (health.healthy, health.failure_tolerance, len(health.servers or [])) == (True, 1, 3)

    follower = next(server for server in servers if not server.leader)
    client.operator.raft_transfer_leadership_by_id(follower.id)
    assert client.status.leader() == follower.address
    client.operator.raft_remove_peer_by_id(leader.id)
    assert len(client.operator.raft_get_configuration().servers or []) == 2
    with pytest.raises(UnexpectedResponseError, match="was not found in the Raft configuration"):
        client.operator.raft_remove_peer_by_id(leader.id)


def test_agent_api_and_metrics(shared_cluster: LocalCluster) -> None:
    client = client_of(shared_cluster, "n2")
    assert (client.agent.node_name(), client.agent.region(), client.agent.datacenter()) == (
        "n2.global",
        "global",
        "dc1",
    )
    assert sorted(member.name for member in client.agent.members().members or []) == [
        "n1.global",
        "n2.global",
        "n3.global",
    ]
    health = client.agent.health()
    assert health.server is not None
    assert health.server.ok
    client.agent.force_leave("nobody.global")
    client.system.garbage_collect()
    summary, _ = client.operator.metrics_summary()
    assert any(gauge.name.startswith("nomad.raft") for gauge in summary.gauges or [])
    assert client.operator.license_get()[0] is None


def test_variables_locks_and_events(shared_cluster: LocalCluster) -> None:
    client = client_of(shared_cluster)
    created, _ = client.variables.create(Variable(path="app/db", items={"user": "alice"}))
    assert client.variables.read("app/db")[0].items == {"user": "alice"}
    assert [found.path for found in client.variables.prefix_list("app")[0]] == ["app/db"]
    created.items = {"user": "bob"}
    updated, _ = client.variables.checked_update(created)
    assert updated.modify_index > created.modify_index
    with pytest.raises(ErrCASConflict):
        client.variables.checked_update(created)

    held, _ = client.variables.acquire_lock(Variable(path="app/lock"))
    assert len(held.lock_id()) == UUID_CHARS
    assert client.variables.renew_lock(held)[0].path == "app/lock"
    with pytest.raises(UnexpectedResponseError):
        client.variables.acquire_lock(Variable(path="app/lock"))
    held.items = None
    client.variables.release_lock(held)
    assert client.variables.acquire_lock(Variable(path="app/lock"))[0].lock_id() != held.lock_id()
    stream = client.event_stream.stream({"Variable": ["*"]}, timeout=20)
    assert client.variables.delete("app/db") is not None
    seen = next(events for events in stream if any(event.key == "app/db" for event in events.events or []))
    assert seen.index
    stream.close()
    assert client.variables.peek("app/db")[0] is None


def test_tokens_and_policies(new_cluster: Callable[..., LocalCluster]) -> None:
    cluster = new_cluster(nodes=1, raft_protocol=3, acl=True)
    address = f"http://{cluster.nodes['n1'].plan.http_address}"
    management, _ = Client(Config(address=address)).acl_tokens.bootstrap()
    manager = Client(Config(address=address, secret_id=management.secret_id))
    rules = 'namespace "default" { variables { path "app/*" { capabilities = ["read", "list"] } } }'
    manager.acl_policies.upsert(ACLPolicy(name="reader", rules=rules))
    token, _ = manager.acl_tokens.create(ACLToken(name="r", type="client", policies=["reader"]))
    manager.variables.create(Variable(path="app/db", items={"user": "alice"}))
    reader = Client(Config(address=address, secret_id=token.secret_id))
    assert reader.variables.read("app/db")[0].items == {"user": "alice"}
    assert reader.acl_tokens.self()[0].name == "r"
    with pytest.raises(UnexpectedResponseError, match="Permission denied"):
        reader.variables.create(Variable(path="app/db", items={"user": "bob"}))
    with pytest.raises(UnexpectedResponseError, match="Permission denied"):
        reader.operator.raft_get_configuration()
