"""`raftsim twin` and `raftsim why` find a cluster by the variables of its product, and keep tokens apart.

Every address, including the default, belongs to a stub server that the test starts.
"""

import itertools
import json
import re
import socket
from collections.abc import Callable, Iterator
from dataclasses import astuple
from http.client import BadStatusLine
from unittest.mock import Mock

import pytest

from raftsim.api_client.client import ApiError, Client, Response
from raftsim.cli.commands.twin import twin
from raftsim.cli.commands.why import why
from raftsim.cli.main import main
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.ops.why import watch
from raftsim.products import survey
from raftsim.products.observation import Member, Observation, Reachability
from raftsim.scenario.language.load import parse
from tests.cli.stub import Stub
from tests.ops.why.test_status_reasons import status as raftsim_status
from tests.products import samples
from tests.products.offline import go_offline
from tests.products.titles import CONSUL, ETCD, NOMAD, VAULT

pytestmark = pytest.mark.integration

Capture = pytest.CaptureFixture[str]
VAULT_CONFIGURATION = "/v1/sys/storage/raft/configuration"
CONFIGURATION, HEALTH = "/v1/operator/raft/configuration", "/v1/operator/autopilot/health"
UNCHECKED = "(not checked: idle disks, packet loss)"
HEALTHY = (
    f"3/3 servers up, tolerates 1 failure {UNCHECKED}\n\n"
    "No commit was observed, but every member has the committed entries.\n"
)
MEMBERS = "/v3/cluster/member/list"
MEASURED = {"measured": json.loads(samples.RAFTSIM_STATUS)["measured"]}
LEASE_CHECKS = {"Name": "product.raft.leader.lastContact", "Count": 8}
HEARTBEATS = [
    {"Name": f"product.raft.replication.heartbeat.{id}", "Count": 30, "Mean": 1.5} for id in (*samples.IDS[1:], "v2")
]
LEADER_METRICS = {"Samples": [LEASE_CHECKS, *HEARTBEATS]}
GOSSIP_METRICS = {"Counters": [{"Name": "nomad.memberlist.udp.received", "Count": 4}]}
TOKENS = {
    "NOMAD_TOKEN": "for-nomad",
    "CONSUL_HTTP_TOKEN": "for-consul",
    "VAULT_TOKEN": "for-vault",
    "ETCDCTL_USER": "root:for-etcd",
}


@pytest.fixture
def servers() -> Iterator[Callable[[], Stub]]:
    """Starts servers that are not raftsim."""
    started: list[Stub] = []

    def start() -> Stub:
        started.append(Stub())
        started[-1].raftsim = False
        return started[-1]

    yield start
    for server in started:
        server.close()


@pytest.fixture(autouse=True)
def ports(monkeypatch: pytest.MonkeyPatch) -> dict[str, Reachability]:
    return go_offline(monkeypatch)


