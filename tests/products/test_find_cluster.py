"""`raftsim twin` and `raftsim why` find a cluster by the variables of its product, and keep tokens apart.

Every address is that of a server of the test, the default address too.
"""

from __future__ import annotations

import json
import re
import socket
from collections.abc import Callable, Iterator

import pytest

from raftsim.cli.commands.twin import twin
from raftsim.cli.commands.why import why
from raftsim.cli.main import main
from raftsim.products.hashicorp import query, raft_ports
from raftsim.products.registry import PRODUCTS
from tests.cli.stub import Stub
from tests.products import samples
from tests.products.titles import CONSUL, ETCD, NOMAD, VAULT

Capture = pytest.CaptureFixture[str]
OF_VAULT = "/v1/sys/storage/raft/configuration"
CONFIGURATION, HEALTH = "/v1/operator/raft/configuration", "/v1/operator/autopilot/health"
LATE = "This machine does not reach the Raft ports, so a failure of the last minute may be missing.\n"
MEMBERS = "/v3/cluster/member/list"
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
def ports(monkeypatch: pytest.MonkeyPatch) -> dict[str, bool]:
    """The answers of the Raft ports by the last digit of their hosts. No test connects to the hosts of the samples."""
    answers: dict[str, bool] = {}
    monkeypatch.setattr(raft_ports, "port_answers", lambda address: answers.get(address.partition(":")[0][-1]))
    monkeypatch.setattr(query, "NEXT_REPORT_S", 0)
    monkeypatch.setattr("raftsim.ops.why.diagnose.PATIENCE_S", 0)
    return answers


