"""A user's tests reach only the fixture's cluster, wherever the shell's variables point."""

import shutil

import nomad
import pytest

from raftsim.testing import simulate
from tests.isolation.decoy import Decoy

pytest_plugins = ["pytester"]

# Someone's own server may be on the real default port.
DEFAULT_PORT = """
import os
from dataclasses import replace
from raftsim.products.registry import PRODUCTS
for key, product in PRODUCTS.items():
    PRODUCTS[key] = replace(product, client_port={port})
"""
CONFTEST = f"""{DEFAULT_PORT.format(port=0)}
os.environ["NOMAD_TLS_SERVER_NAME"] = "from conftest"
"""
TESTS = """
import os
from urllib.parse import urlsplit
import nomad
import pytest

AT_IMPORT = dict(os.environ)
SHELL_ADDRESS = os.environ["NOMAD_ADDR"]
pytestmark = pytest.mark.raftsim(nodes=1, in_process=True, reuse=True)

@pytest.fixture
def own_token(monkeypatch):
    monkeypatch.setenv("NOMAD_TOKEN", "from fixture")

def test_host_and_port(raftsim_cluster, monkeypatch):
    monkeypatch.undo()
    client = nomad.Nomad(host="127.0.0.1", port=urlsplit(raftsim_cluster.address).port, timeout=30)
    assert client.variable.create_variable("app/db", {"Items": {"user": "alice"}})["Namespace"] == "default"
    assert client.token is None
    assert (AT_IMPORT | raftsim_cluster.environment())["NOMAD_REGION"] == ""

def test_own_settings_and_other_products_are_kept(own_token, raftsim_cluster, monkeypatch):
    assert os.environ["NOMAD_TOKEN"] == "from fixture"
    assert os.environ["NOMAD_TLS_SERVER_NAME"] == "from conftest"
    assert os.environ["VAULT_ADDR"] == SHELL_ADDRESS
    monkeypatch.setenv("NOMAD_ADDR", raftsim_cluster.address)

def test_nothing_is_hidden_without_an_address(monkeypatch, request):
    monkeypatch.delenv("NOMAD_ADDR")
    request.getfixturevalue("raftsim_cluster")
    assert os.environ["NOMAD_TOKEN"] == "decoy-token"

def test_without_cluster():
    assert os.environ["NOMAD_ADDR"] == SHELL_ADDRESS
    assert os.environ["NOMAD_TOKEN"] == "decoy-token"
"""


@pytest.mark.parametrize(
    ("plugin", "workers", "no_proxy"),
    [("raftsim.pytest_plugin", "-n1", ""), ("raftsim.pytest_plugin.live_hooks", "-n0", "127.0.0.1,localhost")],
)
def test_live_fixture_hides_the_inherited_cluster(pytester, monkeypatch, plugin, workers, no_proxy):
    pytester.makeconftest(CONFTEST)
    pytester.makepyfile(TESTS)
    with Decoy() as decoy:
        for name, value in (decoy.environment() | {"no_proxy": no_proxy, "NO_PROXY": no_proxy}).items():
            monkeypatch.setenv(name, value)
        options = ("--disable-plugin-autoload", "-Werror", "-p", "xdist", "-p", plugin, workers)
        result = pytester.runpytest_subprocess(*options)
    assert decoy.contacts == []
    result.assert_outcomes(passed=4)
    assert "is listening" not in result.stdout.str()