@pytest.fixture(autouse=True)
def unused_default(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """The default address is a port of this test that refuses connections."""
    for name, token in TOKENS.items():
        monkeypatch.setenv(name, token)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        _set_default(monkeypatch, f"http://127.0.0.1:{reserved.getsockname()[1]}")
        yield


def _set_default(monkeypatch: pytest.MonkeyPatch, address: str) -> None:
    for command in (twin, why):
        monkeypatch.setattr(next(param for param in command.params if param.name == "address"), "default", address)


def _emulate(server: Stub, product: str) -> Stub:
    """Respond like a server of this product."""
    if product == VAULT:
        server.on("GET", "/v1/raftsim/status", {"errors": ["permission denied"]}, status=403)
        server.on("GET", "/v1/sys/seal-status", {"initialized": True, "sealed": False})
        server.on("GET", VAULT_CONFIGURATION, samples.VAULT_PEERS)
    elif product == ETCD:
        server.on("GET", "/version", {"etcdserver": "3.5.17", "etcdcluster": "3.5.0"})
        members = json.loads(samples.ETCD_MEMBERS)
        for member in members["members"]:
            member["clientURLs"] = [server.address] if member["name"] == "lima1" else ["unix:///tmp/etcd"]
        server.on("POST", MEMBERS, members)
        (status, *_) = json.loads(samples.ETCD_STATUS)
        status["Status"]["header"]["cluster_id"] = members["header"]["cluster_id"]
        server.on("POST", "/v3/maintenance/status", status["Status"])
    else:
        name = "NOMAD" if product == NOMAD else "CONSUL"
        server.on("GET", "/v1/status/leader", json.dumps("10.1.0.1:4647" if product == NOMAD else "10.2.0.1:8300"))
        if product == CONSUL:
            server.on("GET", "/v1/catalog/datacenters", ["rome"])
        server.on("GET", "/v1/operator/raft/configuration", getattr(samples, f"{name}_CONFIGURATION"))
    return server


def _sent(server: Stub) -> set[str]:
    """The tokens that the server got, with their headers."""
    headers = {header for request in server.requests for header in request.headers.items()}
    return {f"{name}: {value}" for name, value in headers if "for-" in value}


@pytest.mark.parametrize("by", ["variable", "address"])
@pytest.mark.parametrize(
    ("product", "variable", "token"),
    [
        (NOMAD, "NOMAD_ADDR", {"X-Nomad-Token: for-nomad"}),
        (CONSUL, "CONSUL_HTTP_ADDR", {"X-Consul-Token: for-consul"}),
        (VAULT, "VAULT_ADDR", {"X-Vault-Token: for-vault"}),
        (ETCD, "ETCDCTL_ENDPOINTS", set()),  # it asked for none
    ],
)
def test_each_product_gets_its_own_token(
    product: str,
    variable: str,
    token: set[str],
    by: str,
    servers: Callable[[], Stub],
    monkeypatch: pytest.MonkeyPatch,
    capsys: Capture,
) -> None:
    server = _emulate(servers(), product)
    address = server.address.removeprefix("http://")
    if by == "variable":
        monkeypatch.setenv(variable, address)
    assert main(["twin", *([f"-address={address}"] if by == "address" else [])]) == 0
    assert f" {product} cluster" in capsys.readouterr().out
    assert _sent(server) == token


def test_first_address_variable_is_used_and_reported(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    consul, vault = _emulate(servers(), CONSUL), servers()
    monkeypatch.setenv("CONSUL_HTTP_ADDR", consul.address)
    monkeypatch.setenv("VAULT_ADDR", vault.address)
    assert main(["twin"]) == 0
    note = capsys.readouterr().err.splitlines()[0]
    assert f"CONSUL_HTTP_ADDR, {consul.address}" in note
    assert "-address=$VAULT_ADDR" in note
    assert not vault.requests


def test_raftsim_at_default_address_takes_precedence(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    default, vault = _emulate(servers(), NOMAD), servers()
    default.raftsim = True
    default.on("GET", "/v1/raftsim/status", raftsim_status() | MEASURED)
    _set_default(monkeypatch, default.address)
    monkeypatch.setenv("VAULT_ADDR", vault.address)
    assert main(["twin"]) == 0
    assert f"raftsim server, {default.address}" in capsys.readouterr().err
    assert not vault.requests


def test_local_cluster_of_another_product_wins_over_the_default_address(servers, monkeypatch, tmp_path, capsys) -> None:
    demo, vault = _emulate(servers(), NOMAD), _emulate(servers(), VAULT)
    demo.raftsim = True
    _set_default(monkeypatch, demo.address)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.setenv("VAULT_ADDR", vault.address)
    spec = ClusterSpec(nodes=1, http_port=int(vault.address.rpartition(":")[2]), rpc_port=0)
    LocalCluster.create(tmp_path / "clusters" / "drill-1", spec)
    assert main(["twin"]) == 0
    assert " Vault cluster" in capsys.readouterr().out
    assert not demo.requests


def test_vault_token_follows_redirects_only_to_leader(servers: Callable[[], Stub], capsys: Capture) -> None:
    standby, active, other = _emulate(servers(), VAULT), _emulate(servers(), VAULT), servers()
    standby.on("GET", "/v1/sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": f"{active.address}/"})
    standby.on("GET", "/v1/raftsim/status", status=307, Location=f"{active.address}/v1/raftsim/status")
    standby.on("GET", "/v1/sys/seal-status", {"type": "shamir", "initialized": True, "sealed": False})
    for target in (other.address, "file:///etc", active.address):
        standby.on("GET", VAULT_CONFIGURATION, status=307, Location=f"{target}{VAULT_CONFIGURATION}")
        assert main(["twin", f"-address={standby.address}"]) == 0
        assert " Vault cluster" in capsys.readouterr().out
    assert _sent(active) == {"X-Vault-Token: for-vault"}
    assert not other.requests


def test_sealed_vault_is_reported(servers: Callable[[], Stub], capsys: Capture) -> None:
    vault = _emulate(servers(), VAULT)
    vault.on("GET", VAULT_CONFIGURATION, {"errors": ["Vault is sealed"]}, status=503)
    for state, advice in (
        ({}, f"Unseal {vault.address}: vault operator unseal -address={vault.address}"),
        ({"removed_from_cluster": True}, "move its data directory aside"),
        ({"initialized": False}, "to the cluster: vault operator raft join"),
    ):
        vault.on("GET", "/v1/sys/seal-status", {"initialized": True, "sealed": True} | state)
        assert main(["twin", f"-address={vault.address}"]) == 1
        assert advice in capsys.readouterr().err
        assert _why(capsys, vault, code=1).startswith("Unknown")


@pytest.mark.parametrize(
    ("product", "path", "permission"),
    [
        (NOMAD, "/v1/operator/raft/configuration", "a token with operator:read and agent:read: set NOMAD_TOKEN"),
        (CONSUL, "/v1/operator/raft/configuration", "a token with operator:read and agent:read: set CONSUL_HTTP_TOKEN"),
        (
            VAULT,
            VAULT_CONFIGURATION,
            "sys/storage/raft/configuration, sys/storage/raft/autopilot/state, and sys/metrics: set VAULT_TOKEN",
        ),
    ],
)
def test_access_denied_reports_missing_permission(
    product: str, path: str, permission: str, servers: Callable[[], Stub], capsys: Capture
) -> None:
    server = _emulate(servers(), product)
    for refused in (path, HEALTH):
        server.on("GET", refused, "Permission denied", status=403)
    assert main(["twin", f"-address={server.address}"]) == 1
    assert permission in capsys.readouterr().err
    assert permission in _why(capsys, server, code=1)


def test_etcd_password_is_sent_only_when_required(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _emulate(servers(), ETCD)
    server.on("POST", MEMBERS, {"error": "etcdserver: user name is empty", "code": 3}, status=400)
    server.on("POST", "/v3/auth/authenticate", {"header": {}, "token": "for-this-login.9"})
    assert main(["twin", f"-address={server.address}"]) == 1
    assert "set ETCDCTL_USER" in capsys.readouterr().err
    login = next(request for request in server.requests if request.target == "/v3/auth/authenticate")
    assert json.loads(login.body) == {"name": "root", "password": "for-etcd"}
    assert _sent(server) == {"Authorization: for-this-login.9"}


def test_leaderless_raftsim_is_not_mistaken_for_nomad(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _emulate(servers(), NOMAD)
    server.raftsim = True
    server.on("GET", "/v1/raftsim/status", raftsim_status("follower", None) | MEASURED)
    server.on("GET", "/v1/raftsim/status?leader=true", "No cluster leader", status=500)
    assert main(["twin", f"-address={server.address}"]) == 0
    assert "a raftsim cluster" in capsys.readouterr().out


def _gossip(product: str, *, failed: tuple[int, ...]) -> object:
    """The answer of /v1/agent/members."""
    ip, port = ("10.1.0", "4647") if product == NOMAD else ("10.2.0", "8300")
    states = ("alive", "failed") if product == NOMAD else (1, 4)
    members = [
        {"Name": f"m{n}", "Addr": f"{ip}.{n}", "Status": states[n in failed], "Tags": {"id": id, "port": port}}
        for n, id in enumerate(samples.IDS, 1)
    ]
    return {"Members": members} if product == NOMAD else members


def _nomad(
    server: Stub, contacts: tuple[str, ...] = ("0s", "11.5ms", "12.5ms"), indexes: tuple[int | None, ...] = (9, 9, 9)
) -> Stub:
    """Respond like a Nomad whose reports call the leader n1 and two followers healthy."""
    members = [
        {"ID": id, "Node": f"n{n}", "Name": f"n{n}", "Address": f"10.1.0.{n}:4647", "Leader": n == 1, "Voter": True}
        for n, id in enumerate(samples.IDS, 1)
    ]
    healthy = {"SerfStatus": "alive", "Healthy": True, "LastTerm": 2}
    reports = [
        one | healthy | {"LastContact": contact, "LastIndex": index}
        for one, contact, index in zip(members, contacts, indexes, strict=True)
    ]
    server.on("GET", CONFIGURATION, {"Servers": members})
    server.on("GET", f"{CONFIGURATION}?stale=true", {"Servers": members})
    server.on("GET", HEALTH, {"Servers": reports})
    server.on("GET", "/v1/metrics", LEADER_METRICS | GOSSIP_METRICS)
    server.on("GET", "/v1/agent/members", _gossip(NOMAD, failed=()))
    server.on("GET", "/v1/status/leader", json.dumps("10.1.0.1:4647"))
    return server


def _why(capsys: Capture, *servers: Stub, code: int = 0) -> str:
    assert main(["why", f"-address={','.join(server.address for server in servers)}"]) == code
    return capsys.readouterr().out


def _changing(
    server: Stub, monkeypatch: pytest.MonkeyPatch, *, stuck: bool = False, indexes: tuple[int | None, ...] = (9, 9, 9)
) -> Stub:
    """Respond like a Nomad whose report changes after each round, except for n3 if it's `stuck`."""
    sleep, numbers = watch.time.sleep, itertools.count(1)

    def update(seconds: float) -> None:
        sleep(seconds)
        contact = f"{next(numbers)}ms"
        _nomad(server, ("0s", contact, "12.5ms" if stuck else contact), indexes)

    monkeypatch.setattr(watch.time, "sleep", update)
    return _nomad(server, indexes=indexes)


def test_why_reads_nomad(servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    server = _emulate(servers(), NOMAD)
    server.on("GET", HEALTH, samples.NOMAD_HEALTH, status=429)
    monkeypatch.setenv("NOMAD_ADDR", server.address)
    assert main(["why", "-check"]) != 0
    assert "\noslo-1 isn't responding.\n" in capsys.readouterr().out
    assert main(["why", "oslo-1"]) == 0
    assert capsys.readouterr().out.startswith("oslo-1 isn't responding.\n")
    assert main(["why", "commit"]) == 1
    assert '"commit" doesn\'t match exactly one server' in capsys.readouterr().err
    assert {request.method for request in server.requests} == {"GET"}


@pytest.mark.parametrize("product", [NOMAD, CONSUL])
def test_why_reports_the_servers_that_failed_in_gossip(
    product: str, servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = _emulate(servers(), product)
    configuration = json.loads(samples.NOMAD_CONFIGURATION if product == NOMAD else samples.CONSUL_CONFIGURATION)
    for member in configuration["Servers"]:
        member |= {"Leader": False, "Voter": True}
    server.on("GET", "/v1/status/leader", json.dumps(""))
    server.on("GET", f"{CONFIGURATION}?stale=true", configuration)
    assert _why(capsys, server).startswith(f"Unknown, as seen from {server.address}\n")
    server.on("GET", "/v1/agent/members", _gossip(product, failed=(1, 2)))
    shown = _why(capsys, server)
    assert shown.startswith("Unknown, as seen from ")  # the others may have a leader behind a partition
    assert re.search(r"have lost contact with \S+1 and \S+2\.", shown)
    ports |= {"1": Reachability.REFUSED, "2": Reachability.REFUSED, "3": Reachability.OK}
    assert _why(capsys, server).startswith("No leader: quorum lost (1/3 servers up, 2 required)\n")


def test_why_does_not_trust_a_report_that_never_changes(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _emulate(servers(), VAULT)
    expected = f"Unknown, as seen from {server.address}: leader Safe_3, commits unverified\n"
    shown = _why(capsys, server)
    assert shown.startswith(expected)
    assert "The state of Safe_1 and Safe_2 " in shown
    server.on("GET", "/v1/sys/storage/raft/autopilot/state", samples.VAULT_STATE)
    shown = _why(capsys, server)
    assert shown.startswith(expected)
    assert "The state of Safe_1 and Safe_2 " in shown


def test_why_quotes_and_escapes_what_servers_report(
    servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = _emulate(servers(), VAULT)
    ids = ("a", "b", "c; echo \x1b[2J")
    peers = [
        {"node_id": id, "address": f"10.3.0.{n}:8201", "leader": n == 1, "voter": True} for n, id in enumerate(ids, 1)
    ]
    server.on("GET", VAULT_CONFIGURATION, {"data": {"config": {"servers": peers}}})
    ports |= {"1": Reachability.OK, "2": Reachability.OK, "3": Reachability.REFUSED}
    shown = _why(capsys, server)
    assert "\x1b" not in shown
    assert "    vault operator raft remove-peer 'c; echo \\x1b[2J'\n" in shown


def test_why_compares_the_leaders_that_servers_report(
    servers: Callable[[], Stub], ports: dict[str, Reachability], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    first, second = _changing(servers(), monkeypatch), _nomad(servers())
    second.on("GET", CONFIGURATION, "No cluster leader", status=500)
    for leader in ("10.1.0.2:4647", ""):
        second.on("GET", "/v1/status/leader", json.dumps(leader))
        assert f"{second.address} is running but isn't in contact with the leader" in _why(capsys, first, second)
    _changing(second, monkeypatch)  # either server can provide the latest report
    ports |= dict.fromkeys("123", Reachability.OK)
    assert _why(capsys, first, second) == f"Healthy: leader n1, {HEALTHY}"


@pytest.mark.parametrize(
    ("port", "problem"),
    [
        (Reachability.REFUSED, "is down"),
        (Reachability.SILENT, "is paused or hung"),
    ],
)
def test_port_probe_overrides_stale_health_report(
    port: Reachability, problem: str, servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    ports |= {"1": Reachability.OK, "2": Reachability.OK, "3": port}
    shown = _why(capsys, _nomad(servers()))
    assert shown.startswith("Degraded: leader n1, 2/3 servers ")
    assert f"\nn3 {problem}.\n" in shown
    assert (f"nomad operator raft remove-peer -peer-id={samples.IDS[2]}\n" in shown) == (
        port is not Reachability.SILENT
    )


def test_twin_marks_unreachable_server_as_assumed_down(
    servers: Callable[[], Stub], ports: dict[str, Reachability], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    ports |= {"1": Reachability.OK, "2": Reachability.OK}
    assert main(["twin", f"-address={_nomad(servers()).address}"]) == 0
    assert "n3 is down" not in capsys.readouterr().err  # a timeout alone can come from a firewall
    assert main(["twin", f"-address={_changing(servers(), monkeypatch, stuck=True).address}"]) == 0
    assert re.search(r"Assumed:\s+n3 is down", capsys.readouterr().err)


@pytest.mark.parametrize("others", [Reachability.UNREACHABLE, Reachability.REFUSED])
def test_firewalled_raft_ports_are_not_failures(
    others: Reachability,
    servers: Callable[[], Stub],
    ports: dict[str, Reachability],
    monkeypatch: pytest.MonkeyPatch,
    capsys: Capture,
) -> None:
    ports |= {"1": others, "2": Reachability.OK, "3": others}  # the command runs on n2
    server = _changing(servers(), monkeypatch)
    verdict, remark = _why(capsys, server).split("\n\n")
    assert verdict == f"Unknown, as seen from {server.address}: leader n1, writes commit"
    assert "nothing shows that n1 and n3 can accept" in remark


def test_unfinished_observation_is_not_a_failed_connection(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    monkeypatch.setattr(survey, "ParallelTasks", lambda: Mock(wait=lambda _deadline: False))
    main(["why", "-json", f"-address={_nomad(servers()).address}"])
    document = json.loads(capsys.readouterr().out)
    assert (document["Health"], document["Findings"]) == ("unknown", [])


def test_busy_nomad_is_observed_until_its_next_gossip_metrics(
    servers: Callable[[], Stub], ports: dict[str, Reachability], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    server, sleep, numbers = _nomad(servers()), watch.time.sleep, itertools.count(1)
    working = GOSSIP_METRICS | {"Timestamp": "first"}
    failing = {"Counters": [{"Name": "nomad.memberlist.udp.sent"}], "Timestamp": "second"}

    def update(seconds: float) -> None:
        sleep(seconds)
        number = next(numbers)
        _nomad(server, ("0s", f"{number}ms", f"{number}ms"), (9 + number,) * 3)
        server.on("GET", "/v1/metrics", working if number < 12 else failing)

    server.on("GET", "/v1/metrics", working)
    monkeypatch.setattr(watch.time, "sleep", update)
    monkeypatch.setattr(watch, "TIME_LIMIT_S", 600)
    monkeypatch.setattr(watch, "PATIENCE_S", 20)
    ports |= dict.fromkeys("123", Reachability.OK)
    assert "Gossip with n1, n2, and n3 couldn't be verified" in _why(capsys, server)


def test_unchanging_last_contact_means_disconnected(
    servers: Callable[[], Stub], ports: dict[str, Reachability], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    server = _changing(servers(), monkeypatch, stuck=True)
    degraded = f"Degraded: leader n1, 2/3 servers reachable, no fault tolerance {UNCHECKED}\n\n"
    assert _why(capsys, server).startswith(f"{degraded}n3 isn't responding.")
    ports |= dict.fromkeys("123", Reachability.OK)
    assert _why(capsys, server).startswith(f"{degraded}n3 is running but isn't in contact with the leader.")


def test_stale_report_of_dead_leader_is_ignored(
    servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = _nomad(servers())
    server.on("GET", CONFIGURATION, "rpc error: connection refused", status=500)
    server.on("GET", HEALTH, "rpc error: connection refused", status=500)
    ports |= {"1": Reachability.REFUSED, "2": Reachability.OK, "3": Reachability.OK}
    assert _why(capsys, server).startswith(f"Unknown, as seen from {server.address}\n\nn1 is down.")
    ports["2"] = Reachability.REFUSED
    assert _why(capsys, server).startswith("No leader: quorum lost (1/3 servers up, 2 required)")


def test_open_ports_do_not_prove_health(
    servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = _nomad(servers())
    server.on("GET", HEALTH, {"Healthy": False, "Servers": None}, status=429)  # a new leader has no report
    ports |= dict.fromkeys("123", Reachability.OK)
    assert _why(capsys, server).startswith(f"Unknown, as seen from {server.address}: leader n1, commits unverified\n")


def test_nomad_works_without_a_management_token(
    servers: Callable[[], Stub], ports: dict[str, Reachability], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    server = _changing(servers(), monkeypatch)
    respond = server.on
    for target in (CONFIGURATION, f"{CONFIGURATION}?stale=true", "/v1/agent/members"):
        respond("GET", target, "Permission denied", status=403)
    monkeypatch.setattr(server, "on", lambda method, path, body: path == HEALTH and respond(method, path, body))
    ports |= dict.fromkeys("123", Reachability.OK)
    assert _why(capsys, server) == f"Healthy: leader n1, {HEALTHY}"
    respond("GET", "/v1/status/leader", json.dumps(""))
    respond("GET", "/v1/status/peers", [f"10.1.0.{n}:4647" for n in (1, 2, 3)])
    ports |= {"1": Reachability.REFUSED, "2": Reachability.REFUSED}
    assert "\n10.1.0.1:4647 is down.\n" in _why(capsys, server)


@pytest.mark.parametrize("cluster_id", ["ours", "theirs"])
def test_token_only_goes_to_a_vault_of_the_same_cluster(
    cluster_id: str, servers: Callable[[], Stub], capsys: Capture
) -> None:
    standby, listed = _emulate(servers(), VAULT), _emulate(servers(), VAULT)
    standby.on("GET", "/v1/sys/seal-status", {"sealed": False, "cluster_id": "ours"})
    standby.on("GET", "/v1/sys/leader", {"is_self": False, "leader_address": listed.address})
    listed.on("GET", "/v1/sys/seal-status", {"sealed": False, "cluster_id": cluster_id})
    _why(capsys, standby)
    assert listed.requests
    assert bool(_sent(listed)) == (cluster_id == "ours")


@pytest.mark.parametrize("leader", ["10.1.0.1:4647", "10.1.0.1:8300", "ok"])
def test_token_only_goes_to_a_guessed_server_that_follows_a_member(
    leader: str, servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    given, guessed = _nomad(servers()), _nomad(servers())
    guessed.on("GET", "/v1/status/leader", json.dumps(leader))
    monkeypatch.setattr(survey, "guess_api_addresses", lambda *_: [guessed.address])
    _why(capsys, given)
    assert guessed.requests
    assert bool(_sent(guessed)) == (leader == "10.1.0.1:4647")


@pytest.mark.parametrize("peers", [["10.1.0.1:4647"], ["10.9.0.1:4647"], []])
def test_token_only_goes_to_a_leaderless_server_that_lists_a_member(
    peers: list[str], servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    given, guessed = _nomad(servers()), _nomad(servers())
    guessed.on("GET", "/v1/status/leader", json.dumps(""))
    guessed.on("GET", "/v1/status/peers", json.dumps(peers))
    monkeypatch.setattr(survey, "guess_api_addresses", lambda *_: [guessed.address])
    _why(capsys, given)
    assert bool(_sent(guessed)) == (peers == ["10.1.0.1:4647"])


@pytest.mark.parametrize(("product", "other"), [(NOMAD, CONSUL), (CONSUL, NOMAD), (NOMAD, VAULT), (CONSUL, ETCD)])
def test_token_does_not_go_to_another_product_in_the_list(
    product: str, other: str, servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch
) -> None:
    first, second, stranger = _emulate(servers(), product), _emulate(servers(), product), _emulate(servers(), other)
    addresses = ",".join(server.address for server in (first, second, stranger))
    monkeypatch.setenv("NOMAD_ADDR" if product == NOMAD else "CONSUL_HTTP_ADDR", addresses)
    main(["why"])
    for server, own_product in ((first, product), (second, product), (stranger, other)):
        assert all(f"for-{own_product.lower()}" in header for header in _sent(server))
    assert _sent(first) == _sent(second)
    assert _sent(first) or _sent(stranger)


@pytest.mark.parametrize("status_needs_login", [False, True])
@pytest.mark.parametrize("is_ours", [False, True])
def test_password_only_goes_to_an_etcd_of_the_same_cluster(
    status_needs_login: bool, is_ours: bool, servers: Callable[[], Stub], capsys: Capture
) -> None:
    given, listed = servers(), servers()
    _etcd(given, 1, [_etcd_member(1, given.address), _etcd_member(2, listed.address)])
    _etcd(listed, 2, [], header={"cluster_id": "7" if is_ours else "8", "member_id": "2"})
    listed.on("GET", "/metrics", f'etcd_server_id{{server_id="{2 if is_ours else 9}"}} 1\n')
    for path in (MEMBERS, "/v3/maintenance/status")[: 1 + status_needs_login]:
        listed.on("POST", path, {"error": "etcdserver: user name is empty"}, status=400)
    _why(capsys, given)
    assert any(request.target == "/v3/auth/authenticate" for request in listed.requests) == is_ours


def test_firewall_that_rejects_the_probes_does_not_prove_quorum_loss(
    servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = _nomad(servers())
    for target in (CONFIGURATION, HEALTH):
        server.on("GET", target, "Permission denied", status=403)
    server.on("GET", f"{CONFIGURATION}?stale=true", "Permission denied", status=403)
    server.on("GET", "/v1/status/peers", [f"10.1.0.{n}:4647" for n in (1, 2, 3)])
    ports |= {
        "1": Reachability.REFUSED,
        "2": Reachability.REFUSED,
        "3": Reachability.OK,
    }  # the command runs on n3, which follows n1
    shown = _why(capsys, server, code=1)
    assert shown.startswith("Unknown")
    assert "is down" not in shown


def test_server_without_peers_has_no_cluster(servers: Callable[[], Stub], capsys: Capture) -> None:
    given, wiped = _nomad(servers()), servers()
    wiped.on("GET", "/v1/status/leader", json.dumps(""))
    wiped.on("GET", "/v1/status/peers", "[]")
    wiped.on("GET", f"{CONFIGURATION}?stale=true", "Permission denied", status=403)
    assert f"{wiped.address} doesn't belong to a cluster yet" in _why(capsys, given, wiped)


def test_sealed_vaults_have_probably_lost_quorum(servers: Callable[[], Stub], capsys: Capture) -> None:
    vaults = [_emulate(servers(), VAULT) for _ in range(3)]
    vaults[0].on("GET", VAULT_CONFIGURATION, {"errors": ["local node not active"]}, status=500)
    for vault in vaults[1:]:
        vault.on("GET", "/v1/sys/seal-status", {"initialized": True, "sealed": True})
    shown = _why(capsys, *vaults, code=1)
    assert shown.startswith("Unknown")
    assert re.search("If these 3.*quorum is lost", shown)


@pytest.mark.parametrize(
    ("counts", "joined", "verdict"),
    [
        ({"v2": 30, "v3": 30}, "11:00:00", "Healthy"),
        ({"v2": 30}, "11:00:00", "Degraded"),
        ({"v2": 30}, "12:00:11", "Unknown"),
        ({"v2": 1}, "11:00:00", "Unknown"),
        ({"": 30}, "11:00:00", "Unknown"),
    ],
)
def test_idle_vault_must_send_heartbeats_to_every_standby(
    counts: dict[str, int],
    joined: str,
    verdict: str,
    servers: Callable[[], Stub],
    ports: dict[str, Reachability],
    capsys: Capture,
) -> None:
    active, *standbys = (_emulate(servers(), VAULT) for _ in range(3))
    peers = [{"node_id": f"v{n}", "address": f"10.3.0.{n}:8201", "leader": n == 1, "voter": True} for n in (1, 2, 3)]
    leader = {"leader_cluster_address": "https://10.3.0.1:8201", "raft_committed_index": 9, "raft_applied_index": 9}
    nodes = [{"cluster_address": f"https://10.3.0.{n}:8201", "api_address": standbys[n - 2].address} for n in (2, 3)]
    metric = "vault.raft.replication.heartbeat"
    heartbeats = [
        {"Name": metric, "Count": count, "Mean": 1, "Labels": {"peer_id": id}} for id, count in counts.items()
    ]
    heartbeats.append(LEASE_CHECKS)
    active.on("GET", VAULT_CONFIGURATION, {"data": {"config": {"servers": peers}}})
    active.on("GET", "/v1/sys/leader", leader | {"is_self": True})
    active.on("GET", "/v1/sys/ha-status", {"nodes": nodes})
    active.on("GET", "/v1/sys/metrics", {"Timestamp": "2026-01-01 12:00:00 +0000 UTC", "Samples": heartbeats})
    state = {"healthy": True, "stable_since": f"2026-01-01T{joined}.123456789Z", "last_contact": "1s"}
    active.on("GET", "/v1/sys/storage/raft/autopilot/state", {"servers": {"v2": state, "v3": state}})
    for standby in standbys:
        standby.on("GET", "/v1/sys/leader", leader)
        standby.on("GET", "/v1/sys/health", {"last_request_forwarding_heartbeat_ms": 100}, status=429)
    ports |= dict.fromkeys("123", Reachability.OK)
    shown = _why(capsys, active)
    assert shown.startswith(verdict)
    assert ("v3 is running but isn't in contact with the leader" in shown) == (verdict == "Degraded")


def _etcd(server: Stub, id: int, members: list[dict[str, object]], **status: object) -> Stub:
    """Respond like an etcd member whose leader has the ID 1."""
    header = {"cluster_id": "7", "member_id": str(id)}
    server.on("GET", "/version", {"etcdserver": "3.5.17", "etcdcluster": "3.5.0"})
    server.on("POST", MEMBERS, {"header": header, "members": members})
    own = {"header": header, "leader": "1", "raftTerm": "2", "raftIndex": "9"}
    server.on("POST", "/v3/maintenance/status", own | status)
    progress = {member["ID"]: {"match": 9} for member in members if id == 1}
    server.on("GET", "/debug/vars", {"raft.status": {"id": str(id), "progress": progress}})
    server.on("POST", "/v3/kv/range", {"header": header})
    return server


def _etcd_member(id: int, url: str, **fields: object) -> dict[str, object]:
    return {"ID": str(id), "name": f"e{id}", "peerURLs": [f"http://10.4.0.{id}:2380"], "clientURLs": [url], **fields}


def test_leader_whose_reads_fail_is_not_healthy(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = servers()
    _etcd(server, 1, [_etcd_member(1, server.address)])
    assert _why(capsys, server).startswith("Healthy")
    server.on("POST", "/v3/kv/range", {"error": "etcdserver: request timed out"}, status=503)
    shown = _why(capsys, server)
    assert shown.startswith("Unknown")
    assert "reads through it are failing" in shown
    assert "writes commit" not in shown


def test_alarm_without_a_member_is_an_outage(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = servers()
    _etcd(server, 1, [_etcd_member(1, server.address)], errors=["alarm:NOSPACE "])
    assert main(["why", "-check", "-json", f"-address={server.address}"]) == 2
    (finding,) = json.loads(capsys.readouterr().out)["Findings"]
    assert (finding["Class"], finding["Servers"]) == ("quota", [])


@pytest.mark.parametrize(("connections", "verdict"), [(1, "Healthy"), (0, "Degraded")])
def test_learner_must_be_connected_to_the_leader(
    connections: int, verdict: str, servers: Callable[[], Stub], capsys: Capture
) -> None:
    leader, learner = servers(), servers()
    _etcd(leader, 1, [_etcd_member(1, leader.address), _etcd_member(2, learner.address, isLearner=True)])
    _etcd(learner, 2, [], isLearner=True)
    learner.on("GET", "/metrics", f'etcd_network_active_peers{{Local="2",Remote="1"}} {connections}\n')
    assert _why(capsys, leader).startswith(verdict)


def test_malformed_member_url_is_tolerated(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = servers()
    _etcd(server, 1, [_etcd_member(1, server.address), _etcd_member(2, "http://[e2")])
    assert not _why(capsys, server).startswith("Healthy")
    assert main(["twin", f"-address={server.address}"]) == 0


@pytest.mark.parametrize(("port", "verdict"), [(Reachability.OK, "Healthy"), (Reachability.REFUSED, "Degraded")])
def test_standby_needs_its_raft_port(
    port: Reachability, verdict: str, servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    active, standby = _emulate(servers(), VAULT), _emulate(servers(), VAULT)
    peers = [{"node_id": f"v{n}", "address": f"10.3.0.{n}:8201", "leader": n == 1, "voter": True} for n in (1, 2)]
    leader = {"leader_cluster_address": "https://10.3.0.1:8201", "raft_committed_index": 9, "raft_applied_index": 9}
    node = {"cluster_address": "https://10.3.0.2:8201", "api_address": standby.address}
    active.on("GET", VAULT_CONFIGURATION, {"data": {"config": {"servers": peers}}})
    active.on("GET", "/v1/sys/leader", leader | {"is_self": True})
    active.on("GET", "/v1/sys/ha-status", {"nodes": [node]})
    active.on("GET", "/v1/sys/metrics", LEADER_METRICS)
    standby.on("GET", "/v1/sys/leader", leader)
    standby.on("GET", "/v1/sys/health", {"last_request_forwarding_heartbeat_ms": 100}, status=429)
    ports |= {"1": Reachability.OK, "2": port}
    assert _why(capsys, active).startswith(verdict)


def test_rejected_token_fails_even_if_the_peers_are_listed(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _nomad(servers())
    for target in (CONFIGURATION, f"{CONFIGURATION}?stale=true", HEALTH, "/v1/agent/members"):
        server.on("GET", target, "Permission denied", status=403)
    server.on("GET", "/v1/status/peers", [f"10.1.0.{n}:4647" for n in (1, 2, 3)])
    assert "rejected these credentials" in _why(capsys, server, code=1)


def test_proxy_credentials_are_sent_after_401(servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch) -> None:
    proxy, ask = servers(), Client.request
    proxy.raftsim = True
    proxy.on("GET", "/v1/raftsim/status", raftsim_status())

    def request_via_proxy(client: Client, path: str, document: object = None, **query: str) -> Response:
        has_login = "Authorization" in client.headers
        return ask(client, path, document, **query) if has_login else Response(401, "", raftsim=False, location="")

    monkeypatch.setattr(Client, "request", request_via_proxy)
    monkeypatch.setenv("NOMAD_ADDR", proxy.address)
    monkeypatch.setenv("NOMAD_HTTP_AUTH", "user:password")
    assert main(["why", "commit"]) == 0


@pytest.mark.parametrize(
    ("given", "raft", "api", "is_skipped"),
    [
        ("192.0.2.1", "192.0.2.2", "localhost", True),
        ("192.0.2.1", "192.0.2.2", "127.0.0.1", True),
        ("192.0.2.1", "192.0.2.2", "192.0.2.2", False),
        ("192.0.2.1", "127.0.0.1", "127.0.0.1", False),
        ("127.0.0.1", "192.0.2.2", "127.0.0.1", False),
    ],
)
def test_loopback_address_of_a_remote_member_is_skipped(given: str, raft: str, api: str, is_skipped: bool) -> None:
    member = Member(address=f"{raft}:2380", api_address=f"http://{api}:2379")
    assert survey.lists_remote_loopback(Observation(address=f"http://{given}:2379"), member) == is_skipped


@pytest.mark.parametrize("command", ["why", "twin"])
@pytest.mark.parametrize("variable", ["NOMAD_ADDR", "CONSUL_HTTP_ADDR", "VAULT_ADDR"])
@pytest.mark.parametrize(("status", "body"), [(200, "<html></html>"), (200, '"ok"'), (404, '""'), (503, "no backend")])
def test_unidentified_server_gets_no_token(
    command: str, variable: str, status: int, body: str, servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch
) -> None:
    server = servers()
    server.on("GET", "/v1/status/leader", body, status=status)
    monkeypatch.setenv(variable, server.address)
    assert main([command]) == 1
    assert server.requests
    assert not _sent(server)


def test_consul_whose_probe_fails_gets_no_nomad_token(servers: Callable[[], Stub]) -> None:
    server = _emulate(servers(), CONSUL)
    server.on("GET", "/v1/catalog/datacenters", "No known Consul servers", status=500)
    main(["why", f"-address={server.address}"])
    assert not _sent(server)


def test_server_overrides_the_name_of_its_variable(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    server = _nomad(servers())
    server.on("GET", "/v1/regions", ["global"])
    monkeypatch.setenv("CONSUL_HTTP_ADDR", server.address)
    assert main(["twin"]) == 0
    assert "product: nomad" in capsys.readouterr().out
    assert _sent(server) == {"X-Nomad-Token: for-nomad"}


@pytest.mark.parametrize(
    ("prefix", "fields", "product"),
    [
        ("VAULT", {"commit_date": "x"}, "openbao"),
        ("BAO", {"removed_from_cluster": False}, "vault"),
        ("VAULT", {}, "vault"),
        ("BAO", {}, "openbao"),
    ],
)
def test_seal_status_decides_between_vault_and_its_fork(
    prefix: str,
    fields: dict[str, object],
    product: str,
    servers: Callable[[], Stub],
    monkeypatch: pytest.MonkeyPatch,
    capsys: Capture,
) -> None:
    server = _emulate(servers(), VAULT)
    server.on("GET", "/v1/sys/seal-status", {"sealed": False, "version": "2.0.1", **fields})
    monkeypatch.setenv(f"{prefix}_ADDR", server.address)
    monkeypatch.setenv(f"{prefix}_TOKEN", "for-this-address")
    assert main(["twin"]) == 0
    assert f"product: {product}" in capsys.readouterr().out
    assert _sent(server) == {"X-Vault-Token: for-this-address"}


def test_token_flag_applies_to_an_address_variable(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch
) -> None:
    server = _emulate(servers(), CONSUL)
    monkeypatch.setenv("CONSUL_HTTP_ADDR", server.address)
    assert main(["twin", "-token=for-the-flag"]) == 0
    assert _sent(server) == {"X-Consul-Token: for-the-flag"}


@pytest.mark.parametrize("leader", [None, 1])
def test_openbao_standby_only_reports_its_own_view(
    leader: int | None, servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = servers()
    peers = [
        {"node_id": f"v{n}", "address": f"10.3.0.{n}:8201", "leader": n == leader, "voter": True} for n in (1, 2, 3)
    ]
    server.on("GET", "/v1/sys/seal-status", {"sealed": False, "commit_date": "x"})
    server.on("GET", VAULT_CONFIGURATION, {"data": {"config": {"servers": peers}}})
    ports |= {"1": Reachability.REFUSED, "2": Reachability.OK, "3": Reachability.REFUSED}
    assert _why(capsys, server).startswith("No leader: quorum lost (1/3 servers up, 2 required)")


@pytest.mark.parametrize(
    ("indexes", "verdict"),
    [((9, 9, 9), "Healthy"), ((9, 9, 8), "Degraded"), ((9, 8, 8), "Outage"), ((9, 9, None), "Unknown")],
)
def test_autopilot_report_shows_the_log_progress(
    indexes: tuple[int | None, ...],
    verdict: str,
    servers: Callable[[], Stub],
    monkeypatch: pytest.MonkeyPatch,
    capsys: Capture,
    ports: dict[str, Reachability],
) -> None:
    ports |= dict.fromkeys("123", Reachability.OK)
    assert _why(capsys, _changing(servers(), monkeypatch, indexes=indexes)).startswith(verdict)


def test_why_waits_for_current_metrics(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    server = _changing(servers(), monkeypatch)
    sleep, rounds = watch.time.sleep, itertools.count()
    hanging = {"Timestamp": "2", "Samples": [{"Name": "nomad.raft.replication.heartbeat", "Count": 60}]}

    def update(seconds: float) -> None:
        sleep(seconds)
        server.on("GET", "/v1/metrics", hanging if next(rounds) > 7 else LEADER_METRICS | {"Timestamp": "1"})

    monkeypatch.setattr(watch.time, "sleep", update)
    monkeypatch.setattr(watch, "TIME_LIMIT_S", 600.0)  # a slow machine must not end the wait
    assert "n1 sends heartbeats, but doesn't seem to process writes" in _why(capsys, server)


def test_twin_records_the_autopilot_settings(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _nomad(servers())
    assert main(["twin", f"-address={server.address}"]) == 0
    assert not parse(capsys.readouterr().out, "").cluster.autopilot_known
    settings = {
        "CleanupDeadServers": False,
        "MinQuorum": 3,
        "ServerStabilizationTime": "0s",
        "LastContactThreshold": "2h",
        "MaxTrailingLogs": 9,
    }
    server.on("GET", "/v1/operator/autopilot/configuration", settings)
    assert main(["twin", f"-address={server.address}"]) == 0
    assert astuple(parse(capsys.readouterr().out, "").cluster.autopilot) == (False, 3, 0.0, 7200.0, 9, None)


@pytest.mark.parametrize(("last_index", "status", "expected"), [(10, 403, "Outage"), (9, 500, "fails requests")])
def test_active_vault_that_fails_is_not_writable(
    last_index: int, status: int, expected: str, servers: Callable[[], Stub], capsys: Capture
) -> None:
    server = _emulate(servers(), VAULT)
    leader = {"is_self": True, "leader_cluster_address": "https://10.3.0.1:8201", "raft_applied_index": 9}
    server.on("GET", "/v1/sys/leader", leader | {"raft_committed_index": last_index})
    server.on("GET", "/v1/sys/storage/raft/configuration", {"errors": ["failed"]}, status=status)
    shown = _why(capsys, server, code=1)
    assert expected in shown
    assert "writes commit" not in shown


@pytest.mark.parametrize("command", ["why", "twin"])
def test_missing_etcd_gateway_is_reported(command: str, servers: Callable[[], Stub], capsys: Capture) -> None:
    server = servers()
    server.on("GET", "/version", {"etcdserver": "3.4.23"})
    assert main([command, f"-address={server.address}"]) == 1
    assert "enable-grpc-gateway" in capsys.readouterr().err


@pytest.mark.parametrize("port", [Reachability.REFUSED, Reachability.UNREACHABLE])
def test_unstarted_etcd_member_needs_an_empty_directory(
    port: Reachability, servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = servers()
    _etcd(server, 1, [_etcd_member(1, server.address), _etcd_member(2, "", name="", isLearner=True)])
    ports |= {"1": Reachability.OK, "2": port}
    shown = _why(capsys, server)
    assert "empty data directory. Use --initial-cluster-state=existing" in shown
    assert "existing data" not in shown


def test_etcd_restore_advice_protects_watches(
    servers: Callable[[], Stub], ports: dict[str, Reachability], capsys: Capture
) -> None:
    server = servers()
    _etcd(server, 1, [_etcd_member(1, server.address), _etcd_member(2, "")], leader="0")
    ports |= {"1": Reachability.OK, "2": Reachability.REFUSED}
    assert "--bump-revision=1000000000 --mark-compacted" in _why(capsys, server)


def test_grpc_only_port_is_explained(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    def send_http2_frame(*_: object, **__: str) -> Response:
        raise ApiError("sent an invalid HTTP response") from BadStatusLine("\0\0\6\4")

    monkeypatch.setattr(Client, "request", send_http2_frame)
    assert main(["why"]) == 1
    assert "--listen-client-http-urls" in capsys.readouterr().err