@pytest.fixture(autouse=True)
def unused_default(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """The default address is a port of this test that refuses connections."""
    for name in (*(product.address_variable for product in PRODUCTS.values()), "VAULT_NAMESPACE"):
        monkeypatch.delenv(name, raising=False)
    for name, token in TOKENS.items():
        monkeypatch.setenv(name, token)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        _set_default(monkeypatch, f"http://127.0.0.1:{reserved.getsockname()[1]}")
        yield


def _set_default(monkeypatch: pytest.MonkeyPatch, address: str) -> None:
    for command in (twin, why):
        monkeypatch.setattr(next(param for param in command.params if param.name == "address"), "default", address)


def _play(server: Stub, product: str) -> Stub:
    """Answer as a server of this product."""
    if product == VAULT:
        server.on("GET", "/v1/raftsim/status", {"errors": ["permission denied"]}, status=403)
        server.on("GET", OF_VAULT, samples.VAULT_PEERS)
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
    server = _play(servers(), product)
    address = server.address.removeprefix("http://")
    if by == "variable":
        monkeypatch.setenv(variable, address)
    assert main(["twin", *([f"-address={address}"] if by == "address" else [])]) == 0
    assert f" {product} cluster" in capsys.readouterr().out
    assert _sent(server) == token


def test_the_first_of_several_variables_is_named(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    consul, vault = _play(servers(), CONSUL), servers()
    monkeypatch.setenv("CONSUL_HTTP_ADDR", consul.address)
    monkeypatch.setenv("VAULT_ADDR", vault.address)
    assert main(["twin"]) == 0
    note = f"Reading CONSUL_HTTP_ADDR, {consul.address}. VAULT_ADDR is set, too: -address=$VAULT_ADDR reads that one.\n"
    assert capsys.readouterr().err.startswith(note)
    assert not vault.requests


def test_a_raftsim_server_at_the_default_address_comes_first(
    servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    default, vault = _play(servers(), NOMAD), servers()
    default.raftsim = True
    _set_default(monkeypatch, default.address)
    monkeypatch.setenv("VAULT_ADDR", vault.address)
    assert main(["twin"]) == 0
    assert f"Reading a raftsim server, {default.address}. VAULT_ADDR is set" in capsys.readouterr().err
    assert not vault.requests


def test_the_token_follows_a_redirect_to_the_leader_of_vault_only(servers: Callable[[], Stub], capsys: Capture) -> None:
    standby, active, other = _play(servers(), VAULT), _play(servers(), VAULT), servers()
    standby.on("GET", "/v1/sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": f"{active.address}/"})
    standby.on("GET", "/v1/raftsim/status", status=307, Location=f"{active.address}/v1/raftsim/status")
    standby.on("GET", "/v1/sys/seal-status", {"type": "shamir", "initialized": True, "sealed": False})
    for target in (other.address, "file:///etc"):
        standby.on("GET", OF_VAULT, status=307, Location=f"{target}{OF_VAULT}")
        assert main(["twin", f"-address={standby.address}"]) == 1
        assert "which it does not name as its leader" in capsys.readouterr().err
    standby.on("GET", OF_VAULT, status=307, Location=active.address + OF_VAULT)
    assert main(["twin", f"-address={standby.address}"]) == 0
    assert _sent(active) == {"X-Vault-Token: for-vault"}
    assert not other.requests


def test_a_sealed_vault_says_so(servers: Callable[[], Stub], capsys: Capture) -> None:
    vault = _play(servers(), VAULT)
    vault.on("GET", OF_VAULT, {"errors": ["Vault is sealed"]}, status=503)
    for state, advice in (
        ({}, "is sealed, so it does not tell its peers. Unseal it: vault operator unseal"),
        ({"removed_from_cluster": True}, "cannot be unsealed. To add it again, stop it, empty its data folder"),
        ({"initialized": False}, "belongs to no cluster yet. To add it to one: vault operator raft join"),
    ):
        vault.on("GET", "/v1/sys/seal-status", {"initialized": True, "sealed": True} | state)
        assert main(["twin", f"-address={vault.address}"]) == 1
        assert advice in capsys.readouterr().err


@pytest.mark.parametrize(
    ("product", "path", "right"),
    [
        (NOMAD, "/v1/operator/raft/configuration", "a token with operator:read: set NOMAD_TOKEN"),
        (CONSUL, "/v1/operator/raft/configuration", "a token with operator:read: set CONSUL_HTTP_TOKEN"),
        (VAULT, OF_VAULT, 'has "read" for sys/storage/raft/configuration: set VAULT_TOKEN'),
    ],
)
def test_a_refusal_names_the_missing_right(
    product: str, path: str, right: str, servers: Callable[[], Stub], capsys: Capture
) -> None:
    server = _play(servers(), product)
    for refused in (path, HEALTH):
        server.on("GET", refused, "Permission denied", status=403)
    assert main(["twin", f"-address={server.address}"]) == 1
    assert right in capsys.readouterr().err


def test_etcd_gets_the_password_only_if_it_asks_for_it(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _play(servers(), ETCD)
    server.on("POST", MEMBERS, {"error": "etcdserver: user name is empty", "code": 3}, status=400)
    server.on("POST", "/v3/auth/authenticate", {"header": {}, "token": "for-this-login.9"})
    assert main(["twin", f"-address={server.address}"]) == 1
    assert "etcd needs a user with the role root: set ETCDCTL_USER" in capsys.readouterr().err
    login = next(request for request in server.requests if request.target == "/v3/auth/authenticate")
    assert json.loads(login.body) == {"name": "root", "password": "for-etcd"}
    assert _sent(server) == {"Authorization: for-this-login.9"}


def test_a_raftsim_cluster_without_a_leader_is_no_nomad(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _play(servers(), NOMAD)
    server.raftsim = True
    status = json.loads(samples.RAFTSIM_STATUS) | {"leader": None}
    addresses = [one["address"] for one in status["configuration"]["servers"]]
    configuration = [{"ID": one, "Address": one, "Leader": False, "Voter": True} for one in addresses]
    server.on("GET", "/v1/operator/raft/configuration", "No cluster leader", status=500)
    server.on("GET", "/v1/operator/raft/configuration?stale=true", {"Servers": configuration})
    server.on("GET", "/v1/raftsim/status", status)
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


def test_why_reads_nomad(servers: Callable[[], Stub], monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    server = _play(servers(), NOMAD)
    server.on("GET", "/v1/operator/autopilot/health", samples.NOMAD_HEALTH, status=429)
    monkeypatch.setenv("NOMAD_ADDR", server.address)
    assert main(["why"]) == 0
    assert capsys.readouterr().out == (
        "oslo-2 leads without a majority: 1 of 2 voters answers, 2 needed. oslo-1 does not answer; without it, writes"
        f" stop. Bring it back\n{LATE}"
    )
    assert main(["why", "oslo-1"]) == 0
    assert capsys.readouterr().out == "oslo-1 has a vote and does not answer.\n"
    assert main(["why", "commit"]) == 1
    assert 'No server of Nomad, or more than one, is called "commit"' in capsys.readouterr().err
    assert {request.method for request in server.requests} == {"GET"}


@pytest.mark.parametrize(("product", "look"), [(NOMAD, "nomad server members"), (CONSUL, "consul members")])
def test_why_counts_the_servers_that_gossip_knows(
    product: str, look: str, servers: Callable[[], Stub], capsys: Capture
) -> None:
    server = _play(servers(), product)
    configuration = json.loads(samples.NOMAD_CONFIGURATION if product == NOMAD else samples.CONSUL_CONFIGURATION)
    for one in configuration["Servers"]:
        one |= {"Leader": False, "Voter": True}
    server.on("GET", "/v1/operator/raft/configuration", "No cluster leader", status=500)
    server.on("GET", "/v1/operator/raft/configuration?stale=true", configuration)
    assert main(["why", f"-address={server.address}"]) == 0
    assert re.match(rf"No leader\. Whether .* are up is not known\. See: {look}\n", capsys.readouterr().out)
    server.on("GET", "/v1/agent/members", _gossip(product, failed=(1, 2)))
    assert main(["why", f"-address={server.address}"]) == 0
    shown = capsys.readouterr().out
    assert re.match(rf"No leader: 1 of 3 answers, 2 needed\. Bring back \w+-?1 or \w+-?2, then see: {look}; ", shown)


def test_why_reads_vault(servers: Callable[[], Stub], capsys: Capture) -> None:
    server = _play(servers(), VAULT)
    assert main(["why", f"-address={server.address}"]) == 0
    assert capsys.readouterr().out == "Safe_3 leads. Whether Safe_1 and Safe_2 are up is not known. See: vault status\n"
    server.on("GET", "/v1/sys/storage/raft/autopilot/state", samples.VAULT_STATE)
    assert main(["why", f"-address={server.address}"]) == 0
    assert capsys.readouterr().out == f"Safe_3 leads, 3 of 3 run. Nothing is wrong; 1 more may fail.\n{LATE}"
    server.on("GET", OF_VAULT, {"errors": ["local node not active but active cluster node not found"]}, status=500)
    assert main(["why", f"-address={server.address}"]) == 1
    assert "No leader: " in capsys.readouterr().err


def test_why_compares_the_leaders_that_servers_name(servers: Callable[[], Stub], capsys: Capture) -> None:
    first, second = _play(servers(), CONSUL), _play(servers(), CONSUL)
    first.on("GET", "/v1/operator/autopilot/state", samples.CONSUL_STATE)
    first.on("GET", "/v1/status/leader", json.dumps("10.2.0.1:8300"))
    addresses = f"-address={first.address},{second.address}"
    for leader, named in (("10.2.0.2:8300", "rome2 as the leader"), ("", "no leader")):
        second.on("GET", "/v1/status/leader", json.dumps(leader))
        assert main(["why", addresses]) == 0
        shown = capsys.readouterr().out
        assert shown.startswith("The servers disagree: ")
        assert f"{first.address} names rome1 as the leader" in shown
        assert f"{second.address} names {named}" in shown
    second.on("GET", "/v1/status/leader", json.dumps("10.2.0.1:8300"))
    assert main(["why", addresses]) == 0
    assert capsys.readouterr().out == f"rome1 leads, 3 of 3 run. Nothing is wrong; 1 more may fail.\n{LATE}"


def _nomad(server: Stub, contacts: tuple[str, ...] = ("0s", "11.5ms", "12.5ms")) -> Stub:
    """Answer as a Nomad whose reports call the leader n1 and two followers healthy."""
    members = [
        {"ID": id, "Node": f"n{n}", "Name": f"n{n}", "Address": f"10.1.0.{n}:4647", "Leader": n == 1, "Voter": True}
        for n, id in enumerate(samples.IDS, 1)
    ]
    healthy = {"SerfStatus": "alive", "Healthy": True}
    reports = [one | healthy | {"LastContact": contact} for one, contact in zip(members, contacts, strict=True)]
    server.on("GET", CONFIGURATION, {"Servers": members})
    server.on("GET", f"{CONFIGURATION}?stale=true", {"Servers": members})
    server.on("GET", HEALTH, {"Servers": reports})
    server.on("GET", "/v1/agent/members", _gossip(NOMAD, failed=()))
    return server


def _why(server: Stub, capsys: Capture) -> str:
    assert main(["why", f"-address={server.address}"]) == 0
    return capsys.readouterr().out


@pytest.mark.parametrize("third", [{"3": False}, {}], ids=["refused or frozen", "host is down"])
def test_a_server_that_the_reports_call_healthy_is_asked_itself(
    third: dict[str, bool], servers: Callable[[], Stub], ports: dict[str, bool], capsys: Capture
) -> None:
    ports |= {"1": True, "2": True} | third
    assert _why(_nomad(servers()), capsys) == (
        "n1 leads, 2 of 3 answer. n3 does not answer this machine; without it, the next failure stops the cluster."
        f" Bring it back; if it is gone for good: nomad operator raft remove-peer -peer-id={samples.IDS[2]}\n"
    )


def test_a_twin_only_assumes_that_a_silent_port_is_down(
    servers: Callable[[], Stub], ports: dict[str, bool], capsys: Capture
) -> None:
    ports |= {"1": True, "2": True}
    assert main(["twin", f"-address={_nomad(servers()).address}"]) == 0
    assert "n1 leads.\nAssumed: n3 is down (it does not answer this machine);" in capsys.readouterr().err


@pytest.mark.parametrize("others", [{}, {"1": False, "3": False}], ids=["dropped", "rejected"])
def test_a_firewall_before_the_leader_kills_no_server(
    others: dict[str, bool], servers: Callable[[], Stub], ports: dict[str, bool], capsys: Capture
) -> None:
    ports |= {"2": True} | others  # the command runs on n2
    assert _why(_nomad(servers()), capsys) == f"n1 leads, 3 of 3 run. Nothing is wrong; 1 more may fail.\n{LATE}"


def test_a_last_contact_that_stays_the_same_is_no_answer(
    servers: Callable[[], Stub], ports: dict[str, bool], monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    server = _nomad(servers())
    monkeypatch.setattr(query, "NEXT_REPORT_S", 60)
    monkeypatch.setattr(query.time, "sleep", lambda _: _nomad(server, ("0s", "7.5ms", "12.5ms")))
    shown = _why(server, capsys)
    assert shown.startswith("n1 leads, 2 of 3 answer. n3 does not answer;")
    assert LATE not in shown
    ports |= dict.fromkeys("123", True)
    assert re.search("n3 does not answer the leader;.* reaches n3: look at the network", _why(_nomad(server), capsys))


def test_a_dead_leader_that_is_still_named_does_not_lead(
    servers: Callable[[], Stub], ports: dict[str, bool], capsys: Capture
) -> None:
    server = _nomad(servers())
    server.on("GET", CONFIGURATION, "rpc error: connection refused", status=500)
    ports |= {"1": False, "2": True, "3": True}
    election = "With the default timeouts an election takes 0.8 to 5 s"
    assert _why(server, capsys).startswith(f"No leader yet, 2 of 3 answer. n1 does not answer this machine. {election}")
    ports["2"] = False
    assert _why(server, capsys).startswith("No leader: 1 of 3 answers, 2 needed. Bring back n1 or n2,")


def test_a_new_leader_has_no_report(servers: Callable[[], Stub], ports: dict[str, bool], capsys: Capture) -> None:
    server = _nomad(servers())
    server.on("GET", HEALTH, {"Healthy": False, "Servers": None}, status=429)
    ports |= dict.fromkeys("123", True)
    assert _why(server, capsys) == "n1 leads, 3 of 3 run. Nothing is wrong; 1 more may fail.\n"


def test_nomad_needs_no_management_token(servers: Callable[[], Stub], ports: dict[str, bool], capsys: Capture) -> None:
    server = _nomad(servers())
    for target in (CONFIGURATION, f"{CONFIGURATION}?stale=true", "/v1/agent/members"):
        server.on("GET", target, "Permission denied", status=403)
    ports |= dict.fromkeys("123", True)
    assert _why(server, capsys) == "n1 leads, 3 of 3 run. Nothing is wrong; 1 more may fail.\n"
    server.on("GET", CONFIGURATION, "No cluster leader", status=500)
    server.on("GET", "/v1/status/peers", [f"10.1.0.{n}:4647" for n in (1, 2, 3)])
    ports |= {"1": False, "2": False}
    assert _why(server, capsys).startswith("No leader: 1 of 3 answers, 2 needed. Bring back 10.1.0.1:4647 or ")