NEXT_TO_OWN_SERVER = """
import asyncio, os, socket, subprocess, sys
import nomad
import pytest

PORT = int(os.environ["OWN_PORT"])
AT_IMPORT = dict(os.environ)
TOOL = f"import nomad; nomad.Nomad(port={PORT}, timeout=30).variable.create_variable('a', dict(Items=dict(value='b')))"
pytestmark = pytest.mark.raftsim(nodes=1, in_process=True)

def run_tool():
    return subprocess.run([sys.executable, "-c", TOOL], capture_output=True).returncode

@pytest.fixture(scope="module")
def shared_client():
    assert os.environ.get("NOMAD_ADDR") == AT_IMPORT.get("NOMAD_ADDR")
    return nomad.Nomad(address=f"http://localhost:{PORT}")

@pytest.fixture
def cleanup(monkeypatch):
    if "SHELL_IS_ELSEWHERE" not in os.environ:
        assert run_tool()
    monkeypatch.setenv("NOMAD_ADDR", f"http://localhost:{PORT}/")
    yield
    run_tool()

def test_tool_reaches_the_fixture_until_it_is_down(raftsim_cluster):
    assert not {"NOMAD_TOKEN", "NOMAD_CACERT", "NOMAD_NAMESPACE"} & os.environ.keys()
    assert run_tool() == 0
    assert raftsim_cluster.value("a") == "b"
    raftsim_cluster.kill("n1")
    assert run_tool()

def test_earlier_fixtures(shared_client, cleanup, raftsim_cluster):
    assert os.environ["NOMAD_ADDR"] == raftsim_cluster.address
    with pytest.raises(nomad.api.exceptions.BaseNomadException):
        shared_client.status.leader.get_leader()
    with pytest.raises(ConnectionRefusedError, match="raftsim_cluster.address"):
        asyncio.run(asyncio.open_connection("127.0.0.1", PORT))

@pytest.mark.raftsim(nodes=1, in_process=True, reuse=True)
def test_other_address_is_kept(monkeypatch, request):
    monkeypatch.setenv("NOMAD_ADDR", "http://127.0.0.1:2")
    request.getfixturevalue("raftsim_cluster")
    assert os.environ["NOMAD_ADDR"] == "http://127.0.0.1:2"

def test_everything_is_restored():
    assert {name: os.environ.get(name) for name in AT_IMPORT.keys() | os.environ.keys() if "NOMAD" in name} == {
        name: value for name, value in AT_IMPORT.items() if "NOMAD" in name
    }
    socket.create_connection(("127.0.0.1", PORT)).close()
"""


@pytest.mark.parametrize(("shell", "workers"), [("unset", "-n0"), ("own server", "-n1"), ("elsewhere", "-n0")])
def test_live_fixture_protects_a_server_on_the_default_port(pytester, monkeypatch, shell, workers):
    pytester.makepyfile(NEXT_TO_OWN_SERVER)
    with Decoy() as own_server, Decoy() as elsewhere:
        port = own_server.url.rpartition(":")[2]
        pytester.makeconftest(DEFAULT_PORT.format(port=port))
        variables = {"OWN_PORT": port, "NOMAD_TOKEN": "secret", "NOMAD_CACERT": "ca.pem", "NOMAD_NAMESPACE": "mine"}
        variables |= {
            "own server": {"NOMAD_ADDR": own_server.url},
            "elsewhere": {"NOMAD_ADDR": elsewhere.url, "SHELL_IS_ELSEWHERE": "1"},
        }.get(shell, {})
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        options = ("--disable-plugin-autoload", "-Werror", "-p", "xdist", "-p", "raftsim.pytest_plugin", workers)
        result = pytester.runpytest_subprocess(*options)
    result.assert_outcomes(passed=4)
    assert (len(own_server.contacts), elsewhere.contacts) == (1, [])  # Only the test without the fixture connects.
    assert result.stdout.str().count(f"listening on port {port}") == 1


WITH_OPEN_CONNECTIONS = """
import os, socket
import pytest
from raftsim.pytest_plugin import default_port

@pytest.fixture(scope="module")
def connections():
    with socket.create_server(("127.0.0.1", 0)) as own, socket.create_server(("127.0.0.1", 0)) as other:
        default_port.RPC_PORT = own.getsockname()[1]
        with socket.create_connection(own.getsockname()) as to_own:
            with socket.create_connection(other.getsockname()) as to_other:
                yield to_own, to_other

@pytest.mark.raftsim(nodes=1, in_process=True)
def test_own_server_is_unreachable(connections, raftsim_cluster):
    to_own, to_other = connections
    with pytest.raises(OSError):
        to_own.sendall(b"request")
    with pytest.raises(ConnectionRefusedError, match="raftsim_cluster"):
        socket.create_connection(("127.0.0.1", default_port.RPC_PORT))
    to_other.sendall(b"request")
    assert "NOMAD_ADDR" not in os.environ
"""


def test_live_fixture_ends_and_rejects_connections_to_the_default_rpc_port(pytester: pytest.Pytester) -> None:
    pytester.makeconftest(DEFAULT_PORT.format(port=0))
    pytester.makepyfile(WITH_OPEN_CONNECTIONS)
    pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin").assert_outcomes(passed=1)


WITH_EARLIER_CLIENTS = """
import os, socket
import nomad
import pytest

AT_IMPORT = nomad.Nomad()
pytestmark = pytest.mark.raftsim(nodes=1, in_process=True, reuse=True)

def assert_refused(client):
    with pytest.raises(nomad.api.exceptions.BaseNomadException) as error:
        client.status.leader.get_leader()
    assert "NOMAD_ADDR" in str(error.value)

@pytest.fixture
def client():
    client = nomad.Nomad()
    assert_refused(client)
    yield client
    assert_refused(client)

@pytest.fixture
def redirected(monkeypatch):
    monkeypatch.setenv("NOMAD_ADDR", "http://127.0.0.1:2")

def test_fixture(client, raftsim_cluster):
    assert_refused(client)
    assert nomad.Nomad(address=raftsim_cluster.address).status.leader.get_leader()

def test_module(redirected, raftsim_cluster):
    assert_refused(AT_IMPORT)

def test_without_cluster():
    socket.create_connection(("127.0.0.1", int(os.environ["NOMAD_ADDR"].rpartition(":")[2]))).close()
"""


def test_live_fixture_keeps_earlier_clients_away_from_the_inherited_cluster(pytester, monkeypatch):
    pytester.makeconftest(DEFAULT_PORT.format(port=0))
    pytester.makepyfile(WITH_EARLIER_CLIENTS)
    with Decoy() as decoy:
        monkeypatch.setenv("NOMAD_ADDR", decoy.url)
        result = pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin")
    assert decoy.contacts == [f"{decoy.url} received b''"]  # Only the test without the fixture connects.
    result.assert_outcomes(passed=3)


BY_NAME = """
import socket, sys
import pytest
from raftsim.base.loopback import hosts_and_ports
from raftsim.pytest_plugin.blocked_servers import blocked

def look_up(host, port):
    # This is the audit event of a lookup, without the DNS query.
    sys.audit("socket.getaddrinfo", host, port, 0, 0, 0)

def test_name_is_refused_before_it_is_resolved():
    with blocked(hosts_and_ports("https://nomad.invalid, other.invalid:4646"), "blocked"):
        for host, port in (("nomad.invalid", 443), (b"Nomad.invalid.", "443"), ("other.invalid", 4646)):
            with pytest.raises(ConnectionRefusedError, match="blocked"):
                look_up(host, port)
        look_up("nomad.invalid", 8200)
        look_up("vault.invalid", 443)
    look_up("nomad.invalid", 443)

def test_open_connection_is_found_by_the_name_of_its_server():
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as client:
        with blocked([("localhost", server.getsockname()[1])], "blocked"):
            with pytest.raises(OSError):
                client.sendall(b"request")
            with socket.socket() as other, pytest.raises(ConnectionRefusedError, match="blocked"):
                other.connect(server.getsockname())
        socket.create_connection(server.getsockname()).close()
"""


def test_blocked_server_is_recognized_by_its_name(pytester):
    pytester.makepyfile(BY_NAME)  # An audit hook can't be removed, so it's kept out of this process.
    pytester.runpytest_subprocess("--disable-plugin-autoload").assert_outcomes(passed=2)


ON_NOMAD = """
import os
import pytest

@pytest.mark.raftsim(nodes=1)
def test_variables(raftsim_cluster):
    assert "NOMAD_ADDR" not in os.environ
    assert os.environ["VAULT_ADDR"]
"""


@pytest.mark.products
@pytest.mark.skipif(not shutil.which("nomad"), reason="nomad isn't installed")
def test_fixture_on_a_real_product_keeps_the_addresses_of_other_products(pytester, monkeypatch):
    pytester.makeconftest(DEFAULT_PORT.format(port=0))
    pytester.makepyfile(ON_NOMAD)
    with Decoy() as decoy:
        for name, value in decoy.environment().items():
            monkeypatch.setenv(name, value)
        options = ("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin", "--raftsim-on=nomad")
        pytester.runpytest_subprocess(*options).assert_outcomes(passed=1)
    assert decoy.contacts == []


def test_program_in_virtual_time_cannot_reach_the_inherited_cluster(monkeypatch):
    async def main(cluster):
        with pytest.raises(nomad.api.exceptions.BaseNomadException):
            nomad.Nomad().status.peers.get_peers()
        return nomad.Nomad(address=cluster.address).status.peers.get_peers()

    with Decoy() as decoy:
        for name, value in decoy.addresses().items():
            monkeypatch.setenv(name, value)
        assert len(simulate(main)) == 3
    assert decoy.contacts == []
